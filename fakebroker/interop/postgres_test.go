package interop

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"
	"github.com/stretchr/testify/require"
)

// startPostgres starts a PostgreSQL with an empty folder, and returns how to open it.
func startPostgres(t testing.TB) (dsn string) {
	t.Helper()
	dsn, _ = startCrashablePostgres(t)
	return dsn
}

// startCrashablePostgres also returns a function that ends the server without a checkpoint, and starts it again.
func startCrashablePostgres(t testing.TB) (dsn string, crash func()) {
	t.Helper()
	s := emptyPostgres(t, reserve(t, 1))
	return s.dsn("ottla", "postgres"), func() {
		s.crash()
		s.start(s.port)
	}
}

// postgresServer is a folder of PostgreSQL, and the process that serves it. Its superuser is ottla.
type postgresServer struct {
	t    testing.TB
	dir  string
	as   *syscall.Credential // nil for this user
	port int
	p    *process
}

func emptyPostgres(t testing.TB, port int) *postgresServer {
	s := newPostgres(t)
	s.run("initdb", "-D", "data", "-U", "ottla", "-A", "trust", "--no-sync")
	s.start(port)
	return s
}

// newPostgres has no data yet. PostgreSQL does not run as root, so root runs it as the user of Debian's package.
func newPostgres(t testing.TB) *postgresServer {
	dir, err := os.MkdirTemp("", "ottla-postgres-") // that user cannot see a folder of the test
	require.NoError(t, err)
	s := &postgresServer{t: t, dir: dir}
	t.Cleanup(func() {
		s.crash()
		os.RemoveAll(dir)
	})
	if os.Getuid() == 0 {
		u, err := user.Lookup("postgres")
		require.NoError(t, err)
		uid, err := strconv.ParseUint(u.Uid, 10, 32)
		require.NoError(t, err)
		gid, err := strconv.ParseUint(u.Gid, 10, 32)
		require.NoError(t, err)
		require.NoError(t, os.Chown(dir, int(uid), int(gid)))
		s.as = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	return s
}

// command is a program of PostgreSQL. OTTLA_POSTGRES_BIN names the directory of another version than Debian's.
func (s *postgresServer) command(name string, args ...string) *exec.Cmd {
	found, err := filepath.Glob(cmp.Or(os.Getenv("OTTLA_POSTGRES_BIN"), "/usr/lib/postgresql/*/bin"))
	require.NoError(s.t, err)
	require.NotEmpty(s.t, found, "no PostgreSQL; .ci/install installs it")
	return s.own(exec.Command(filepath.Join(slices.Max(found), name), args...))
}

func (s *postgresServer) own(cmd *exec.Cmd) *exec.Cmd {
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Credential: s.as}
	return cmd
}

func (s *postgresServer) run(name string, args ...string) {
	out, err := s.command(name, args...).CombinedOutput()
	require.NoError(s.t, err, "%s", out)
}

func (s *postgresServer) start(port int, args ...string) {
	p, err := launch(s.command("postgres", append([]string{"-D", "data", "-h", "127.0.0.1", "-p", strconv.Itoa(port),
		"-k", s.dir, "-c", "max_connections=200"}, args...)...))
	require.NoError(s.t, err)
	s.port, s.p = port, p
	awaitPostgres(s.t, p, s.dsn("ottla", "postgres"))
}

func awaitPostgres(t testing.TB, p *process, dsn string) {
	db, err := sql.Open("pgx", dsn)
	require.NoError(t, err)
	defer db.Close()
	eventually(t, "PostgreSQL answers", func() bool {
		require.True(t, p.alive(), "%s", p.log)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return db.PingContext(ctx) == nil
	})
}

// crash ends the server without a checkpoint.
func (s *postgresServer) crash() {
	if s.p != nil {
		_ = s.p.cmd.Process.Signal(syscall.SIGQUIT) // it may have ended
		<-s.p.over
	}
}

func (s *postgresServer) dsn(role, database string) string {
	return postgresURL(role, s.port, database)
}

func postgresURL(role string, port int, database string) string {
	return fmt.Sprintf("postgres://%s@127.0.0.1:%d/%s?sslmode=disable", role, port, database)
}

// pgBouncer starts one in transaction mode that logs in as role, and returns its port.
func (s *postgresServer) pgBouncer(role string) int {
	port := reserve(s.t, 1)
	file := filepath.Join(s.dir, "pgbouncer.ini")
	require.NoError(s.t, os.WriteFile(file, fmt.Appendf(nil, `[databases]
* = host=127.0.0.1 port=%d user=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 4
`, s.port, role, port), 0o644))
	program, _ := exec.LookPath("pgbouncer")
	p, err := launch(s.own(exec.Command(cmp.Or(program, "/usr/sbin/pgbouncer"), file))) // on Debian, only root has that in PATH
	require.NoError(s.t, err, "no PgBouncer; .ci/install installs it")
	s.t.Cleanup(p.kill)
	awaitPostgres(s.t, p, postgresURL(role, port, "postgres"))
	return port
}
