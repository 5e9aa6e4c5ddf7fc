package interop

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
)

// These helpers serve the benchmarks that the command in bench/ has no row for. One iteration is one record. The primary
// figure is CPU: seconds of user and system time of the process under test for a million records (cpu-s/Mrec). Compare
// only figures of one run.

// payloads are JSON-like lines that compress two to three times.
func payloads(size int) [][]byte {
	random := rand.New(rand.NewPCG(1, uint64(size)))
	all := make([][]byte, 1024)
	for i := range all {
		var b bytes.Buffer
		for b.Len() < size {
			fmt.Fprintf(&b, `{"id":%d,"user":"user-%d","amount":%d.%02d,"status":"confirmed"}`, random.Uint32(), random.IntN(5000), random.IntN(1000), random.IntN(100))
		}
		all[i] = b.Bytes()[:size]
	}
	return all
}

// franzProducer writes uncompressed batches of up to 1 MiB, with acks=all and a linger of 5 ms.
type franzProducer struct {
	cl   *kgo.Client
	done func(*kgo.Record, error)
	fail atomic.Value
}

// newFranzProducer counts acknowledged records in done.
func newFranzProducer(t testing.TB, addr, topic string, done *atomic.Int64) *franzProducer {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(5*time.Millisecond),
		kgo.ProducerBatchMaxBytes(1<<20), kgo.MaxBufferedRecords(100000))
	require.NoError(t, err)
	f := &franzProducer{cl: cl}
	f.done = func(_ *kgo.Record, err error) {
		if err != nil {
			f.fail.Store(err)
		}
		done.Add(1)
	}
	return f
}

func (f *franzProducer) produce(value []byte) {
	f.cl.Produce(context.Background(), &kgo.Record{Value: value}, f.done)
}

func (f *franzProducer) close() error {
	err := f.cl.Flush(context.Background())
	f.cl.Close()
	if failed, ok := f.fail.Load().(error); ok {
		return failed
	}
	return err
}

// consumeAll has franz-go read n records of the topic's six partitions from the start.
func consumeAll(t testing.TB, addr, topic string, n int) {
	starts := map[int32]kgo.Offset{}
	for p := range int32(6) {
		starts[p] = kgo.NewOffset().AtStart()
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts}))
	require.NoError(t, err)
	defer cl.Close()
	for seen := 0; seen < n; {
		fetches := cl.PollFetches(context.Background())
		require.NoError(t, fetches.Err())
		seen += fetches.NumRecords()
	}
}

func benchTopic(t testing.TB, addr string, partitions int) string {
	cl, err := client.New(client.Seeds(addr))
	require.NoError(t, err)
	defer cl.Close()
	topic := fmt.Sprintf("bench-%d", time.Now().UnixNano())
	a := admin.New(cl)
	_, err = a.CreateTopics(context.Background(), admin.NewTopic{Name: topic, Partitions: partitions})
	require.NoError(t, err)
	require.NoError(t, a.AwaitTopic(context.Background(), topic))
	awaitLeaders(t, a, topic, partitions)
	return topic
}

// filledTopic has n records of a size in six partitions, written by franz-go.
func filledTopic(t testing.TB, addr string, size, n int) string {
	topic := benchTopic(t, addr, 6)
	var done atomic.Int64
	values := payloads(size)
	p := newFranzProducer(t, addr, topic, &done)
	for i := range n {
		p.produce(values[i%len(values)])
	}
	require.NoError(t, p.close())
	return topic
}

// measure runs f and reports the CPU time of a process and, when that is this one, its allocations, per record.
func measure(b *testing.B, pid int, f func()) {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	start, cpu := time.Now(), cpuTime(b, pid)
	b.ResetTimer()
	f()
	b.StopTimer()
	used, wall := cpuTime(b, pid)-cpu, time.Since(start)
	runtime.ReadMemStats(&after)
	b.ReportMetric(used.Seconds()/float64(b.N)*1e6, "cpu-s/Mrec")
	b.ReportMetric(float64(b.N)/wall.Seconds(), "rec/s")
	if pid == os.Getpid() {
		b.ReportMetric(float64(after.Mallocs-before.Mallocs)/float64(b.N), "allocs/rec")
	}
	b.ReportMetric(0, "ns/op")
}

// cpuTime is the user and system time of a process so far.
func cpuTime(t testing.TB, pid int) time.Duration {
	if pid == os.Getpid() {
		var u syscall.Rusage
		require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	require.NoError(t, err)
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	user, _ := strconv.ParseInt(fields[11], 10, 64)
	system, _ := strconv.ParseInt(fields[12], 10, 64)
	return time.Duration(user+system) * 10 * time.Millisecond // clock ticks of 100 Hz
}
