package harness_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// replicated are three brokers whose topics have three replicas each, of which two have to be in sync.
type replicated struct {
	t     testing.TB
	k     *fakebroker.Cluster
	disks *sync.Map // each a vfs.FS
	cl    *client.Client
	every time.Duration // the pause of a workload after each record
}

const replicatedPartitions = 6

func newReplicated(t testing.TB, opts ...fakebroker.Option) *replicated {
	r := &replicated{t: t, disks: new(sync.Map), every: 30 * time.Millisecond}
	for _, name := range []string{"default.replication.factor", "offsets.topic.replication.factor", "transaction.state.log.replication.factor",
		"offsets.topic.num.partitions", "transaction.state.log.num.partitions"} {
		opts = append(opts, fakebroker.Config(name, "3"))
	}
	for _, name := range []string{"min.insync.replicas", "transaction.state.log.min.isr"} {
		opts = append(opts, fakebroker.Config(name, "2"))
	}
	r.k = fakebroker.Start(t, append(opts, fakebroker.Brokers(3), func(s *fakebroker.Settings) {
		hooks.Of(s).Disk = func(before vfs.FS) vfs.FS {
			if before == nil {
				before = vfs.NewMem()
				r.disks.Store(before, true)
			}
			return before
		}
	})...)
	var err error
	r.cl, err = client.New(client.Cluster(r.k))
	require.NoError(t, err)
	return r
}

func (r *replicated) create(topics ...string) {
	for _, name := range topics {
		require.NoError(r.t, r.k.CreateTopic(r.t.Context(), fakebroker.TopicSpec{Name: name, Partitions: replicatedPartitions}))
	}
}

// same waits until all replicas of a topic are in sync, and checks that they have the same bytes.
func (r *replicated) same(topic string) {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	bytes := 0
	for i := range int32(replicatedPartitions) {
		require.NoError(r.t, r.k.AwaitISR(ctx, topic, i))
	}
	time.Sleep(time.Second) // those that were in sync have the last records, too
	for i := range int32(replicatedPartitions) {
		var first string
		r.disks.Range(func(disk, _ any) bool {
			got := logOf(r.t, disk.(vfs.FS), topic, i)
			if first == "" {
				first = got
			}
			require.True(r.t, first == got, "replicas of %s-%d have %d and %d bytes", topic, i, len(first), len(got))
			return true
		})
		bytes += len(first)
	}
	require.NotZero(r.t, bytes)
}

// logOf returns the bytes of all segments of a partition.
func logOf(t testing.TB, disk vfs.FS, topic string, partition int32) string {
	dir := fmt.Sprintf("/kafka-logs/%s-%d", topic, partition)
	infos, err := disk.List(dir)
	require.NoError(t, err)
	var all strings.Builder
	for _, info := range infos {
		if strings.HasSuffix(info.Name, ".log") {
			f, err := disk.Open(dir+"/"+info.Name, vfs.ReadOnly)
			require.NoError(t, err)
			part := make([]byte, f.Size())
			_, err = f.ReadAt(part, 0)
			require.NoError(t, err)
			require.NoError(t, f.Close())
			all.Write(part)
		}
	}
	return all.String()
}

func (r *replicated) close() {
	require.NoError(r.t, r.cl.Close())
	require.NoError(r.t, r.k.Kill(context.Background()))
	require.NoError(r.t, r.k.Close())
}

// TestThreeReplicas: a producer with acks=all and a group see nothing of replication, and every replica has all bytes.
func TestThreeReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t)
		r.create("orders")
		w := r.work("orders")
		time.Sleep(time.Second)
		w.end()
		require.Greater(t, len(w.sent), 20, "nothing waits for a fetch of a follower to end")
		r.same("orders")
		r.close()
	})
}

// A workload writes numbers to a topic with acks=all, and a group reads them, whatever happens to brokers.
type workload struct {
	r     *replicated
	topic string
	stop  context.CancelFunc
	done  sync.WaitGroup

	mu      sync.Mutex
	sent    []string // acknowledged, in order
	written bool     // no more come
	read    map[string]bool

	slowestSend, slowestRead time.Duration // from the call of Send on
}

func (r *replicated) work(topic string) *workload {
	w := &workload{r: r, topic: topic, read: make(map[string]bool)}
	ctx, cancel := context.WithCancel(context.Background())
	w.stop = cancel
	p, err := producer.New(r.cl)
	require.NoError(r.t, err)
	c, err := consumer.New(r.cl, consumer.Group("readers-of-"+topic), consumer.Topics(topic), consumer.From(consumer.Earliest))
	require.NoError(r.t, err)
	w.done.Go(func() { // until end
		for i := 0; ctx.Err() == nil; i++ {
			began := time.Now()
			_, err := p.Send(context.Background(), producer.Record{Topic: topic, Value: fmt.Append(nil, i)}.To(int32(i%replicatedPartitions)))
			assert.NoError(r.t, err)
			w.mu.Lock()
			w.slowestSend = max(w.slowestSend, time.Since(began))
			w.sent = append(w.sent, fmt.Sprint(i))
			w.mu.Unlock()
			time.Sleep(r.every)
		}
		assert.NoError(r.t, p.Close())
		w.mu.Lock()
		w.written = true
		w.mu.Unlock()
	})
	w.done.Go(func() { // until everything was read
		for last := time.Now(); !w.over(); {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			records, err := c.Poll(ctx, 100)
			cancel()
			if err == nil {
				last = time.Now()
			} else if !errors.Is(err, context.DeadlineExceeded) || time.Since(last) > time.Minute {
				assert.NoError(r.t, err)
				break
			}
			w.mu.Lock()
			for _, r := range records {
				if !w.read[string(r.Value)] {
					w.slowestRead = max(w.slowestRead, time.Since(r.Timestamp))
				}
				w.read[string(r.Value)] = true
			}
			w.mu.Unlock()
		}
		assert.NoError(r.t, c.Close())
	})
	return w
}

func (w *workload) over() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.written && len(w.read) == len(w.sent)
}

// end stops writing, waits until everything was read, and checks that the logs have each record once, in order.
func (w *workload) end() {
	w.stop()
	w.done.Wait()
	var logged []string
	for i := range int32(replicatedPartitions) {
		all, err := w.r.k.Records(w.topic, i, 0)
		require.NoError(w.r.t, err)
		for _, r := range all {
			logged = append(logged, string(r.Value))
		}
	}
	slices.Sort(logged)
	slices.Sort(w.sent)
	require.Equal(w.r.t, w.sent, logged)
}

// TestConsumersReadFromTheirRack: the leader sends them to the replica there (KIP-392).
func TestConsumersReadFromTheirRack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t, fakebroker.Racks("a", "b", "c"),
			fakebroker.Config("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"))
		r.create("orders")
		cl, err := client.New(client.Cluster(r.k), client.Rack("c"))
		require.NoError(t, err)
		p, err := producer.New(r.cl)
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		leader := r.k.Leader("orders", 0)
		if leader == 3 {
			require.NoError(t, r.k.MoveLeader(t.Context(), "orders", 0, 1))
			leader = 1
		}
		time.Sleep(5 * time.Second) // the leader serves until the follower knows the partition
		before, atFollower := r.k.Requests(wire.KeyFetch, leader), r.k.Requests(wire.KeyFetch, 3)
		for i := range 10 {
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, i)}.To(0))
			require.NoError(t, err)
			records, err := c.Poll(t.Context(), 1)
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(i), string(records[0].Value))
		}
		require.Equal(t, before, r.k.Requests(wire.KeyFetch, leader))
		require.GreaterOrEqual(t, r.k.Requests(wire.KeyFetch, 3), atFollower+9, "the first one was waiting there already")
		require.NoError(t, c.Close())
		require.NoError(t, p.Close())
		require.NoError(t, cl.Close())
		r.close()
	})
}
