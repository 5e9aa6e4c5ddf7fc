package interop

import (
	"context"
	"errors"
	"fmt"
	"strings"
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
)

// changing is a service on Apache Kafka whose program changes. Its group and its topics have the test's name.
type changing struct {
	*testing.T
	ctx   context.Context
	cl    *client.Client
	admin *admin.Admin
	name  string
}

func newChanging(t *testing.T) *changing {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	cl := newClient(t, kafkaAddr)
	return &changing{t, ctx, cl, admin.New(cl), strings.ReplaceAll(t.Name(), "/", "-")}
}

func (s *changing) topic(suffix string, partitions int) string {
	name := s.name + "-" + suffix
	createTopic(s.T, s.cl, admin.NewTopic{Name: name, Partitions: partitions, Replicas: 1})
	return name
}

func (s *changing) write(topic string, partition int32, n int) {
	p, err := producer.New(newClient(s.T, kafkaAddr))
	require.NoError(s, err)
	for i := range n {
		require.NoError(s, p.Submit(s.ctx, producer.Record{Topic: topic, Key: fmt.Append(nil, i)}.To(partition), nil))
	}
	require.NoError(s, p.Close())
}

func (s *changing) consumer(opts ...consumer.Option) *consumer.Consumer {
	first := []consumer.Option{consumer.Group(s.name), consumer.From(consumer.Earliest)}
	c, err := consumer.New(newClient(s.T, kafkaAddr), append(first, opts...)...)
	require.NoError(s, err)
	return c
}

// run calls Run until the consumer is closed.
func (s *changing) run(c *consumer.Consumer, handle consumer.Handler, opts ...consumer.RunOption) *consumer.Consumer {
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(s.ctx, handle, opts...) })
	s.Cleanup(running.Wait)
	return c
}

func (s *changing) await(what string, holds func() bool) {
	for !holds() {
		require.NoError(s, s.ctx.Err(), what)
		time.Sleep(20 * time.Millisecond)
	}
}

func (s *changing) awaitReading(c *consumer.Consumer, partitions int) {
	s.await("partitions", func() bool { return len(c.Partitions()) == partitions })
}

func (s *changing) offset(topic string, partition int32) admin.GroupOffset {
	found, err := s.admin.ListGroupOffsets(s.ctx, s.name, admin.TopicPartition{Topic: topic, Partition: partition})
	require.NoError(s, err)
	return found[0]
}

func counting(n *atomic.Int64) consumer.Handler {
	return func(context.Context, consumer.Record) error {
		n.Add(1)
		return nil
	}
}

func TestChangeCommitByHand(t *testing.T) {
	s := newChanging(t)
	orders, release := s.topic("orders", 1), make(chan struct{})
	s.write(orders, 0, 50)
	var done atomic.Int64
	c := s.consumer(consumer.Topics(orders), consumer.ManualCommit())
	s.run(c, func(ctx context.Context, r consumer.Record) error {
		if r.Offset == 3 {
			<-release
		}
		defer done.Add(1)
		return c.CommitRecords(ctx, r)
	})
	s.await("the other records", func() bool { return done.Load() == 49 })
	assert.EqualValues(t, 3, s.offset(orders, 0).Offset)
	close(release)
	require.NoError(t, c.Close())
	require.EqualValues(t, 50, s.offset(orders, 0).Offset)
}

func TestChangeSharedRetries(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			s := newChanging(t)
			retry := s.topic("retry", 1)
			var done atomic.Int64
			for _, topic := range []string{s.topic("orders", 1), s.topic("refunds", 1)} {
				s.write(topic, 0, 20)
				c := s.consumer(consumer.Topics(topic), consumer.GroupProtocol(protocol))
				s.run(c, func(ctx context.Context, r consumer.Record) error {
					assert.Equal(t, topic, r.Topic)
					if consumer.Attempt(ctx) == 1 {
						return errors.New("the first attempt fails")
					}
					return counting(&done)(ctx, r)
				}, consumer.RetryTopic(retry, time.Second))
			}
			s.await("the retries", func() bool { return done.Load() == 40 })
		})
	}
}

func TestChangeStaticTopics(t *testing.T) {
	for _, how := range []string{"drop", "add", "except"} {
		t.Run(how, func(t *testing.T) {
			s := newChanging(t)
			orders, extra := s.topic("orders", 2), s.topic("test", 2)
			one, both := consumer.Topics(orders), consumer.Topics(orders, extra)
			start := func(id string, opts ...consumer.Option) *consumer.Consumer {
				if how != "except" {
					opts = append(opts, consumer.Assignors("range"))
				}
				return s.run(s.consumer(append(opts, consumer.InstanceID(id))...), counting(new(atomic.Int64)))
			}
			before, after := []consumer.Option{both}, []consumer.Option{one}
			each, want := 2, 1
			switch how {
			case "add":
				before, after = after, before
				each, want = 1, 3
			case "except":
				before = []consumer.Option{consumer.Pattern(s.name + "-.*")}
				after = append(before, consumer.Except(".*-test"))
			}

			leader := start("a", before...)
			s.awaitReading(leader, 2*each)
			follower := start("b", before...)
			s.await("a rebalance", func() bool {
				return len(follower.Partitions())+len(leader.Partitions()) == 2*each && len(follower.Partitions()) > 0
			})
			require.NoError(t, follower.Close())
			follower = start("b", after...)
			s.await("the new assignment", func() bool {
				for _, p := range follower.Partitions() {
					require.True(t, how == "add" || p.Topic == orders, p.Topic)
				}
				return len(follower.Partitions()) >= want && len(follower.Partitions())+len(leader.Partitions()) == 4
			})
		})
	}
}

func TestChangeDuringAReplay(t *testing.T) {
	s := newChanging(t)
	orders := s.topic("orders", 1)
	s.write(orders, 0, 600)
	var calls atomic.Int64
	c := s.consumer(consumer.Topics(orders))
	s.run(c, func(ctx context.Context, _ consumer.Record) error {
		if calls.Add(1) > 700 {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}, consumer.Concurrency(1))
	s.await("the first pass", func() bool { return s.offset(orders, 0).Offset == 600 })
	require.NoError(t, c.SeekToBeginning())
	s.await("the commit of the replay", func() bool { return s.offset(orders, 0).Offset == 100 })
	c.Abandon()
}

func TestChangeKilledJob(t *testing.T) {
	s := newChanging(t)
	orders := s.topic("orders", 2)
	s.write(orders, 0, 50)
	s.write(orders, 1, 50)
	killed := s.consumer(consumer.Topics(orders), consumer.UntilEnd())
	_, err := killed.Poll(s.ctx, 1)
	require.NoError(t, err)
	killed.Abandon()

	var done atomic.Int64
	require.NoError(t, s.consumer(consumer.Topics(orders), consumer.UntilEnd()).Run(s.ctx, counting(&done)))
	require.EqualValues(t, 100, done.Load())
}

// Partition 0 is quiet, 1 has an offset of another client, and the start of 2 is pending.
func TestChangeToLatest(t *testing.T) {
	s := newChanging(t)
	orders := s.topic("orders", 3)
	for _, p := range []int32{0, 2, 1} {
		s.write(orders, p, 20)
	}
	time.Sleep(5 * time.Millisecond) // timestamps have milliseconds
	s.write(orders, 1, 1)
	req := map[admin.TopicPartition]admin.NewOffset{{Topic: orders, Partition: 1}: {Offset: 21}}
	_, err := s.admin.AlterGroupOffsets(s.ctx, s.name, req)
	require.NoError(t, err)
	tool := s.consumer(consumer.Assign(orders, 2), consumer.ManualCommit())
	pending := consumer.Offset{At: -1, Metadata: fmt.Sprint("start pending since ", time.Now().UnixMilli())}
	require.NoError(t, tool.CommitOffsets(s.ctx, map[consumer.TopicPartition]consumer.Offset{{Topic: orders, Partition: 2}: pending}))
	require.NoError(t, tool.Close())

	var done atomic.Int64
	c := s.consumer(consumer.Topics(orders), consumer.From(consumer.Latest), consumer.UntilEnd())
	require.NoError(t, c.Run(s.ctx, counting(&done)))
	require.EqualValues(t, 20, done.Load(), "only partition 0, which has no offset and no mark")
}

func TestChangeReplacedTopic(t *testing.T) {
	s := newChanging(t)
	orders := s.topic("orders", 1)
	c := s.consumer(consumer.Topics(orders), consumer.From(consumer.Latest), consumer.GroupProtocol("classic"),
		consumer.OnTopicReplaced(consumer.ReplacedStop))
	ended := make(chan error, 1)
	go func() { ended <- c.Run(s.ctx, counting(new(atomic.Int64))) }()
	s.awaitReading(c, 1)
	_, err := s.admin.DeleteTopics(s.ctx, orders)
	require.NoError(t, err)
	_, _ = s.admin.CreateTopics(s.ctx, admin.NewTopic{Name: orders, Partitions: 1, Replicas: 1}) // or the consumer has
	require.ErrorIs(t, <-ended, consumer.ErrTopicReplaced)
	_ = c.Close() // it may have an offset of the old topic

	s.write(orders, 0, 30)
	var done atomic.Int64
	c = s.consumer(consumer.Topics(orders), consumer.From(consumer.Latest), consumer.UntilEnd())
	require.NoError(t, c.Run(s.ctx, counting(&done)))
	require.EqualValues(t, 30, done.Load())
}

// The delay is longer than both MaxPollInterval and the lock.
func TestChangeDelayInAQueue(t *testing.T) {
	s := newChanging(t)
	jobs := s.topic("jobs", 1)
	for name, value := range map[string]string{"share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": "15000"} {
		_, err := s.admin.AlterConfigs(s.ctx, admin.ConfigChange{Resource: admin.GroupConfigs(s.name), Name: name, Value: value})
		require.NoError(t, err)
	}
	s.write(jobs, 0, 1)
	c, err := consumer.New(s.cl, consumer.ShareGroup(s.name), consumer.Topics(jobs), consumer.MaxPollInterval(2*time.Second))
	require.NoError(t, err)

	calls := make(chan time.Time, 10)
	s.run(c, func(ctx context.Context, _ consumer.Record) error {
		calls <- time.Now()
		if attempt := consumer.Attempt(ctx); attempt < 3 {
			return consumer.RetryAfter(errors.New("not yet"), time.Duration(attempt-1)*20*time.Second)
		}
		return nil
	}, consumer.DeadLettersPerMinute(10))
	s.await("three calls", func() bool { return len(calls) == 3 })
	<-calls
	second, third := <-calls, <-calls
	require.GreaterOrEqual(t, third.Sub(second), 20*time.Second)
}
