package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// soon repeats a command until it succeeds and prints something that matches.
func soon(t *testing.T, pattern string, args ...string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		code, out, errs := command(t, args...)
		if code == 0 && regexp.MustCompile(pattern).MatchString(out) {
			return
		}
		require.Less(t, time.Now(), end, "%v does not print %s: %s%s", args, pattern, out, errs)
	}
}

func ports(t *testing.T, n int) int {
	r, err := serve.ReservePorts(n)
	require.NoError(t, err)
	t.Cleanup(r.Release)
	return r.First
}

// Two clusters that start at the same time must not choose the same ports, although no node listens there yet.
func TestReservedPortsAreNotChosenAgain(t *testing.T) {
	first := ports(t, 3)
	require.Nil(t, serve.ReservePortsAt(first+2, 2))
	require.Nil(t, serve.ReservePortsAt(first-1, 2))
	l, err := net.Listen("tcp", serve.Loopback(first))
	require.NoError(t, err, "a node can listen there")
	require.NoError(t, l.Close())
}

// A node is killed, and started again by the printed line. Then the same folder runs in one process.
func TestProcsSurviveAKilledNode(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := startServe(t, "--procs", "--brokers", "3", "--data", data, "--topic", "orders",
		"--config", "broker.session.timeout.ms=2000", "--config", "broker.heartbeat.interval.ms=200")
	addrs := strings.Split(s.addr, ",")
	_, port := cli.SplitPort(addrs[0])
	require.Equal(t, []string{serve.Loopback(port), serve.Loopback(port + 1), serve.Loopback(port + 2)}, addrs)
	soon(t, `(?m)^3 +\w+ +`+serve.Loopback(port+5), "quorum", "replication", "-b", s.addr)
	write := func(value string) {
		code, _, errs := typed(t, value, "produce", "orders", "-b", addrs[0])
		require.Zero(t, code, errs)
	}
	write("one")

	pid, err := strconv.Atoi(strings.Split(s.more, ",")[1])
	require.NoError(t, err)
	node, err := os.FindProcess(pid)
	require.NoError(t, err)
	require.NoError(t, node.Kill())
	write("two")
	again := regexp.MustCompile(`node 2 has ended \(` + saysKilled + `\). To start it again: \S+ (.*)\n`)
	require.Eventually(t, func() bool { return again.MatchString(s.errs.String()) }, time.Minute, 10*time.Millisecond)
	second := launch(t, strings.Fields(again.FindStringSubmatch(s.errs.String())[1])...).ready(t)
	soon(t, `"isr":\[\d,\d,\d\]`, "topics", "describe", "orders", "-o", "jsonl", "-b", second.addr)
	s.terminate(t)
	second.terminate(t)
	require.NotContains(t, second.errs.String(), "no controller has let this broker go", "the last node does not wait for the others")

	s = startServe(t, "--brokers", "3", "--data", data)
	require.Equal(t, "one\ntwo\n", succeeds(t, "consume", "orders", "-o", "start", "-n", "2", "-b", s.addr))
	controllers := regexp.MustCompile(`127.0.0.1:\d+`)
	soon(t, `(?s)(127.0.0.1:.*){3}`, "quorum", "replication", "-b", s.addr)
	for _, addr := range controllers.FindAllString(succeeds(t, "quorum", "replication", "-b", s.addr), -1) {
		conn, err := net.Dial("tcp", addr)
		require.NoError(t, err, "controllers in one process can be reached, too")
		require.NoError(t, conn.Close())
	}
}

// The nodes reach each other at the listener for clients. Replication needs newer versions than the profile has.
func TestProcsReplicateUnderAProfile(t *testing.T) {
	t.Parallel()
	s := startServe(t, "--procs", "--brokers", "2", "--profile", "2.1", "--topic", "orders", "--config", "min.insync.replicas=2")
	code, _, errs := typed(t, "one", "produce", "orders", "-b", s.addr)
	require.Zero(t, code, errs)
	require.Equal(t, "one\n", succeeds(t, "consume", "orders", "-o", "start", "-n", "1", "-b", s.addr))
	require.Contains(t, succeeds(t, "doctor", "-b", s.addr), "2.2 or older")
	s.terminate(t)
}

func TestProcsEndWithTheirParent(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := startServe(t, "--procs", "--data", data)
	require.NoError(t, s.cmd.Process.Kill())
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(data, "broker-1", ".kafka_cleanshutdown"))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
}

func TestProcsSayWhichNodeDidNotStart(t *testing.T) {
	t.Parallel()
	port := ports(t, 3)
	other, err := net.Listen("tcp", serve.Loopback(port+1))
	require.NoError(t, err)
	defer other.Close()
	s := launch(t, "serve", "--procs", "--brokers", "2", "--port", fmt.Sprint(port))
	require.Error(t, s.cmd.Wait())
	require.Equal(t, cli.ExitConnect, s.cmd.ProcessState.ExitCode())
	require.Regexp(t, `(?s)node 2: .*`+regexp.QuoteMeta(saysInUse)+`.*node 2 did not start`, s.errs.String())
}

// The commands of the documentation are run as they stand there, on other ports.
func TestFromAStaticToADynamicQuorum(t *testing.T) {
	wiretest.LongTest(t)
	t.Parallel()
	doc, err := os.ReadFile("doc.go")
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(doc), "# From a static to a dynamic quorum")
	text, _, _ = strings.Cut(text, "// # ")
	port, swaps := ports(t, 8), []string{"--data ", "--data " + t.TempDir() + "/"}
	for i := range 4 {
		swaps = append(swaps, fmt.Sprint(9091+i), fmt.Sprint(port+i), fmt.Sprint(9191+i), fmt.Sprint(port+4+i))
	}
	nodes, second := map[string]*served{}, serve.Loopback(port+1)
	for _, line := range regexp.MustCompile(`//\tottla (.*)`).FindAllStringSubmatch(strings.NewReplacer(swaps...).Replace(text), -1) {
		args := strings.Fields(line[1])
		if args[0] != "serve" {
			soon(t, "", append(args, "-b", second)...)
			continue
		}
		if old := nodes[args[2]]; old != nil {
			old.terminate(t)
		}
		nodes[args[2]] = launch(t, append(args, "--config", "broker.session.timeout.ms=2000", "--config", "broker.heartbeat.interval.ms=200")...)
		for _, n := range nodes {
			if len(nodes) >= 3 && n.addr == "" {
				n.ready(t)
			}
		}
	}
	soon(t, `"voters":\[2,3,4\]`, "quorum", "describe", "-o", "jsonl", "-b", second)
	nodes["1"].terminate(t)
	nodes["3"].terminate(t)
	soon(t, "", "topics", "ensure", "orders", "-r", "2", "-b", second) // needs the vote of node 4
}

// The broker starts first, logs in at the controller, learns the cluster id, and keeps its metadata in a folder of its own.
func TestAControllerAndABrokerByTheirProperties(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), ports(t, 3)
	properties := func(name string, lines ...string) string {
		lines = append(lines, "controller.listener.names=QUORUM", "controller.quorum.bootstrap.servers="+serve.Loopback(port+1), "log.dirs="+filepath.Join(dir, name))
		lines = append(lines, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,QUORUM:SASL_PLAINTEXT", "sasl.mechanism.controller.protocol=PLAIN",
			"listener.name.quorum.sasl.enabled.mechanisms=PLAIN",
			`listener.name.quorum.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="n" password="pw" user_n="pw";`)
		file := filepath.Join(dir, name+".properties")
		text := filepath.ToSlash(strings.Join(lines, "\n")) // in properties a backslash is an escape
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		return file
	}
	b := launch(t, "serve", "--topic", "orders", properties("broker", "process.roles=broker", "node.id=2", "listeners=PLAINTEXT://"+serve.Loopback(port), "metadata.log.dir="+dir+"/metadata"))
	file := properties("controller", "process.roles=controller", "node.id=1", "listeners=QUORUM://"+serve.Loopback(port+1))
	c := launch(t, "serve", file, "--metrics", serve.Loopback(port+2))
	metrics := "http://" + serve.Loopback(port+2) + "/metrics"
	line, _ := c.out.ReadString('\n')
	require.Equal(t, "ready controller="+serve.Loopback(port+1)+" metrics="+metrics+"\n", line, "%s", &c.errs)
	require.EqualValues(t, 0, produce(t, b.ready(t).addr, "orders", "one"))
	require.Contains(t, succeeds(t, "quorum", "describe", "-o", "jsonl", "-b", b.addr), `"voters":[1],"observers":[2]`)
	require.Contains(t, fails(t, cli.ExitFailed, "serve", "--node-id", "3", "--port", "0", "--data", dir+"/stranger", "--join", serve.Loopback(port+1), "--log-level", "error",
		"--config", "initial.broker.registration.timeout.ms=1"), "ask the controllers for the cluster id", "without a login")
	resp, err := http.Get(metrics)
	require.NoError(t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Contains(t, string(page), `activecontrollercount{broker="1"} 1`)
	b.terminate(t)
	c.terminate(t)
	require.DirExists(t, dir+"/metadata/__cluster_metadata-0")
	require.NoDirExists(t, dir+"/broker/__cluster_metadata-0")
	require.DirExists(t, dir+"/broker/orders-0")
	require.Contains(t, fails(t, cli.ExitFailed, "serve", file, "--config", "metadata.log.dir="+dir+"/other"),
		"set metadata.log.dir="+filepath.Join(dir, "controller"))
}

func TestTheFirstNodeOfADynamicQuorumKeepsItsHostName(t *testing.T) {
	t.Parallel()
	controller := fmt.Sprint("localhost:", ports(t, 1))
	s := startServe(t, "--controller", controller, "--data", t.TempDir())
	require.Regexp(t, `^localhost:\d+$`, s.addr)
	require.Regexp(t, `leader +`+controller+` +\S{22}`, succeeds(t, "quorum", "replication", "-b", s.addr))
	s.terminate(t)
}

func TestANodeWithoutAMajoritySaysSo(t *testing.T) {
	t.Parallel()
	port := ports(t, 2)
	code, _, errs := command(t, "serve", "--node-id", "1", "--port", "0", "--data", t.TempDir(), "--voters", "1@"+serve.Loopback(port)+",2@"+serve.Loopback(port+1),
		"--config", "initial.broker.registration.timeout.ms=50", "--config", "controller.quorum.request.timeout.ms=50")
	require.Equal(t, cli.ExitFailed, code)
	require.Contains(t, errs, "a quorum of 2 voters survives the failure of 0, as a quorum of 1 does")
	require.Contains(t, errs, "within 50ms (initial.broker.registration.timeout.ms): most of the controllers have to run")
}

func TestWrongFlagsOfNodes(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, say := range map[string]string{
		"--voters 1@a:1 --data d":                                            "needs --node-id N",
		"--voters 1@a:1 --node-id 1":                                         "needs --data DIR",
		"--voters a:1 --node-id 1 --data d":                                  `"a:1" is not ID@HOST:PORT`,
		"--voters 1@a --node-id 1 --data d":                                  `the address of this controller is "a"`,
		"--voters 1@a:1,1@b:1 --node-id 1 --data d":                          "has the id 1 twice",
		"--voters 1@a:1 --node-id 1 --data d --roles broker":                 "node 1 is in controller.quorum.voters, and is only a broker",
		"--voters 1@a:1 --node-id 2 --data d --roles controller":             "controller.quorum.voters has only [1]",
		"--voters 1@a:1 --node-id 1 --data d --roles boss":                   "Invalid value boss for configuration process.roles",
		"--voters 1@a:1 --join a:1":                                          "use one kind",
		"--join a:1 --node-id 2 --data d --roles controller":                 "--controller HOST:PORT belong together",
		"--join a:1 --node-id 2 --data d --acl --superuser ann --sasl bob:b": "add --superuser bob",
		"--roles broker":                                       "add --voters, --join or --controller",
		"--procs --node-id 2":                                  "--procs and --node-id do not work together",
		"--procs --acl --superuser ann":                        "needs --sasl",
		"--procs --config log.dirs=d":                          "--procs sets log.dirs for each node",
		"--procs --brokers 3 --port 65532":                     "needs the ports up to 65537",
		"--config controller.quorum.heartbeat.interval.ms=100": "followers fetch from the leader",
		"--config zookeeper.connect=a:2181":                    "migrate to KRaft with Apache Kafka 3.9 first",
		"--join a:1 --node-id 2 --data d --config controller.quorum.auto.join.enable=true": "is for controllers",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, strings.Fields("serve "+line)...), say, line)
	}
	require.NoError(t, os.WriteFile("meta.properties", []byte("version=0\nbroker.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n"), 0o600))
	require.Contains(t, fails(t, cli.ExitFailed, "serve", "--port", "0", "--data", "."), "ZooKeeper")
}
