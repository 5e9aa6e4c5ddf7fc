package interop

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// BenchmarkClusterProduce has franz-go write two million records of 100 bytes with acks=all to freshly started brokers. The CPU is that
// of all their processes, without their start.
//
//	go test -run '^$' -bench Cluster -benchtime 1x -cluster .
func BenchmarkClusterProduce(b *testing.B) {
	for _, by := range []string{byKafka, byOttla} {
		b.Run(by+" 3 processes", func(b *testing.B) {
			c := startTrio(b, by)
			produceMillions(b, c.addr(1), c.took, c.nodes[1], c.nodes[2], c.nodes[3])
		})
	}
	for _, brokers := range []string{"3", "1"} {
		b.Run("ottla "+brokers+" in one process", func(b *testing.B) {
			began := time.Now()
			p := startOttla(b, "--brokers", brokers, "--data", b.TempDir())
			produceMillions(b, strings.Split(p.addr, ",")[0], time.Since(began), p)
		})
	}
}

func produceMillions(b *testing.B, addr string, start time.Duration, brokers ...*process) {
	used := func() (sum float64) {
		for _, p := range brokers {
			sum += cpuTime(b, p.cmd.Process.Pid).Seconds()
		}
		return sum
	}
	b.ReportMetric(start.Seconds(), "start-s")
	b.ReportMetric(used(), "start-cpu-s")
	var done atomic.Int64
	values, p := payloads(100), newFranzProducer(b, addr, benchTopic(b, addr, 6), &done)
	began, before := time.Now(), used()
	for i := range 2_000_000 * b.N {
		p.produce(values[i%len(values)])
	}
	require.NoError(b, p.close())
	b.ReportMetric((used()-before)/float64(done.Load())*1e6, "cpu-s/Mrec")
	b.ReportMetric(float64(done.Load())/time.Since(began).Seconds(), "rec/s")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkClusterRecovery reports the longest time that a write with acks=all takes when a node ends, with default timeouts. The node
// leads one partition and follows another.
func BenchmarkClusterRecovery(b *testing.B) {
	for _, by := range []string{byKafka, byOttla} {
		b.Run(by, func(b *testing.B) {
			c := startTrio(b, by)
			_, err := c.adm.CreateTopics(b.Context(), admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1, 2, 3}, 1: {2, 3, 1}, 2: {3, 1, 2}}})
			require.NoError(b, err)
			for _, what := range []string{"stop", "kill", "kill-controller"} {
				c.balance()
				id := c.active()
				if what != "kill-controller" {
					id = id%3 + 1
				}
				led, followed := c.timeWrites(id-1), c.timeWrites(id%3)
				if what == "stop" {
					require.NoError(b, ended(c.nodes[id]))
				}
				c.nodes[id].kill()
				b.ReportMetric(led(), fmt.Sprint(what, "-leader-s"))
				b.ReportMetric(followed(), fmt.Sprint(what, "-follower-s"))
				began := time.Now()
				c.start(by, id)
				c.inSync()
				b.ReportMetric(time.Since(began).Seconds(), what+"-back-in-sync-s")
			}
			c.timeLongOutages(b, by)
			b.ReportMetric(0, "ns/op")
		})
	}
}

// timeLongOutages pauses a leader until writes go on without it, and then kills two nodes and starts them again at once.
func (c *trio) timeLongOutages(b *testing.B, by string) {
	c.balance()
	id := c.active()%3 + 1
	longest, zombie := c.timeWrites(id-1), c.nodes[id].cmd.Process
	require.NoError(b, zombie.Signal(syscall.SIGSTOP))
	b.ReportMetric(longest(), "pause-leader-s")
	require.NoError(b, zombie.Signal(syscall.SIGCONT))
	c.balance()
	longest = c.timeWrites(0)
	c.nodes[2].kill()
	c.nodes[3].kill()
	c.start(by, 2, 3)
	b.ReportMetric(longest(), "kill-two-s")
}

// timeWrites writes to a partition until longest is called, and once more. That returns the seconds of the slowest write.
func (c *trio) timeWrites(partition int) (longest func() float64) {
	p, err := producer.New(newClient(c.t, c.addr(1), client.Seeds(c.addrs()...)))
	require.NoError(c.t, err)
	write := func() (time.Duration, error) {
		began := time.Now()
		_, err := p.Send(c.t.Context(), producer.Record{Topic: "orders"}.To(int32(partition)))
		return time.Since(began), err
	}
	_, err = write() // connects
	var over atomic.Bool
	result := make(chan time.Duration, 1)
	go func() { // ends after longest is called, or with the benchmark
		var most, took time.Duration
		for last := false; !last && err == nil; time.Sleep(20 * time.Millisecond) {
			last = over.Load()
			took, err = write()
			most = max(most, took)
		}
		result <- most
	}()
	return func() float64 {
		over.Store(true)
		most := <-result
		require.NoError(c.t, err)
		return most.Seconds()
	}
}
