package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/producer"
)

// platform is 'ottla dev' as a process.
type platform struct {
	served
	summary string
	at      map[string]string // the addresses in the summary, by the name of the part
}

// dev starts the command with small internal topics, which saves time.
func dev(t *testing.T, environ []string, args ...string) *platform {
	exe, err := os.Executable()
	require.NoError(t, err)
	return startDev(t, exe, append([]string{"OTTLA_TEST_COMMAND=1", "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1", "KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS=1"}, environ...), args...)
}

func startDev(t testing.TB, exe string, environ []string, args ...string) *platform {
	d := &platform{at: map[string]string{}}
	d.cmd = exec.Command(exe, append([]string{"dev", "--port", "0"}, args...)...)
	d.cmd.Dir, d.cmd.Stderr = t.TempDir(), &d.errs
	d.cmd.Env = append(environ, "HOME="+d.cmd.Dir, "TMPDIR="+d.cmd.Dir, "TMP="+d.cmd.Dir)
	d.signal = signalsTo(t, d.cmd)
	out, err := d.cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, d.cmd.Start())
	t.Cleanup(func() { d.cmd.Process.Kill(); d.cmd.Wait() })
	for d.out = bufio.NewReader(out); d.at["Data"] == ""; {
		line, err := d.out.ReadString('\n')
		if err != nil {
			t.Fatalf("%v: %s", d.cmd.Wait(), &d.errs)
		}
		words := strings.Fields(line)
		d.summary, d.at[words[0]] = d.summary+line, words[1]
	}
	return d
}

// interrupt presses Ctrl-C, and demands a clean end that leaves no file.
func (d *platform) interrupt(t testing.TB) {
	require.NoError(t, d.signal(os.Interrupt))
	require.NoError(t, d.cmd.Wait(), "%s", &d.errs)
	files, err := os.ReadDir(d.cmd.Dir)
	require.NoError(t, err)
	require.Empty(t, files)
}

// fetched returns the response to a GET, or to a POST if there is a body.
func fetched(t *testing.T, url, body string) string {
	q, err := http.NewRequest(map[bool]string{true: "GET", false: "POST"}[body == ""], url, strings.NewReader(body))
	require.NoError(t, err)
	answer, err := http.DefaultClient.Do(q)
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, answer.StatusCode, "%s", text)
	return string(text)
}

// works registers a schema, sends two orders, and commits one of them in a group.
func (d *platform) works(t *testing.T, opts ...client.Option) *client.Client {
	require.Contains(t, fetched(t, d.at["Registry"]+"/subjects/orders-value/versions", `{"schema":"\"string\""}`), `"id":1`)
	cl, err := client.New(append(opts, client.Seeds(d.at["Kafka"]), client.RetryBackoff(5*time.Millisecond, time.Second))...)
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	p, err := producer.New(cl)
	require.NoError(t, err)
	for range 2 {
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
		require.NoError(t, err)
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	got, err := c.Poll(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, "book", string(got[0].Value))
	require.NoError(t, c.Commit(t.Context()))
	require.NoError(t, c.Close())
	return cl
}

func TestDevRunsEverything(t *testing.T) {
	d := dev(t, strings.Fields(`KAFKA_LOG_RETENTION_HUORS=1 KAFKA_HEAP_OPTS=-Xmx1G KAFKA_OPTS=-x KAFKA_ZOOKEEPER_CONNECT=z:1 KAFKA_CLUSTERS_0_NAME=a
		KAFKA_BROKERS=b:1 SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL=full`), "--topic", "orders")
	require.Equal(t, `Kafka localhost (3 brokers) export KAFKA_BOOTSTRAP_SERVERS=localhost
Registry http://localhost export SCHEMA_REGISTRY_URL=http://localhost
Console http://localhost metrics: /metrics
Data in memory, gone at the end keep it: --data DIR
`, regexp.MustCompile(`:\d+|( ) +`).ReplaceAllString(d.summary, "$1"))
	d.works(t).Close()
	require.Contains(t, fetched(t, d.at["Registry"]+"/config", ""), `"FULL"`)
	require.Contains(t, fetched(t, d.at["Console"], ""), "orders")
	for _, part := range []string{"Console", "Registry"} {
		metrics := fetched(t, d.at[part]+"/metrics", "")
		require.Contains(t, metrics, `kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 1`)
		require.Contains(t, metrics, "kafka_schema_registry_subjects 1")
	}
	requireHostGuard(t, d.at["Registry"]+"/metrics")
	requireHostGuard(t, d.at["Console"]+"/metrics")
	d.interrupt(t)
	require.Equal(t, []string{
		"ottla: KAFKA_LOG_RETENTION_HUORS is ignored: Kafka has no setting log.retention.huors; did you mean KAFKA_LOG_RETENTION_HOURS?",
		"ottla: without effect, because there is no JVM: KAFKA_HEAP_OPTS, KAFKA_OPTS",
		"ottla: without effect, because there is no ZooKeeper: KAFKA_ZOOKEEPER_CONNECT",
	}, regexp.MustCompile(`(?m)^ottla: .*`).FindAllString(d.errs.String(), -1))
}

func TestDevWithLoginsKeepsItsSchemas(t *testing.T) {
	data := t.TempDir()
	d := dev(t, nil, "--brokers", "1", "--data", data, "--topic", "orders:1", "--sasl", "ann:secret", "--acl", "--superuser", "ann")
	d.works(t, client.SASL(sasl.Plain(sasl.User("ann", "secret")))).Close()
	console, token, ok := strings.Cut(d.at["Console"], "/?token=")
	require.True(t, ok, d.summary)
	for header, status := range map[string]int{"": http.StatusForbidden, "Bearer " + token: http.StatusOK} {
		q, err := http.NewRequest("GET", console+"/api/topics/orders/records/0/0", nil)
		require.NoError(t, err)
		q.Header.Set("Authorization", header)
		response, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		response.Body.Close()
		require.Equal(t, status, response.StatusCode)
	}
	d.interrupt(t)

	d = dev(t, nil, "--brokers", "1", "--data", data, "--no-console", "--log-level", "info")
	require.NotContains(t, d.at, "Console")
	require.Equal(t, data, d.at["Data"])
	require.Contains(t, fetched(t, d.at["Metrics"], ""), "kafka_schema_registry_subjects 1")
	d.interrupt(t)
	require.Contains(t, d.errs.String(), "Transitioning from RECOVERY to RUNNING")
}

func TestDevWithBrokersInOtherProcesses(t *testing.T) {
	d := dev(t, []string{"KAFKA_CREATE_TOPICS=orders:1:1"}, "--procs", "--brokers", "1", "--registry-port", "0")
	d.works(t).Close()
	require.Contains(t, fetched(t, d.at["Console"], ""), "orders")
	d.interrupt(t)
}

func TestDevGoesOnWhileItsBrokersAreStopped(t *testing.T) {
	t.Parallel()
	d := dev(t, nil, "--brokers", "1", "--topic", "orders", "--token", "secret")
	console, ok := strings.CutSuffix(d.at["Console"], "/?token=secret")
	require.True(t, ok, d.summary)
	click := func(token, do string) int {
		q, err := http.NewRequest("POST", console+"/cluster", strings.NewReader("do="+do))
		require.NoError(t, err)
		q.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/x-www-form-urlencoded"}}
		answer, err := http.DefaultTransport.RoundTrip(q)
		require.NoError(t, err)
		answer.Body.Close()
		return answer.StatusCode
	}
	require.Equal(t, http.StatusForbidden, click("guess", "Stop+1"))
	require.Equal(t, http.StatusSeeOther, click("secret", "Stop+1"))
	require.Equal(t, http.StatusSeeOther, click("secret", "Start+1"))
	d.works(t).Close()
	require.Equal(t, http.StatusSeeOther, click("secret", "Stop+1"))
	d.interrupt(t)
}

func TestDevWithoutRegistry(t *testing.T) {
	d := dev(t, nil, "--brokers", "1", "--no-registry", "--metrics", "127.0.0.1:0")
	require.NotContains(t, d.at, "Registry")
	require.NotContains(t, fetched(t, d.at["Metrics"], ""), "_schema")
	d.interrupt(t)
}

func TestDevSaysThatItsOwnPartHasThePortOfABroker(t *testing.T) {
	ports, err := serve.ReservePorts(3)
	require.NoError(t, err)
	defer ports.Release()
	want := fmt.Sprintf("port %d is used twice: the brokers listen on the ports %d to %d",
		ports.First+1, ports.First, ports.First+2)
	for _, flag := range []string{"--no-console --registry-port", "--no-registry --no-console --control"} {
		line := fmt.Sprintf("dev --port %d %s %d", ports.First, flag, ports.First+1)
		require.Contains(t, fails(t, cli.ExitUsage, strings.Fields(line)...), want)
	}
}

func TestDevSaysWhichPortIsTaken(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	_, port, _ := net.SplitHostPort(other.Addr().String())
	for flags, say := range map[string][]any{
		"--port 0 --registry-port ":                              {port, "the registry", "--registry-port 0 or --no-registry"},
		"--port 0 --console-port ":                               {port, "the console", "--console-port 0 or --no-console"},
		"--port 0 --metrics 127.0.0.1:":                          {port, "the metrics", "another --metrics"},
		"--brokers 1 --registry-port 0 --console-port 0 --port ": {port, "Kafka", "another --port, or --port 0"},
	} {
		require.Equal(t, fmt.Sprintf("ottla: port %s for %s is taken: stop the program that has it, or use %s\n", say...), fails(t, cli.ExitFailed, strings.Fields("dev "+flags+port)...))
	}
}

func TestDevLogsTheChangesOfItsConsole(t *testing.T) {
	d := dev(t, nil, "--brokers", "1")
	secret := regexp.MustCompile(`name="token" value="(.*?)"`).FindStringSubmatch(fetched(t, d.at["Console"]+"/create", ""))
	response, err := http.PostForm(d.at["Console"]+"/create", url.Values{"token": {secret[1]}, "topic": {"fresh"}})
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	d.interrupt(t)
	require.Contains(t, d.errs.String(), "console: Created the topic fresh")
}
