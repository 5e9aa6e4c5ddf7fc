package harness_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestQueuesSurviveFailover: three workers share a queue while the brokers that lend its records, remember what is done, and coordinate
// the group end or are cut off. Every record is done, and only few are done again: those that a worker had when its broker ended.
func TestQueuesSurviveFailover(t *testing.T) {
	wiretest.LongTest(t)
	for _, trace := range []struct {
		name string
		note func(r *replicated)
	}{
		{"one is killed", func(r *replicated) {
			require.NoError(r.t, r.k.Kill(r.t.Context(), 1))
			time.Sleep(12 * time.Second) // broker.session.timeout.ms
			require.NoError(r.t, r.k.Restart(r.t.Context(), 1))
			time.Sleep(3 * time.Second)
		}},
		{"one is cut off, and takes itself for the leader", func(r *replicated) {
			cut := r.k.Net().Split(2) // clients reach it
			time.Sleep(15 * time.Second)
			cut.Heal()
			time.Sleep(3 * time.Second)
		}},
	} {
		t.Run(trace.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicated(t, fakebroker.Config("share.coordinator.state.topic.replication.factor", "3"),
					fakebroker.Config("share.coordinator.state.topic.min.isr", "2"), fakebroker.Config("share.coordinator.state.topic.num.partitions", "3"))
				r.create("jobs")
				_, err := admin.New(r.cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.Resource{Type: admin.GroupResource, Name: "workers"},
					Name: "share.auto.offset.reset", Value: "earliest"})
				require.NoError(t, err)
				r.every = wiretest.Effort(t, 3*r.every, r.every)
				w := r.work("jobs")
				q := r.share("jobs", "workers")
				time.Sleep(time.Second)
				trace.note(r)
				w.end()
				q.end(len(w.sent))
				t.Log("fetches:", r.k.Requests(wire.KeyShareFetch))
				require.Less(t, r.k.Requests(wire.KeyShareFetch), int64(5000), "a broker that refuses is not asked again at once")
				r.same("jobs")
				r.close()
			})
		})
	}
}

// A crew are workers that share a queue.
type crew struct {
	r    *replicated
	stop context.CancelFunc
	all  sync.WaitGroup

	mu   sync.Mutex
	done map[string]int
}

func (r *replicated) share(topic, group string) *crew {
	q := &crew{r: r, done: make(map[string]int)}
	ctx, cancel := context.WithCancel(context.Background())
	q.stop = cancel
	for range 3 {
		c, err := consumer.New(r.cl, consumer.ShareGroup(group), consumer.Topics(topic))
		require.NoError(r.t, err)
		q.all.Go(func() { // until end
			assert.ErrorIs(r.t, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				q.mu.Lock()
				defer q.mu.Unlock()
				q.done[string(r.Value)]++
				return nil
			}, consumer.DeadLettersPerMinute(10)), context.Canceled)
			assert.NoError(r.t, c.Close())
		})
	}
	return q
}

// end waits until every record is done.
func (q *crew) end(count int) {
	done := func() (records, again int) {
		q.mu.Lock()
		defer q.mu.Unlock()
		for _, times := range q.done {
			again += times - 1
		}
		return len(q.done), again
	}
	for began := time.Now(); time.Since(began) < 2*time.Minute; time.Sleep(100 * time.Millisecond) {
		if n, _ := done(); n == count {
			break
		}
	}
	time.Sleep(time.Minute) // longer than locks: nothing comes again
	q.stop()
	q.all.Wait()
	n, again := done()
	require.Equal(q.r.t, count, n)
	q.r.t.Log("records:", n, "again:", again)
	require.Less(q.r.t, again, n/10)
}

// TestEveryCrashOfAQueue: a worker that accepts a record after it has written the result loses none, wherever it or the broker ends.
func TestEveryCrashOfAQueue(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("out", 1), fakebroker.GroupConfig("q", "share.auto.offset.reset", "earliest"),
		fakebroker.Config("share.coordinator.state.topic.num.partitions", "1"), fakebroker.Config("offsets.topic.num.partitions", "1"))
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	write(cl, "in", "a", "b", "c", "d", "e")
	require.NoError(t, cl.Close())
	harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
		cl, err := client.New(client.Cluster(k))
		if err != nil {
			return err
		}
		defer cl.Close()
		p, _ := producer.New(cl)
		c, _ := consumer.New(cl, consumer.ShareGroup("q"), consumer.Topics("in"))
		return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
			_, err := p.Send(ctx, r.Forward("out"))
			return err
		}, consumer.Concurrency(2), consumer.DeadLettersPerMinute(10))
	}, "in", "out", harness.ShareGroup("q"), harness.Points(6**pointsPerColumn))
}

// TestDeadLettersOfAQueueOutlastAnOutage: the dead letter topic lacks a replica for a while, and the last member leaves meanwhile.
func TestDeadLettersOfAQueueOutlastAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("in", 3),
			fakebroker.TopicWith(fakebroker.TopicSpec{Name: "dlq.q", Partitions: 1, Replicas: 3,
				Configs: map[string]string{"errors.deadletterqueue.group.enable": "true", "min.insync.replicas": "3"}}),
			fakebroker.Config("share.coordinator.state.topic.num.partitions", "1"), fakebroker.Config("offsets.topic.num.partitions", "1"),
			fakebroker.GroupConfig("q", "share.auto.offset.reset", "earliest"), fakebroker.GroupConfig("q", "errors.deadletterqueue.topic.name", "dlq.q"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, _ := producer.New(cl)
		for i := range int32(3) {
			_, err := p.Send(ctx, producer.Record{Topic: "in"}.To(i))
			require.NoError(t, err)
		}
		_, err = admin.New(cl).AlterShareGroupOffsets(ctx, "q", map[admin.TopicPartition]int64{{Topic: "in"}: 0}) // makes the internal topics
		require.NoError(t, errors.Join(err, k.Kill(ctx, 3)))
		time.Sleep(20 * time.Second) // an election, and broker.session.timeout.ms
		c, _ := consumer.New(cl, consumer.ShareGroup("q"), consumer.Topics("in"))
		n := 0
		for d, err := range c.Deliveries(ctx) {
			require.NoError(t, err)
			d.Reject()
			if n++; n == 3 {
				break
			}
		}
		require.NoError(t, c.Close())
		time.Sleep(5 * time.Second)
		g, err := k.ShareGroup(ctx, "q")
		require.NoError(t, err)
		for _, p := range g.Partitions {
			require.Equal(t, []fakebroker.ShareRecord{{State: "archiving", Count: 1}}, p.Records)
		}
		require.NoError(t, errors.Join(k.Restart(ctx, 3), k.AwaitAccepted(ctx, "q", "in")))
		letters, err := k.DeadLetters(ctx, "q")
		require.NoError(t, err)
		require.Len(t, letters, 3)
	})
}
