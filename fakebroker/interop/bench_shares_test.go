package interop

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// BenchmarkQueue reads one million records of 100 bytes as a queue and as a consumer group, with our client and franz-go, from our
// broker and Apache Kafka. Each iteration runs all eight in turn; the table has the medians. Joining is not measured.
//
//	go test -run '^$' -bench Queue -benchtime 5x
func BenchmarkQueue(b *testing.B) {
	const count, topic, partitions = 1_000_000, "bench-queue", 4
	ottla := startGroups(b, "--data", b.TempDir())
	addrs, pids := []string{ottla.addr, kafkaAddr}, []int{ottla.cmd.Process.Pid, kafkaPID}
	for _, addr := range addrs {
		cl, value := newClient(b, addr), make([]byte, 100)
		createTopic(b, cl, admin.NewTopic{Name: topic, Partitions: partitions, Replicas: 1})
		p, err := producer.New(cl)
		require.NoError(b, err)
		for range count {
			require.NoError(b, p.Submit(b.Context(), producer.Record{Topic: topic, Value: value}, nil))
		}
		require.NoError(b, p.Close())
	}
	results := map[string][3][]float64{}
	for round := 0; b.Loop(); round++ {
		for way := range 8 {
			broker, queue, franz := way/4, way/2%2, way%2
			name := fmt.Sprintf("broker %s, %s, client %-8s", []string{"ottla", "kafka"}[broker], []string{"group", "queue"}[queue], []string{"ottla", "franz-go"}[franz])
			cl, group := newClient(b, addrs[broker]), fmt.Sprint(topic, round, "-", way)
			if queue == 1 {
				startAtZero(b, cl, topic, group, partitions)
			}
			var marks [][3]time.Duration
			n, began, read := 0, time.Now(), readWithOttla
			if franz == 1 {
				read = readWithFranz
			}
			read(b, cl, topic, group, queue == 1, func() bool {
				if n++; n == 1 || n == count {
					marks = append(marks, [3]time.Duration{time.Since(began), cpuTime(b, os.Getpid()), cpuTime(b, pids[broker])})
				}
				return n < count
			})
			all := results[name]
			for i := range all {
				all[i] = append(all[i], (marks[1][i] - marks[0][i]).Seconds())
				slices.Sort(all[i])
			}
			results[name] = all
		}
	}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		median := func(i int) float64 { return results[name][i][len(results[name][i])/2] }
		b.Logf("%s %9.0f records/s, CPU-s of client %.2f, of broker %.2f", name, count/median(0), median(1), median(2))
	}
}

func readWithOttla(b *testing.B, cl *client.Client, topic, group string, queue bool, more func() bool) {
	opts := []consumer.Option{consumer.Group(group), consumer.From(consumer.Earliest)}
	if queue {
		opts = []consumer.Option{consumer.ShareGroup(group)}
	}
	c, err := consumer.New(cl, append(opts, consumer.Topics(topic))...)
	require.NoError(b, err)
	for _, err = range c.Records(b.Context()) {
		if err != nil || !more() {
			break
		}
	}
	require.NoError(b, errors.Join(err, c.Close()))
}

func readWithFranz(b *testing.B, cl *client.Client, topic, group string, queue bool, more func() bool) {
	var member kgo.Opt = kgo.ConsumerGroup(group)
	if queue {
		member = kgo.ShareGroup(group)
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(cl.Config().Seeds...), member, kgo.ConsumeTopics(topic), kgo.FetchMaxWait(500*time.Millisecond))
	require.NoError(b, err)
	defer c.Close()
	for on := true; on; { // the next poll accepts
		fetches := c.PollFetches(b.Context())
		require.NoError(b, fetches.Err())
		fetches.EachRecord(func(*kgo.Record) { on = more() })
	}
}
