package interop

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// Apache Kafka hands what our clients push to a plug-in, which reads it with OpenTelemetry's own classes.
func TestApacheKafkaReadsOurMetrics(t *testing.T) {
	long(t)
	t.Parallel()
	_, err := peerClasses()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "pushed.tsv")
	kafka := startSmallKafka(t, nil, []string{"metric.reporters=TelemetrySink,org.apache.kafka.common.metrics.JmxReporter", "telemetry.sink.file=" + file})
	a := admin.New(newClient(t, kafka.addr))
	_, err = a.CreateTopics(t.Context(), admin.NewTopic{Name: "orders", Partitions: 1})
	require.NoError(t, err)
	err = a.SetClientMetrics(t.Context(), admin.ClientMetrics{Name: "all", Metrics: []string{"*"}, Interval: time.Second / 2, Match: map[string]string{"client_id": "shop"}})
	require.NoError(t, err)
	c, err := client.New(client.Seeds(kafka.addr), client.ClientID("shop")) // asks now; another subscription would be heard of in 5 minutes
	require.NoError(t, err)
	defer c.Close()
	_, err = c.RegisterMetric(client.PushedMetric{Name: "com.example.orders", Read: func() float64 { return 42 }})
	require.NoError(t, err)
	p, err := producer.New(c)
	require.NoError(t, err)
	r, err := consumer.New(c, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	sent := 0
	for deadline := time.Now().Add(testTimeout); !exists(file) || sent < 20; sent++ {
		require.True(t, time.Now().Before(deadline), "nothing was pushed")
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
		require.NoError(t, err)
		_, err = r.Poll(t.Context(), 1)
		require.NoError(t, err)
		time.Sleep(50 * time.Millisecond)
	}
	require.NoError(t, c.Close())

	text, err := os.ReadFile(file)
	require.NoError(t, err)
	sums, names, last := map[string]float64{}, map[string]bool{}, false
	for line := range strings.Lines(string(text)) {
		f := strings.Split(strings.TrimSpace(line), "\t")
		require.Len(t, f, 6, line)
		require.Equal(t, "shop", f[0])
		last = last || f[1] == "last"
		v, err := strconv.ParseFloat(f[5], 64)
		require.NoError(t, err)
		names[f[2]] = true
		require.Contains(t, f[3], "group_id=billing")
		if f[4] == "AGGREGATION_TEMPORALITY_DELTA" {
			sums[f[2]+f[3]] += v
		}
	}
	require.True(t, last, "Close pushes a last time")
	require.EqualValues(t, sent, sums["org.apache.kafka.producer.record.send.total{group_id=billing}"])
	require.EqualValues(t, sent, sums["org.apache.kafka.consumer.fetch.manager.records.consumed.total{group_id=billing}"])
	require.Contains(t, names, "com.example.orders")
	t.Logf("%d records; %d names in %d numbers", sent, len(names), strings.Count(string(text), "\n"))
}

const clientMetricsCommand = "org.apache.kafka.tools.ClientMetricsCommand"

// The tool prints the same with both brokers, and so does ottla's of that name.
func TestSubscriptionsAreAdministeredLikeApacheKafkas(t *testing.T) {
	long(t)
	t.Parallel()
	ottla, third := startOttla(t), startOttla(t)
	runners, addrs := []*tools{startTools(t), startTools(t)}, []string{kafkaAddr, ottla.addr}
	for _, args := range []string{
		"--list", "--describe", "--describe --name slow",
		"--alter --name slow --interval 1000 --metrics org.apache.kafka.producer.,com --match client_id=x,client_software_name=y",
		"--list", "--describe", "--alter --name slow --interval 2000", "--describe --name slow", "--delete --name slow", "--list",
	} {
		t.Run(args, func(t *testing.T) {
			words := append([]string{"--bootstrap-server", ""}, strings.Fields(args)...)
			ask := func(i int) (result, error) {
				w := slices.Clone(words)
				w[1] = addrs[i]
				return runners[i].run(clientMetricsCommand, w...)
			}
			theirs, ours := askBoth(t, ask)
			theirs = step{args: args}.catchUp(t, ask, theirs, ours, normal)
			require.Equal(t, normal(theirs.stdout), normal(ours.stdout), ours.stderr)
			require.Equal(t, theirs.code, ours.code)
			words[1] = third.addr
			own := run(t, exec.Command(ottlaBin, append([]string{"kafka-client-metrics"}, words...)...), "")
			require.Equal(t, theirs.stdout, own.stdout, own.stderr)
			require.Equal(t, theirs.code, own.code)
		})
	}
}

// Java's producer pushes to our broker, which adds up the differences. The producer stays open: its push at Close does not always come.
func TestOurBrokerTakesTheMetricsOfJavaClients(t *testing.T) {
	t.Parallel()
	port, err := freePorts(1)
	require.NoError(t, err)
	page := fmt.Sprintf("127.0.0.1:%d", port)
	ottla := startOttla(t, "--topic", "orders", "--metrics", page)
	require.NoError(t, admin.New(newClient(t, ottla.addr)).SetClientMetrics(t.Context(), admin.ClientMetrics{Name: "all", Metrics: []string{"*"}, Interval: time.Second / 2}))
	// The tool's own timeout is 1.5 s. A retry is counted as another record, and a push that times out is lost.
	cmd := javaCommand(t.Context(), consoleWriter, "--bootstrap-server", ottla.addr, "--topic", "orders", "--request-timeout-ms", "60000")
	lines, err := cmd.StdinPipe()
	require.NoError(t, err)
	p, err := launch(cmd)
	require.NoError(t, err)
	defer p.kill()
	for _, total := range []string{"1000", "2000"} {
		_, err = io.WriteString(lines, strings.Repeat("book\n", 1000))
		require.NoError(t, err)
		want := regexp.MustCompile(`(?m)^kafka_client_producer_record_send_total\{client_id="console-producer",client_instance_id="\S{22}"\} ` + total + `$`)
		eventually(t, "/metrics has "+want.String(), func() bool {
			require.True(t, p.alive(), p.log)
			resp, err := http.Get("http://" + page + "/metrics")
			require.NoError(t, err)
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			require.NoError(t, err)
			return want.Match(text)
		})
	}
}
