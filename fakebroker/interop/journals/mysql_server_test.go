//go:build unix

package journals

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
)

// mysqlHomes has the directory of each server, above bin, by its kind. '.ci/install mysql' prints OTTLA_MYSQL, which has
// words such as mariadb=/usr. A kind begins with mysql or mariadb.
var mysqlHomes = func() map[string]string {
	homes := map[string]string{}
	for word := range strings.FieldsSeq(os.Getenv("OTTLA_MYSQL")) {
		kind, home, _ := strings.Cut(word, "=")
		homes[kind] = home
	}
	return homes
}()

var mysqlKinds = slices.Sorted(maps.Keys(mysqlHomes))

func needsMySQL(t testing.TB) {
	if len(mysqlKinds) == 0 {
		t.Skip("OTTLA_MYSQL names no server: '.ci/install mysql' installs them, and prints it")
	}
}

// mysqlServer listens on a socket in its own directory, and on a port of the loopback interface for its replicas.
type mysqlServer struct {
	t         testing.TB
	kind, dir string
	port      int
	root      *sql.DB
	stop      func() // as in a crash
	databases atomic.Int64
}

// sharedMySQLs are for the tests that need only a database.
var sharedMySQLs sync.Map // of *sharedServer, by kind

type sharedServer struct {
	sync.Once
	server *mysqlServer
	owner  lasting
}

func sharedMySQL(t *testing.T, kind string) *mysqlServer {
	found, _ := sharedMySQLs.LoadOrStore(kind, new(sharedServer))
	s := found.(*sharedServer)
	s.Do(func() {
		s.owner.TB = t
		s.server = emptyMySQL(&s.owner, kind)
	})
	require.NotNil(t, s.server, "%s has not started", kind)
	return s.server
}

func stopSharedMySQLs() {
	for _, s := range sharedMySQLs.Range {
		s.(*sharedServer).owner.cleanUp()
	}
}

func (s *mysqlServer) isMariaDB() bool { return strings.HasPrefix(s.kind, "mariadb") }

// command takes the names that a program has in MySQL and in MariaDB.
func (s *mysqlServer) command(mysql, mariadb string, args ...string) *exec.Cmd {
	home, name := mysqlHomes[s.kind], mysql
	if s.isMariaDB() {
		name = mariadb
	}
	program := filepath.Join(home, "bin", name)
	if _, err := os.Stat(program); err != nil {
		program = filepath.Join(home, "sbin", name)
	}
	return exec.Command(program, append([]string{"--no-defaults"}, args...)...)
}

func outputOf(t testing.TB, cmd *exec.Cmd) []byte {
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	require.NoError(t, err, "%s: %s", cmd, &complaints)
	return out
}

func (s *mysqlServer) options(more ...string) []string {
	if os.Getuid() == 0 {
		more = append(more, "--user=root")
	}
	return append(more, "--datadir="+filepath.Join(s.dir, "data"))
}

func emptyMySQL(t testing.TB, kind string) *mysqlServer {
	dir, err := os.MkdirTemp("", "ottla-mysql-") // the path of a socket must be short
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := &mysqlServer{t: t, kind: kind, dir: dir}
	options := s.options("--initialize-insecure")
	if s.isMariaDB() {
		options = s.options("--auth-root-authentication-method=normal", "--skip-test-db")
	}
	outputOf(t, s.command("mysqld", "mariadb-install-db", options...))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s.port = l.Addr().(*net.TCPAddr).Port
	require.NoError(t, l.Close())
	s.start()
	return s
}

func (s *mysqlServer) socket() string { return filepath.Join(s.dir, "socket") }

// start gives the server a binary log. It waits for no disk, because only its process ever crashes.
func (s *mysqlServer) start() {
	log := filepath.Join(s.dir, "log")
	cmd := s.command("mysqld", "mariadbd", s.options("--socket="+s.socket(), "--pid-file=pid", "--log-error="+log, "--tmpdir="+s.dir,
		"--bind-address=127.0.0.1", fmt.Sprint("--port=", s.port), fmt.Sprint("--server-id=", s.port), "--loose-mysqlx=OFF",
		"--log-bin=binlog", "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--max-connections=500")...)
	require.NoError(s.t, cmd.Start())
	s.stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	s.t.Cleanup(s.stop)

	s.root = s.open(s.t, "", nil)
	var version string
	isUp := func() bool { return s.root.QueryRow(`SELECT VERSION()`).Scan(&version) == nil }
	if !assert.Eventually(s.t, isUp, 2*time.Minute, 50*time.Millisecond) {
		text, _ := os.ReadFile(log)
		s.t.Fatalf("%s has not started: %s", s.kind, text)
	}
	s.t.Logf("%s has version %s", s.kind, version)
}

func (s *mysqlServer) exec(t testing.TB, statement string) {
	_, err := s.root.Exec(statement)
	require.NoError(t, err)
}

func (s *mysqlServer) newDatabase(t testing.TB) (name string) {
	name = fmt.Sprint("shop", s.databases.Add(1))
	s.exec(t, `CREATE DATABASE `+name)
	return name
}

// dsn takes the name of a database, and settings such as a=b after spaces. The setting user names another one than root.
func (s *mysqlServer) dsn(database string) string {
	name, settings, _ := strings.Cut(database, " ")
	user, query := "root", "?multiStatements=true"
	for setting := range strings.FieldsSeq(settings) {
		if other, ok := strings.CutPrefix(setting, "user="); ok {
			user = other
		} else {
			query += "&" + setting
		}
	}
	return fmt.Sprintf("%s@unix(%s)/%s%s", user, s.socket(), name, query)
}

func (s *mysqlServer) open(t testing.TB, database string, wrap func(net.Conn) net.Conn) *sql.DB {
	db, err := openMySQL(s.dsn(database), wrap)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func openMySQL(dsn string, wrap func(net.Conn) net.Conn) (*sql.DB, error) {
	connector, err := mysqlConnector(dsn, wrap)
	db := sql.OpenDB(journal.MySQLConnector(connector))
	db.SetMaxIdleConns(10)
	return db, err
}

// mysqlConnector returns the driver's own. wrap may be nil.
func mysqlConnector(dsn string, wrap func(net.Conn) net.Conn) (driver.Connector, error) {
	cfg, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, err
	}
	cfg.Logger = new(mysql.NopLogger)
	if wrap != nil {
		cfg.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return wrap(conn), err
		}
	}
	return mysql.NewConnector(cfg)
}

// dump replaces rows, because a running process may register its name in a table that load has just made.
func (s *mysqlServer) dump(t testing.TB, database string) []byte {
	args := []string{"-u", "root", "-S", s.socket(), "--single-transaction", "--replace", database}
	if !s.isMariaDB() {
		args = append(args, "--set-gtid-purged=OFF")
	}
	return outputOf(t, s.command("mysqldump", "mariadb-dump", args...))
}

func (s *mysqlServer) load(t testing.TB, database string, dump []byte) {
	cmd := s.command("mysql", "mariadb", "-u", "root", "-S", s.socket(), "--binary-mode", database)
	cmd.Stdin = bytes.NewReader(dump)
	outputOf(t, cmd)
}

// follow makes the server a replica, from the start of the other's log. MySQL 8.4 has renamed the statements.
func (s *mysqlServer) follow(primary *mysqlServer) (stop func()) {
	change := fmt.Sprintf(`CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %d, MASTER_USER = 'root',
		MASTER_CONNECT_RETRY = 1; START SLAVE`, primary.port)
	if _, err := s.root.Exec(change); err == nil {
		return func() { s.exec(s.t, `STOP SLAVE`) }
	}
	s.exec(s.t, strings.NewReplacer("MASTER TO", "REPLICATION SOURCE TO", "MASTER", "SOURCE", "SLAVE", "REPLICA").Replace(change))
	return func() { s.exec(s.t, `STOP REPLICA`) }
}

const (
	mysqlShopTables = "CREATE TABLE accounts (`key` VARCHAR(100) PRIMARY KEY, version INT NOT NULL);" +
		`CREATE TABLE orders (id VARCHAR(100) PRIMARY KEY, item TEXT NOT NULL); CREATE TABLE invoices (id VARCHAR(100) PRIMARY KEY)`
	mysqlRaise   = `INSERT INTO accounts VALUES ('%s', 1) ON DUPLICATE KEY UPDATE version = version + 1`
	mysqlVersion = `SELECT version FROM accounts WHERE accounts.key = ?`
)

func (s *shop) newMySQLDatabase(server *mysqlServer) {
	s.mysql = server
	s.connect(server.newDatabase(s.t))
	s.exec(journal.MySQLSchema + mysqlShopTables)
}

var mysqlOutboxTables = append(slices.Clip(outboxTables), "ottla_outbox_seal")

func (s *shop) backUpMySQL(tables []string) (restore func()) {
	if slices.Equal(tables, outboxTables) {
		tables = mysqlOutboxTables
	}
	var locks []string
	var copies, back string
	for _, table := range tables {
		s.exec(fmt.Sprintf(`CREATE TABLE old_%s LIKE %[1]s`, table))
		locks = append(locks, table+" WRITE", "old_"+table+" WRITE")
		copies += fmt.Sprintf(`INSERT INTO old_%s SELECT * FROM %[1]s;`, table)
		back += fmt.Sprintf(`DELETE FROM %s; INSERT INTO %[1]s SELECT * FROM old_%[1]s;`, table)
	}
	locked := func(statements string) {
		s.exec(`LOCK TABLES ` + strings.Join(locks, ", ") + ";" + statements + `UNLOCK TABLES`)
	}
	locked(copies)
	return func() { locked(back) }
}
