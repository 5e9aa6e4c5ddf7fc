package interop

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var queueKills = flag.Int("queue-kills", 1,
	"how often TestShareConsumersOfThreeMakesAreKilled kills the worker of each make")

// A queueBook has what the workers of a queue have printed.
type queueBook struct {
	mu        sync.Mutex
	highest   map[string]int // delivery count of each value
	confirmed map[string]int // the delivery whose accept the broker has confirmed
	by        map[string]int // deliveries to each make
	twice     []string       // values with two confirmed accepts
}

// hire starts a worker. took has a signal whenever the worker has records that it has not answered for.
func (b *queueBook) hire(t *testing.T, brand, addr, name string) (p *process, took chan struct{}) {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %s %s", shareWorkerEnv, brand, addr, name))
	if brand == "java" {
		cmd = peerCommand(t, "ShareWorker", addr, name)
	}
	took = make(chan struct{})
	var last []string
	cmd.Stdout = &lineWriter{tell: func(line string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if rest, ok := strings.CutPrefix(line, "took"); ok {
			select {
			case took <- struct{}{}:
			default:
			}
			last = strings.Fields(rest)
			b.by[brand] += len(last)
		}
		for _, word := range last {
			value, number, _ := strings.Cut(word, ":")
			count, _ := strconv.Atoi(number)
			if b.highest[value] = max(b.highest[value], count); line == "true" && value != "poison" {
				if b.confirmed[value] != 0 {
					b.twice = append(b.twice, value)
				}
				b.confirmed[value] = count
			}
		}
	}}
	p, err := launch(cmd)
	require.NoError(t, err)
	t.Cleanup(p.kill)
	return p, took
}

// TestShareConsumersOfThreeMakesAreKilled has our share consumer, Java's and franz-go's on one partition. They are killed in random
// order while they have records. One record always fails. All others are done, and none comes again after a confirmed accept.
// OTTLA_EFFORT sets the least number of records for each broker.
func TestShareConsumersOfThreeMakesAreKilled(t *testing.T) {
	t.Parallel()
	for broker, addr := range map[string]string{"ottla": startGroups(t, "--data", t.TempDir()).addr, "kafka": kafkaAddr} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			const name = "killed-queue"
			cl := newClient(t, addr)
			newQueue(t, cl, name, name, 1)
			b := &queueBook{highest: map[string]int{}, confirmed: map[string]int{}, by: map[string]int{}}
			sent := b.work(t, cl, addr, name)
			require.Equal(t, 5, b.highest["poison"])
			require.Equal(t, sent, len(b.highest)-1, "records that were processed")
			require.Empty(t, b.twice)
			for value, count := range b.confirmed {
				if b.highest[value] != count {
					t.Fatalf("record %s was accepted in delivery %d and came again", value, count)
				}
			}
			t.Logf("%d records, %d kills, %d processed again; deliveries: %v", sent, 3**queueKills, b.by["ottla"]+b.by["java"]+b.by["franz-go"]-sent-5, b.by)
		})
	}
}

// work sends records and kills workers. It returns when the queue is finished and all workers have ended.
func (b *queueBook) work(t *testing.T, cl *client.Client, addr, name string) (sent int) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	send := func(n int) {
		for range n {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: name, Value: fmt.Append(nil, sent)}, nil))
			sent++
		}
		require.NoError(t, p.Flush(t.Context()))
	}
	brands, workers, took := []string{"ottla", "java", "franz-go"}, [3]*process{}, [3]chan struct{}{}
	for i, brand := range brands {
		workers[i], took[i] = b.hire(t, brand, addr, name)
	}
	portion := wiretest.Amount(t, 10_000)/(3**queueKills) + 1
	random := rand.New(rand.NewPCG(1, 2))
	for range *queueKills {
		for _, i := range random.Perm(3) {
			victim, next := workers[i], took[i]
			jobs := 2 + random.IntN(1+portion/4000)
			var working atomic.Bool
			go func() { // ends with the worker
				for range jobs {
					select {
					case <-next:
						working.Store(true)
					case <-victim.over:
					}
				}
				victim.kill()
			}()
			eventually(t, brands[i]+" has joined", func() bool { send(3); return working.Load() || !victim.alive() })
			send(portion)
			eventually(t, brands[i]+" is killed", func() bool { send(3); return !victim.alive() })
			require.ErrorContains(t, workers[i].err, "killed", "%s", workers[i].log)
			workers[i], took[i] = b.hire(t, brands[i], addr, name)
			awaitLag(t, cl, name, 0) // so that kills do not use up the deliveries of a record
		}
	}
	require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: name, Value: []byte("poison")}, nil))
	send(500)
	awaitLag(t, cl, name, 0)
	for _, w := range workers {
		w.kill()
	}
	return sent
}

// newQueue makes a topic, and a share group that starts at its beginning.
func newQueue(t testing.TB, cl *client.Client, topic, group string, partitions int) {
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: partitions, Replicas: 1})
	startAtZero(t, cl, topic, group, partitions)
}

func startAtZero(t testing.TB, cl *client.Client, topic, group string, partitions int) {
	starts := map[admin.TopicPartition]int64{}
	for p := range partitions {
		starts[admin.TopicPartition{Topic: topic, Partition: int32(p)}] = 0
	}
	_, err := admin.New(cl).AlterShareGroupOffsets(t.Context(), group, starts)
	require.NoError(t, err)
}

func awaitLag(t testing.TB, cl *client.Client, group string, lag int64) {
	t.Helper()
	eventually(t, fmt.Sprint(group, " has the lag ", lag), func() bool {
		time.Sleep(80 * time.Millisecond) // each question is three requests inside the broker
		rows, err := admin.New(cl).ListShareGroupOffsets(t.Context(), group)
		return err == nil && len(rows) > 0 && rows[0].Lag == lag
	})
}

// sendBatch writes the values as one batch.
func sendBatch(t testing.TB, cl *client.Client, topic string, values ...string) {
	p, err := producer.New(cl, producer.Linger(10*time.Second))
	require.NoError(t, err)
	for _, v := range values {
		require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: topic, Value: []byte(v)}.To(0), nil))
	}
	require.NoError(t, p.Close())
}
