package interop

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
)

// BenchmarkCatchUp measures what brokers need to send what they have stored, under franz-go. A record has 1,000 bytes, so a million
// of them are a gigabyte: -benchtime 1000000x.
func BenchmarkCatchUp(b *testing.B) {
	for _, broker := range []string{"kafka", "ottla"} {
		b.Run(broker, func(b *testing.B) {
			addr, pid := kafkaAddr, kafkaPID
			if broker == "ottla" {
				p := startOttla(b, "--data", b.TempDir())
				addr, pid = p.addr, p.cmd.Process.Pid
			}
			topic := filledTopic(b, addr, 1000, b.N)
			measure(b, pid, func() { consumeAll(b, addr, topic, b.N) })
		})
	}
}

// startKfake runs franz-go's in-memory broker as a child: this test binary again, see TestMain.
func startKfake(t testing.TB) *process {
	port := reserve(t, 1)
	exe, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(exe)
	cmd.Env = append(os.Environ(), fmt.Sprintf("OTTLA_INTEROP_KFAKE=%d", port))
	p, err := launch(cmd)
	require.NoError(t, err)
	t.Cleanup(p.kill)
	p.addr = fmt.Sprintf("127.0.0.1:%d", port)
	eventually(t, "kfake listens", func() bool { return dialable(p.addr) })
	return p
}

// brokersOfOneProcess are the brokers that tests start by the dozen.
var brokersOfOneProcess = []struct {
	name  string
	start func(testing.TB) *process
}{
	{"kfake", startKfake},
	{"ottla", func(t testing.TB) *process { return startOttla(t) }},
	{"ottla on a disk", func(t testing.TB) *process { return startOttla(t, "--data", t.TempDir()) }},
}

// BenchmarkPartitions makes topics of 1,000 partitions: -benchtime 20x.
func BenchmarkPartitions(b *testing.B) {
	for _, broker := range brokersOfOneProcess {
		b.Run(broker.name, func(b *testing.B) {
			p := broker.start(b)
			cl, err := client.New(client.Seeds(p.addr))
			require.NoError(b, err)
			defer cl.Close()
			a := admin.New(cl)
			used := time.Duration(0)
			for i := range b.N {
				name, before := fmt.Sprint("wide-", i), cpuTime(b, p.cmd.Process.Pid)
				_, err = a.CreateTopics(b.Context(), admin.NewTopic{Name: name, Partitions: 1000, Replicas: 1})
				require.NoError(b, err)
				used += cpuTime(b, p.cmd.Process.Pid) - before
				_, err = a.DeleteTopics(b.Context(), name) // a partition takes a file descriptor
				require.NoError(b, err)
			}
			reportEach(b, used)
		})
	}
}

// reportEach reports the CPU time of a broker per iteration.
func reportEach(b *testing.B, used time.Duration) {
	b.ReportMetric(float64(used.Milliseconds())/float64(b.N), "cpu-ms/op")
	b.ReportMetric(0, "ns/op")
}
