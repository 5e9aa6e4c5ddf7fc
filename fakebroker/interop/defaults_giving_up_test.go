package interop

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// These tests show on Apache Kafka that a consumer which sets nothing gives no good record up. Short backoffs stand in
// for a long outage: it lasts until the records have had far more than their attempts.

var errStoreDown = errors.New("the store is down")

var quickRetries = []consumer.RunOption{consumer.RetryBackoff(time.Millisecond), consumer.RetryBackoffMax(time.Millisecond)}

// tenAMinute lets Run start in a share group without a dead-letter topic.
var tenAMinute = consumer.DeadLettersPerMinute(10)

// jobStore is a handler's database. It knows records by their keys.
type jobStore struct {
	up       atomic.Bool
	attempts atomic.Int64 // the most that a record has had
	stored   sync.Map
	n        atomic.Int64
}

func (j *jobStore) insert(ctx context.Context, r consumer.Record) error {
	if !j.up.Load() {
		if n := int64(consumer.Attempt(ctx)); n > j.attempts.Load() {
			j.attempts.Store(n)
		}
		return errStoreDown
	}
	if _, known := j.stored.LoadOrStore(fmt.Sprint(r.Partition, "/", string(r.Key)), true); !known {
		j.n.Add(1)
	}
	return nil
}

// shareMember returns a member of the test's share group, with a client of its own.
func (s *changing) shareMember(topic string) (*consumer.Consumer, *client.Client) {
	cl := newClient(s.T, kafkaAddr)
	c, err := consumer.New(cl, consumer.ShareGroup(s.name), consumer.Topics(topic))
	require.NoError(s, err)
	return c, cl
}

// drainQueue requires that new members of the share group get n different jobs.
func (s *changing) drainQueue(topic string, members int, n int64) {
	var store jobStore
	store.up.Store(true)
	for range members {
		c, _ := s.shareMember(topic)
		s.run(c, store.insert, tenAMinute)
		defer c.Close()
	}
	s.await("all jobs", func() bool { return store.n.Load() == n })
}

func (s *changing) recordsOf(topic string) (list []consumer.Record) {
	c, err := consumer.New(s.cl, consumer.Topics(topic), consumer.UntilEnd())
	require.NoError(s, err)
	defer c.Close()
	for r, err := range c.Records(s.ctx) {
		require.NoError(s, err)
		list = append(list, r)
	}
	return list
}

func TestDefaultsKeepAnOutageOutOfTheDeadLetterTopic(t *testing.T) {
	s := newChanging(t)
	orders, dead := s.topic("orders", 1), s.topic("dead", 1)
	s.write(orders, 0, 700)
	var store jobStore
	c, began := s.consumer(consumer.Topics(orders)), time.Now()
	s.run(c, store.insert, append([]consumer.RunOption{consumer.DeadLetter(dead)}, quickRetries...)...)
	defer c.Close()
	s.await("further attempts", func() bool { return store.attempts.Load() >= 14 })
	store.up.Store(true)
	minutes := int(time.Since(began)/time.Minute) + 1

	s.await("all records", func() bool { return int(store.n.Load())+len(s.recordsOf(dead)) == 700 })
	require.NotEmpty(t, s.recordsOf(dead))
	require.LessOrEqual(t, len(s.recordsOf(dead)), 10*minutes)
}

func TestDefaultsStartAShareGroupAtTheBeginning(t *testing.T) {
	for _, members := range []int{1, 6} {
		t.Run(strconv.Itoa(members), func(t *testing.T) {
			s := newChanging(t)
			jobs := s.topic("jobs", 2)
			s.write(jobs, 0, 350)
			s.write(jobs, 1, 350)
			s.drainQueue(jobs, members, 700)
		})
	}
}

func TestAStopWritesBackTheJobsThatItWouldDrop(t *testing.T) {
	s := newChanging(t)
	jobs := s.topic("jobs", 1)
	_, err := s.admin.AlterConfigs(s.ctx,
		admin.ConfigChange{Resource: admin.GroupConfigs(s.name), Name: "share.delivery.count.limit", Value: "2"})
	require.NoError(t, err)
	s.write(jobs, 0, 10)
	for range 3 {
		var calls atomic.Int64
		c, cl := s.shareMember(jobs)
		s.run(c, func(context.Context, consumer.Record) error {
			calls.Add(1)
			return consumer.Unavailable(errStoreDown)
		}, tenAMinute)
		s.await("some calls", func() bool { return calls.Load() >= 5 })
		require.NoError(t, c.Close())
		require.Zero(t, cl.Metrics().DeadLetters)
	}

	s.drainQueue(jobs, 1, 10)
	copies := s.recordsOf(jobs)[10:]
	require.NotEmpty(t, copies)
	for _, r := range copies {
		require.Equal(t, string(r.Key), string(r.Headers.Get("__share.first.offset")))
	}
}

func TestAShareGroupWritesDeadLetters(t *testing.T) {
	s := newChanging(t)
	jobs, dead := s.topic("jobs", 1), s.topic("dead", 1)
	s.write(jobs, 0, 3000) // more than a partition delivers beyond a bad job
	var store jobStore
	store.up.Store(true)
	c, cl := s.shareMember(jobs)
	s.run(c, func(ctx context.Context, r consumer.Record) error {
		if r.Offset%1000 == 7 {
			return errStoreDown
		}
		return store.insert(ctx, r)
	}, consumer.DeadLetter(dead))
	s.await("all jobs", func() bool { return store.n.Load() == 2997 && cl.Metrics().DeadLetters == 3 })
	require.NoError(t, c.Close())
	letters := s.recordsOf(dead)
	require.Len(t, letters, 3)
	require.Equal(t, s.name, string(letters[0].Headers.Get(consumer.HeaderDeadGroup)))
}

func TestAJobThatCrashesItsWorkersLosesNoJob(t *testing.T) {
	s := newChanging(t)
	jobs, dead := s.topic("jobs", 1), s.topic("dead", 1)
	s.write(jobs, 0, 200)
	var done sync.Map
	for crashes := 0; crashes < 4; crashes++ {
		c, cl := s.shareMember(jobs)
		err := c.Run(s.ctx, func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 77 {
				c.Abandon()
			}
			time.Sleep(100 * time.Millisecond)
			if ctx.Err() == nil {
				done.Store(string(r.Key), true)
			}
			return ctx.Err()
		}, consumer.DeadLetter(dead))
		require.ErrorIs(t, err, consumer.ErrClosed)
		require.NoError(t, cl.Close())
	}

	c, _ := s.shareMember(jobs)
	defer c.Close()
	s.run(c, func(_ context.Context, r consumer.Record) error {
		assert.NotEqualValues(t, 77, r.Offset, "it gets a call in its last delivery")
		done.Store(string(r.Key), true)
		return nil
	}, consumer.DeadLetter(dead))
	s.await("each job is done or a dead letter", func() bool {
		for _, r := range s.recordsOf(dead) {
			done.Store(string(r.Key), true)
		}
		n := 0
		for range done.Range {
			n++
		}
		return n == 200
	})
	t.Logf("%d dead letters", len(s.recordsOf(dead)))
}

func TestRunInAShareGroupNeedsADeadLetterTopic(t *testing.T) {
	s := newChanging(t)
	jobs := s.topic("jobs", 1)
	s.write(jobs, 0, 10)
	var store jobStore
	store.up.Store(true)
	c, _ := s.shareMember(jobs)
	defer c.Close()
	require.ErrorContains(t, c.Run(s.ctx, store.insert), "pass consumer.DeadLetter, or set the group's")

	const key = "errors.deadletterqueue.topic.name"
	_, err := s.admin.AlterConfigs(s.ctx, admin.ConfigChange{Resource: admin.GroupConfigs(s.name), Name: key, Value: "dlq." + jobs})
	require.NoError(t, err)
	s.await("the config", func() bool {
		rows, err := s.admin.DescribeConfigs(s.ctx, admin.GroupConfigs(s.name))
		require.NoError(t, err)
		name, _ := rows[0].Get(key)
		return name != ""
	})
	s.run(c, store.insert)
	s.await("all jobs", func() bool { return store.n.Load() == 10 })
}

// transact writes jobs in one transaction, which it commits or aborts.
func (s *changing) transact(topic string, n int, commit bool) {
	session, err := txn.New(s.ctx, s.cl, s.name)
	require.NoError(s, err)
	defer session.Close()
	tx, err := session.Begin(s.ctx)
	require.NoError(s, err)
	for i := range n {
		_, err := tx.Send(s.ctx, producer.Record{Topic: topic, Key: fmt.Append(nil, commit, i)})
		require.NoError(s, err)
	}
	if commit {
		require.NoError(s, tx.Commit(s.ctx))
	} else {
		require.NoError(s, tx.Abort(s.ctx))
	}
}

func TestDefaultsSkipAbortedJobsAndReadALaterTopic(t *testing.T) {
	s := newChanging(t)
	jobs, later := s.topic("jobs", 1), s.topic("later", 1)
	s.transact(jobs, 10, false)
	s.transact(jobs, 1, true)
	s.write(later, 0, 300)
	var aborted, committed, ofLater atomic.Int64
	handle := func(_ context.Context, r consumer.Record) error {
		switch {
		case r.Topic == later:
			ofLater.Add(1)
		case r.Offset < 10:
			aborted.Add(1)
		default:
			committed.Add(1)
		}
		return nil
	}
	first, _ := s.shareMember(jobs)
	s.run(first, handle, tenAMinute)
	defer first.Close()
	s.await("the committed job", func() bool { return committed.Load() == 1 })

	next, err := consumer.New(s.cl, consumer.ShareGroup(s.name), consumer.Topics(jobs, later))
	require.NoError(t, err)
	s.run(next, handle, tenAMinute)
	defer next.Close()
	s.await("the jobs of the later topic", func() bool { return ofLater.Load() == 300 })
	require.Zero(t, aborted.Load())
}

func TestAStopSavesTransactionalJobsInTheirLastDelivery(t *testing.T) {
	for name, toDeadLetter := range map[string]bool{"written back": false, "dead letters": true} {
		t.Run(name, func(t *testing.T) {
			s := newChanging(t)
			jobs, dead := s.topic("jobs", 1), s.topic("dead", 1)
			_, err := s.admin.AlterConfigs(s.ctx,
				admin.ConfigChange{Resource: admin.GroupConfigs(s.name), Name: "share.delivery.count.limit", Value: "2"})
			require.NoError(t, err)
			s.transact(jobs, 1, true)
			option := tenAMinute
			if toDeadLetter {
				option = consumer.DeadLetter(dead)
			}
			for range 2 {
				var called atomic.Bool
				c, cl := s.shareMember(jobs)
				s.run(c, func(context.Context, consumer.Record) error {
					called.Store(true)
					return consumer.Unavailable(errStoreDown)
				}, option)
				s.await("a call or a dead letter", func() bool { return called.Load() || cl.Metrics().DeadLetters > 0 })
				require.NoError(t, c.Close())
			}

			if toDeadLetter {
				require.Len(t, s.recordsOf(dead), 1)
				require.Len(t, s.recordsOf(jobs), 1)
				return
			}
			s.drainQueue(jobs, 1, 1)
		})
	}
}
