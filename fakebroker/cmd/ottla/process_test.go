package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestMain is the command itself when a test asks for a process of its own.
func TestMain(m *testing.M) {
	if os.Getenv("OTTLA_TEST_COMMAND") == "1" || os.Getenv(serve.ChildEnv) != "" {
		// The hosts of compose files must not go to a name server. On Windows only the system's resolver knows
		// localhost, which tests of serve use.
		if runtime.GOOS != "windows" || os.Args[1] != "serve" || os.Getenv(serve.ChildEnv) != "" {
			refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
			net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: refuse}
		}
		main()
		return
	}
	// The developer's own settings must not send a test to a real cluster.
	os.Setenv("OTTLA_CONFIG_DIR", filepath.Join("testdata", "no-such-directory"))
	os.Unsetenv("OTTLA_PROFILE")
	os.Unsetenv("KAFKA_BOOTSTRAP_SERVERS")
	os.Unsetenv("OTTLA_BOOTSTRAP")
	os.Unsetenv("SCHEMA_REGISTRY_URL")
	// A second processor mostly adds the cost of waking threads. The flag -cpu overrides this, and children have all.
	runtime.GOMAXPROCS(1)
	defer runtime.KeepAlive(make([]byte, 32<<20)) // takes no real memory, and makes garbage collections rarer
	m.Run()
}

// served is `ottla serve` as a process.
type served struct {
	cmd    *exec.Cmd
	out    *bufio.Reader
	signal func(os.Signal) error
	errs   wiretest.Log
	addr   string
	more   string // of the ready line
}

func startServe(t *testing.T, args ...string) *served {
	t.Helper()
	return launch(t, append([]string{"serve", "--port", "0"}, args...)...).ready(t)
}

// launch starts the command as a process.
func launch(t *testing.T, args ...string) *served {
	t.Helper()
	exe, err := os.Executable()
	require.NoError(t, err)
	s := &served{cmd: exec.Command(exe, args...)}
	s.cmd.Env = append(os.Environ(), "OTTLA_TEST_COMMAND=1")
	s.cmd.Stderr, s.signal = &s.errs, signalsTo(t, s.cmd)
	out, err := s.cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, s.cmd.Start())
	t.Cleanup(func() { s.cmd.Process.Kill(); s.cmd.Wait() })
	s.out = bufio.NewReader(out)
	return s
}

// ready waits for the ready line.
func (s *served) ready(t *testing.T) *served {
	t.Helper()
	defer time.AfterFunc(time.Minute, func() { s.cmd.Process.Kill() }).Stop()
	line, err := s.out.ReadString('\n')
	require.NoError(t, err, "stderr: %s", &s.errs)
	addr, ok := strings.CutPrefix(line, "ready bootstrap=")
	require.True(t, ok, line)
	s.addr, s.more, _ = strings.Cut(strings.TrimSpace(addr), " ")
	return s
}

// terminate sends SIGTERM and demands a clean end that printed nothing more.
func (s *served) terminate(t *testing.T) {
	t.Helper()
	require.NoError(t, s.signal(syscall.SIGTERM))
	rest, err := io.ReadAll(s.out)
	require.NoError(t, err)
	require.NoError(t, s.cmd.Wait(), "exit code; stderr: %s", &s.errs)
	require.Empty(t, string(rest), "stdout after the ready line")
}

func TestServeEndsWithZeroOnSIGTERMAndKeepsItsData(t *testing.T) {
	data := t.TempDir() + "," + t.TempDir()
	first := startServe(t, "--data", data, "--topic", "orders:3")
	require.Equal(t, int64(0), produce(t, first.addr, "orders", "one", "two"))
	first.terminate(t)

	again := startServe(t, "--data", data)
	require.Equal(t, int64(2), produce(t, again.addr, "orders", "three"), "offset behind what the first process wrote")
	again.terminate(t)
}

func TestServeRunsSeveralBrokers(t *testing.T) {
	data := t.TempDir()
	for round := range int64(2) {
		s := startServe(t, "--brokers", "3", "--data", data, "--topic", "orders:3")
		addrs := strings.Split(s.addr, ",")
		require.Len(t, addrs, 3)
		for i, addr := range addrs {
			cl, err := client.New(client.Seeds(addr))
			require.NoError(t, err)
			found, err := admin.New(cl).DescribeCluster(t.Context())
			require.NoError(t, err)
			require.Len(t, found.Brokers, 3)
			for j, b := range found.Brokers {
				require.Equal(t, addrs[j], fmt.Sprintf("%s:%d", b.Host, b.Port))
			}
			p, err := producer.New(cl)
			require.NoError(t, err)
			ack, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("x")}.To(int32(i)))
			require.NoError(t, err)
			require.Equal(t, round, ack.Offset)
			require.NoError(t, cl.Close())
		}
		s.terminate(t)
	}
	code, _, errs := command(t, "serve", "--port", "0", "--data", data)
	require.Equal(t, cli.ExitFailed, code)
	require.Contains(t, errs, "has the data of 3 brokers, not of 1: start as many, or use another directory")
}

// A port that another program has is named, with the broker that was to listen there.
func TestServeSaysWhichPortIsTaken(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	port := other.Addr().(*net.TCPAddr).Port
	code, _, errs := command(t, "serve", "--brokers", "2", "--port", fmt.Sprint(port))
	require.Equal(t, cli.ExitConnect, code)
	require.Contains(t, errs, fmt.Sprintf("broker 1: listener PLAINTEXT: listen tcp 127.0.0.1:%d: bind: %s\nottla: another program uses this port: "+
		"stop it, or use another --port with 2 free ones from there on", port, saysInUse))
}

func TestServeInMemoryForgets(t *testing.T) {
	for range 2 {
		s := startServe(t, "--topic", "orders")
		require.Equal(t, int64(0), produce(t, s.addr, "orders", "one"))
		s.terminate(t)
	}
}

func TestServeListensOnLoopbackOnly(t *testing.T) {
	s := startServe(t)
	host, _, err := net.SplitHostPort(s.addr)
	require.NoError(t, err)
	require.Equal(t, "127.0.0.1", host)
	s.terminate(t)
}

// command runs one command line in this process, a minute at most.
func command(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out, errs bytes.Buffer
	code = run(ctx, args, cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	return code, out.String(), errs.String()
}

func TestWrongUsageEndsWithTwoAndSaysWhatToWrite(t *testing.T) {
	for _, c := range []struct {
		args []string
		say  string
	}{
		{[]string{"serv"}, `did you mean "serve"?`},
		{[]string{"dump"}, `unknown command 'dump'`},
		{[]string{"serve", "--porrt", "1"}, `did you mean "--port"?`},
		{[]string{"serve", "--port", "many"}, `--port`},
		{[]string{"serve", "--topic", "orders:0"}, `expected NAME:PARTITIONS`},
		{[]string{"serve", "--topic", ":3"}, `expected NAME:PARTITIONS`},
		{[]string{"serve", "--profile", "azure"}, `--profile: profile "azure" is not known: use one of 2.1, `},
		{[]string{"serve", "--profile", "3.9", "--feature", "share.version=1"}, `profile 3.9 has feature share.version up to level 0`},
		{[]string{"serve", "--memory-limit", "512"}, `expected a size of at least 1MB, such as 512MB or 2GiB`},
		{[]string{"serve", "--memory-limit", "1.5GiB", "--data", "x"}, `--memory-limit is for data in memory`},
		{[]string{"serve", "--sasl", "ann"}, `expected USER:PASSWORD`},
		{[]string{"serve", "--port", "99999"}, `--port 99999: expected a TCP port up to 65535`},
		{[]string{"serve", "--brokers", "0"}, `--brokers 0: expected at least 1`},
		{[]string{"serve", "--brokers", "3", "--port", "65534"}, `--port 65534 with --brokers 3: the last broker would listen on port 65536`},
		{[]string{"serve", "--port", "-1"}, `--port -1: expected a TCP port up to 65535`},
		{[]string{"serve", "--data", ""}, `--data is empty`},
		{[]string{"serve", "--data", "/x,,/y"}, `--data /x,,/y: a directory between the commas has no name`},
		{[]string{"serve", "--topic", "a", "--topic", "a:3"}, `--topic a is given twice`},
		{[]string{"serve", "--topic", "a b"}, `'a b' contains one or more characters`},
		{[]string{"serve", "--port", "9093", "--config", "listeners=PLAINTEXT://:9092"}, `--port and the property listeners are both given`},
		{[]string{"serve", "missing.properties"}, `open missing.properties`},
		{[]string{"serve", "--config", "node.id=-4"}, `Invalid value -4 for configuration node.id`},
		{[]string{"topics", "crate"}, "did you mean \"create\"?\nottla: see 'ottla topics --help'"},
		{[]string{"create", "topic", "x"}, "did you mean 'ottla topics create'?"},
		{[]string{"topics", "--list"}, "did you mean 'ottla topics list'?"},
		{[]string{"groups"}, "a command is missing after 'ottla groups': list"},
		{[]string{"-b", "localhost:1", "topics", "list"}, "write flags after the command"},
		{[]string{"topics", "create", "x", "-p", "many"}, `--partitions: "many" is not a whole number`},
		{[]string{"consume"}, "<topic> is missing: ottla consume <topic> ..."},
		{[]string{"topics", "create"}, "see 'ottla topics create --help'"},
		{[]string{"produce", "t", "--acks", "2"}, `--acks must be one of "all","-1","0","1" but got "2"`},
		{[]string{"consume", "t", "-n", "-3"}, `-n -3: expected a number of records`},
		{[]string{"groups", "list", "--state", "Stabel"}, `--state Stabel: expected one of PreparingRebalance,`},
		{[]string{"groups", "list", "--type", "classical"}, `--type classical: expected one of Classic,`},
		{[]string{"serve", "--tls", "testdata"},
			filepath.Join("testdata", "tls.crt") + ": " + saysNoSuchFile + "; name an empty directory"},
		{[]string{"serve", "--sasl", "@no-such-file"}, `--sasl @no-such-file: open no-such-file`},
		{[]string{"serve", "--acl"}, `--acl needs a --superuser`},
		{[]string{"serve", "--superuser", "ann"}, `--superuser needs --acl`},
		{[]string{"serve", "--config", "num.partition=3"}, `did you mean num.partitions?`},
		{[]string{"serve", "--config", "num.partitions=many"}, `num.partitions`},
		{[]string{"serve", "--feature", "transaction.version=many"}, `--feature`},
		{[]string{"serve", "--feature", "transaction.versio=1"}, `transaction.versio`},
		{[]string{"serve", "--log-level", "loud"}, `--log-level`},
		{[]string{"dump-log"}, `<file> ...`},
	} {
		code, out, errs := command(t, c.args...)
		require.Equal(t, cli.ExitUsage, code, "%v: %s", c.args, errs)
		require.Contains(t, errs, c.say, "%v", c.args)
		require.Empty(t, out, "%v", c.args)
	}
}

func TestAddressInUseEndsWithThree(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	code, out, errs := command(t, "serve", "--port", fmt.Sprint(l.Addr().(*net.TCPAddr).Port))
	require.Equal(t, cli.ExitConnect, code, errs)
	require.Contains(t, errs, saysInUse)
	require.Contains(t, errs, "\nottla: another program uses this port")
	require.Empty(t, out)
}

func TestFolderInUseEndsWithOne(t *testing.T) {
	data := t.TempDir()
	s := startServe(t, "--data", data)
	code, out, errs := command(t, "serve", "--port", "0", "--data", data)
	require.Equal(t, cli.ExitFailed, code, errs)
	require.Contains(t, errs, data)
	require.Contains(t, errs, "\nottla: a broker is running on this data directory")
	require.Empty(t, out)
	s.terminate(t)
}

func TestADataFolderThatIsNoneEndsWithOne(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	code, _, errs := command(t, "serve", "--port", "0", "--data", file)
	require.Equal(t, cli.ExitFailed, code, errs)
	require.Contains(t, errs, file)
	require.Contains(t, errs, "\nottla: --data needs a directory")

	if os.Getuid() == 0 || runtime.GOOS == "windows" {
		return // root may do anything, and Windows has no modes
	}
	locked := t.TempDir()
	require.NoError(t, os.Chmod(locked, 0))
	code, _, errs = command(t, "serve", "--port", "0", "--data", locked)
	require.Equal(t, cli.ExitFailed, code, errs)
	require.Contains(t, errs, locked)
	require.Contains(t, errs, "\nottla: you may not read and write the data directory")
}

func TestHelpAndVersionGoToStdout(t *testing.T) {
	for _, args := range [][]string{nil, {"--help"}, {"help"}, {"serve", "--help"}, {"help", "topics", "create"}, {"version"}, {"--version"}} {
		code, out, errs := command(t, args...)
		require.Zero(t, code, "%v", args)
		require.NotEmpty(t, out, "%v", args)
		require.Empty(t, errs, "%v", args)
	}
	_, out, _ := command(t, "--help")
	for _, name := range []string{"serve", "topics", "produce", "consume", "groups", "txns", "producers", "dump-log", "version"} {
		require.Contains(t, out, name)
	}
}
