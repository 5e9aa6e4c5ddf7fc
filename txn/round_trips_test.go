package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// This file counts the round trips of the SDK's calls, since only this package may use all of them. Package admin
// counts its own. A new connection takes two round trips: TCP and ApiVersions.

const roundTrip = 200 * time.Millisecond

// distant is a cluster of three brokers that are a round trip away. Each of its 100 topics has a record.
type distant struct {
	t          *testing.T
	k          *fakebroker.Cluster
	topics     []string
	partitions []client.TopicPartition
	records    []producer.Record // one for each topic
}

func atADistance(t *testing.T, level int16, f func(ctx context.Context, d *distant)) {
	synctest.Test(t, func(t *testing.T) {
		d := &distant{t: t}
		opts := []fakebroker.Option{fakebroker.Brokers(3)}
		for i := range 100 {
			name := fmt.Sprint("topic-", i)
			opts = append(opts, fakebroker.Topic(name, 1))
			d.topics = append(d.topics, name)
			d.partitions = append(d.partitions, client.TopicPartition{Topic: name})
			d.records = append(d.records, text(name, "x"))
		}
		var near *client.Client
		d.k, near = cluster(t, level, opts...)
		s := open(t, near, "first") // its transaction also makes the coordinators' topics
		require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
			return errors.Join(d.submitAll(ctx, tx), tx.SendOffsets(ctx, "first", groupmember.Generation{}, at(0)))
		}))
		require.NoError(t, near.Close())
		time.Sleep(time.Second)
		d.k.Net().Delay(roundTrip/2, fakebroker.Clients)
		f(t.Context(), d)
	})
}

func (d *distant) submitAll(ctx context.Context, tx *txn.Tx) error {
	return only(tx.SendAll(ctx, slices.Values(d.records)))
}

// takes checks that a call needs no more round trips than most.
func (d *distant) takes(most int, name string, call func() error) {
	d.t.Helper()
	began := time.Now()
	require.NoError(d.t, call(), name)
	took := time.Since(began)
	assert.LessOrEqual(d.t, int(took/roundTrip), most, "round trips of %s, which took %v", name, took)
}

func only[T any](_ T, err error) error { return err }

func (d *distant) member(cl *client.Client, more ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(cl, append(more, consumer.Group("g"), consumer.Topics(d.topics...),
		consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))...)
	require.NoError(d.t, err)
	return c
}

func TestRoundTripsOfAClientAndAProducer(t *testing.T) {
	atADistance(t, 2, func(ctx context.Context, d *distant) {
		cl := connect(d.t, d.k)
		d.takes(3, "the first AwaitTopics", func() error { return only(cl.AwaitTopics(ctx, d.topics...)) })
		d.takes(1, "Request", func() error {
			return only(cl.Request(ctx, client.AnyBroker(), message.NewListGroupsRequest()))
		})
		d.takes(1, "Coordinators", func() error {
			_, _, err := cl.Coordinators(ctx, client.GroupCoordinator, d.topics...)
			return err
		})
		p, err := producer.New(cl)
		require.NoError(d.t, err)
		d.takes(0, "Warm", func() error { return p.Warm(ctx, d.topics...) })
		d.takes(0, "Partitions", func() error { return only(p.Partitions(ctx, d.topics[0])) })
		d.takes(4, "the first SendAll", func() error { return only(p.SendAll(ctx, slices.Values(d.records))) })
		d.takes(1, "SendAll", func() error { return only(p.SendAll(ctx, slices.Values(d.records))) })
		d.takes(1, "Send", func() error { return only(p.Send(ctx, d.records[0])) })
		d.takes(0, "Submit", func() error { return p.Submit(ctx, d.records[0], nil) })
		d.takes(1, "Flush", func() error { return p.Flush(ctx) })
		d.takes(0, "Producer.Close", p.Close)
		d.takes(0, "Client.Close", cl.Close)
	})
}

func TestRoundTripsOfAConsumer(t *testing.T) {
	const chance = 2 // the order of goroutines can add a round trip to the start
	for protocol, first := range map[string]int{"consumer": 10 + chance, "classic": 13 + chance} {
		atADistance(t, 2, func(ctx context.Context, d *distant) {
			c := d.member(connect(d.t, d.k), consumer.GroupProtocol(protocol), consumer.ManualCommit())
			d.takes(first, "the first records, "+protocol, func() (err error) {
				for n := 0; n < len(d.topics) && err == nil; n++ {
					_, err = c.Poll(ctx, 1)
				}
				return err
			})
			times := map[client.TopicPartition]time.Time{}
			for _, tp := range d.partitions {
				times[tp] = time.Now()
			}
			d.takes(1, "Commit", func() error { return c.Commit(ctx) })
			d.takes(1, "Committed", func() error { return only(c.Committed(ctx, d.partitions...)) })
			d.takes(3, "the first EndOffsets", func() error { return only(c.EndOffsets(ctx, d.partitions...)) })
			d.takes(1, "BeginningOffsets", func() error { return only(c.BeginningOffsets(ctx, d.partitions...)) })
			d.takes(1, "HighWatermarks", func() error { return only(c.HighWatermarks(ctx, d.partitions...)) })
			d.takes(1, "OffsetsForTimes", func() error { return only(c.OffsetsForTimes(ctx, times)) })
			d.takes(1, "Lag", func() error { return only(c.Lag(ctx)) })
			d.takes(1, "Close", c.Close)
		})
	}
}

func TestRoundTripsOfAMember(t *testing.T) {
	atADistance(t, 2, func(ctx context.Context, d *distant) {
		var m *groupmember.Member
		d.takes(6, "Join", func() (err error) {
			m, err = groupmember.Join(ctx, connect(d.t, d.k), groupmember.Group("g"), groupmember.Topics(d.topics...))
			return err
		})
		offsets := map[client.TopicPartition]groupmember.Offset{}
		for _, tp := range d.partitions {
			offsets[tp] = groupmember.Offset{At: 1}
		}
		d.takes(1, "Commit", func() error { return m.Commit(ctx, offsets) })
		d.takes(1, "Committed", func() error { return only(m.Committed(ctx, d.partitions...)) })
		d.takes(1, "Close", m.Close)
	})
}

func TestRoundTripsOfASession(t *testing.T) {
	forLevels := wiretest.Effort(t, bothKinds, everyLevel)
	forLevels(t, func(t *testing.T, level int16) {
		atADistance(t, level, func(ctx context.Context, d *distant) {
			adding := 0 // before version 2 the client adds partitions and groups itself
			if level < 2 {
				adding = 1
			}
			var s *txn.Session
			d.takes(6, "New", func() error {
				s = open(d.t, connect(d.t, d.k), "tx")
				return nil
			})
			require.NoError(d.t, only(s.Client().AwaitTopics(ctx, d.topics...)))
			d.takes(4+2*adding, "the first Do", func() error { return s.Do(ctx, d.submitAll) })
			d.takes(2+2*adding, "Do", func() error { return s.Do(ctx, d.submitAll) })
			d.takes(0, "an empty Do", func() error { return s.Do(ctx, func(context.Context, *txn.Tx) error { return nil }) })
			tx, err := s.Begin(ctx)
			require.NoError(d.t, err)
			d.takes(1+adding, "Send", func() error { return only(tx.Send(ctx, d.records[0])) })
			d.takes(1, "Abort", func() error { return tx.Abort(ctx) })
			d.takes(0, "Close", s.Close)
		})
	})
}

// A pipe adds no round trip to the start of its consumer. Its first commit finds the group's coordinator ready.
func TestRoundTripsOfAPipe(t *testing.T) {
	atADistance(t, 2, func(ctx context.Context, d *distant) {
		s, c := open(d.t, connect(d.t, d.k), "tx"), d.member(connect(d.t, d.k))
		require.NoError(d.t, s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
			return tx.Submit(ctx, text("audit", "connects"), nil)
		}))
		ctx, cancel := context.WithCancel(ctx)
		handled, committed := make(chan error, len(d.topics)), make(chan error, len(d.topics))
		ended := make(chan error, 1)
		go func() { // ends with ctx
			ended <- s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
				handled <- nil
				return tx.Submit(ctx, r.Forward("audit"), nil)
			}, txn.CommitRecords(len(d.topics)), txn.OnCommit(func(int) { committed <- nil }))
		}()
		d.takes(10, "the first record", func() error { return <-handled })
		d.takes(3, "the first commit", func() error { return <-committed }) // records, offsets and EndTxn
		cancel()
		require.ErrorIs(d.t, <-ended, context.Canceled)
	})
}
