//go:build unix

package journals

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// server is a PostgreSQL that listens on a socket in its own directory.
type server struct {
	t    testing.TB
	dir  string
	stop func() // as in a crash
}

// shared is the server of the tests that need only a schema. Its start costs more than most of them.
var shared struct {
	sync.Once
	*server
	owner   lasting
	schemas atomic.Int64
}

// lasting keeps its cleanups for TestMain.
type lasting struct {
	testing.TB
	cleanups []func()
}

func (l *lasting) Cleanup(f func()) { l.cleanups = append(l.cleanups, f) }

func (l *lasting) cleanUp() {
	for _, f := range slices.Backward(l.cleanups) {
		f()
	}
}

func stopSharedServer() { shared.owner.cleanUp() }

// newSchema returns the settings for an empty schema of the shared server.
func newSchema(t *testing.T) (dsn string) {
	shared.Do(func() {
		shared.owner.TB = t
		shared.server = emptyServer(&shared.owner)
	})
	require.NotNil(t, shared.server, "PostgreSQL has not started")
	name := fmt.Sprint("shop", shared.schemas.Add(1))
	db := openDatabase(t, "pgx", shared.dsn())
	defer db.Close()
	_, err := db.Exec(`CREATE SCHEMA ` + name)
	require.NoError(t, err)
	return shared.dsn() + " search_path=" + name
}

func emptyServer(t testing.TB) *server {
	s := newServer(t)
	s.run("initdb", "-D", "data", "-U", "ottla", "-A", "trust", "--no-sync")
	s.start()
	return s
}

func newServer(t testing.TB) *server {
	dir, err := os.MkdirTemp("", "ottla-postgres-") // the user postgres cannot see a directory of the test
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	if os.Getuid() == 0 {
		require.NoError(t, exec.Command("chown", "postgres", dir).Run())
	}
	return &server{t: t, dir: dir}
}

func (s *server) dsn() string { return "user=ottla dbname=postgres host='" + s.dir + "'" }

func (s *server) socket() string { return filepath.Join(s.dir, ".s.PGSQL.5432") }

func (s *server) start() {
	s.run("pg_ctl", "-D", "data", "start", "-l", "log", "-o", "-F -N 300 -c max_prepared_transactions=10 -h '' -k '"+s.dir+"'")
	s.stop = sync.OnceFunc(func() { s.run("pg_ctl", "-D", "data", "stop", "-m", "immediate") })
	s.t.Cleanup(s.stop)
}

func (s *server) exec(statement string) { s.run("psql", "-d", s.dsn(), "-c", statement) }

// run runs a program of PostgreSQL. OTTLA_POSTGRES_BIN names the directory of another version than Debian's.
func (s *server) run(args ...string) {
	found, err := filepath.Glob(cmp.Or(os.Getenv("OTTLA_POSTGRES_BIN"), "/usr/lib/postgresql/*/bin"))
	require.NoError(s.t, err)
	require.NotEmpty(s.t, found, "no PostgreSQL; .ci/install installs it")
	args[0] = filepath.Join(slices.Max(found), args[0])
	if os.Getuid() == 0 { // PostgreSQL does not run as root
		args = append([]string{"runuser", "-u", "postgres", "--"}, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	require.NoError(s.t, err, "%s", out)
}

// endpoint is the address of a hosted database, which leads to one server at a time.
type endpoint struct {
	t    *testing.T
	port int

	mu     sync.Mutex
	to     listener
	route  context.Context // its connections go silent when it ends
	cancel context.CancelFunc
}

type listener interface{ socket() string }

func newEndpoint(t *testing.T, to listener) *endpoint {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	e := &endpoint{t: t, port: l.Addr().(*net.TCPAddr).Port}
	e.lead(to)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go e.serve(conn)
		}
	}()
	return e
}

func (e *endpoint) dsn(user string) string {
	return fmt.Sprintf("user=%s dbname=postgres host=127.0.0.1 port=%d sslmode=disable connect_timeout=5", user, e.port)
}

func (e *endpoint) lead(to listener) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.to = to
	e.route, e.cancel = context.WithCancel(context.Background())
}

// silence lets all connections wait forever, also those that are made before the next lead.
func (e *endpoint) silence() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.cancel()
}

func (e *endpoint) serve(conn net.Conn) {
	defer conn.Close()
	e.mu.Lock()
	to, route := e.to, e.route
	e.mu.Unlock()
	if db, err := new(net.Dialer).DialContext(route, "unix", to.socket()); err == nil {
		defer context.AfterFunc(route, func() { db.Close() })()
		go func() {
			_, _ = io.Copy(db, conn)
			db.Close()
		}()
		_, _ = io.Copy(conn, db)
	}
	if route.Err() != nil {
		<-e.t.Context().Done()
	}
}

// pgBouncer starts one in transaction mode, and returns the settings that lead to it.
func (s *server) pgBouncer(t *testing.T) string {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/pgbouncer") // on Debian, only root has that in PATH
	}
	if err != nil {
		t.Skip("pgbouncer is not installed: run .ci/install")
	}
	file := filepath.Join(s.dir, "pgbouncer.ini")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "[databases]\npostgres = host=%s user=ottla\n[pgbouncer]\n"+
		"unix_socket_dir = %[1]s\nlisten_port = 6432\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 4\n", s.dir), 0o644))
	cmd := exec.Command(program, file)
	if os.Getuid() == 0 {
		cmd.Args = append(cmd.Args, "-u", "postgres")
	}
	require.NoError(t, cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(s.dir, ".s.PGSQL.6432"))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	return "port=6432 default_query_exec_mode=exec"
}
