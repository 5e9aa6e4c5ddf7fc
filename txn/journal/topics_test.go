package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var noAutoCreation = fakebroker.Config("auto.create.topics.enable", "false")

// refund commits an order together with another record.
func (s *shop) refund(ctx context.Context, j *Journal, other producer.Record, opts ...DoOption) error {
	s.n++
	return j.Do(ctx, func(_ context.Context, tx *Tx) error {
		order := producer.Record{Topic: "orders", Key: []byte("k"), Value: fmt.Append(nil, s.n)}
		return errors.Join(tx.Submit(order), tx.Submit(other))
	}, opts...)
}

// longestBlock returns the longest time for which an open transaction has blocked the readers of "orders".
func (s *shop) longestBlock(during time.Duration) (longest time.Duration) {
	since, stable := time.Now(), int64(-1)
	for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		o, err := s.k.Offsets("orders", 0)
		require.NoError(s.t, err)
		if o.LastStable == o.LogEnd || o.LastStable != stable {
			since, stable = time.Now(), o.LastStable
		}
		longest = max(longest, time.Since(since))
	}
	return longest
}

func TestARowThatCannotBeSentBlocksNoReaderAndIsNamed(t *testing.T) {
	refund := producer.Record{Topic: "refunds"}
	create := func(s *shop, partitions int) {
		require.NoError(s.t, s.k.CreateTopic(s.t.Context(), fakebroker.TopicSpec{Name: "refunds", Partitions: partitions}))
	}
	remove := func(s *shop) {
		_, err := admin.New(s.cl).DeleteTopics(s.t.Context(), "refunds")
		require.NoError(s.t, err)
	}
	for name, c := range map[string]struct {
		record producer.Record
		before func(*shop, *Journal)
		cure   func(*shop)
		block  time.Duration
	}{
		"a missing topic": {refund, func(*shop, *Journal) {}, func(s *shop) { create(s, 1) }, 100 * time.Millisecond},
		"a deleted topic": {refund, func(s *shop, j *Journal) {
			create(s, 1)
			require.NoError(s.t, s.refund(s.t.Context(), j, refund))
			remove(s)
		}, func(s *shop) { create(s, 1) }, 5 * time.Second}, // once: the producer still knows the topic
		"a missing partition": {refund.To(1), func(s *shop, _ *Journal) { create(s, 1) }, func(s *shop) {
			remove(s)
			create(s, 2)
		}, time.Second},
		"a record that is too large": {producer.Record{Topic: "refunds", Value: make([]byte, 5000)}, func(s *shop, _ *Journal) {
			spec := fakebroker.TopicSpec{Name: "refunds", Partitions: 1, Configs: map[string]string{"max.message.bytes": "4000"}}
			require.NoError(s.t, s.k.CreateTopic(s.t.Context(), spec))
		}, func(s *shop) { remove(s); create(s, 1) }, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t, noAutoCreation)
				var log wiretest.Log
				cl, err := client.New(client.Cluster(s.k), client.Jitter(1), client.Logger(log.Logger(slog.LevelWarn)))
				require.NoError(t, err)
				defer cl.Close()
				j, err := Open(t.Context(), cl, s.database(), "orders")
				require.NoError(t, err)
				defer j.Close()
				c.before(s, j)

				s.k.Inject(fault.Produce().Delay(time.Second).Times(1)) // so that the next rows meet in one transaction
				for range 20 {
					require.NoError(t, s.order(t.Context(), j, NoWait()))
				}
				require.NoError(t, s.refund(t.Context(), j, c.record, NoWait()))
				require.NoError(t, s.order(t.Context(), j, NoWait()))
				time.Sleep(1100 * time.Millisecond)

				block := s.longestBlock(28 * time.Second)
				require.NotEmpty(t, log.Lines("are held", "refunds"), log.String())
				block = max(block, s.longestBlock(time.Minute))
				t.Logf("readers wait for at most %s", block)
				require.LessOrEqual(t, block, c.block)
				s.requireInOrder(1, s.n-2)
				h, err := j.Health(t.Context())
				require.NoError(t, err)
				require.ErrorContains(t, h.Trouble, `topic "refunds"`)
				require.Equal(t, []Held{{h.Held[0].Reason, 2}, {sending.Behind, 1}}, h.Held)
				brief, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				require.NoError(t, j.Do(brief, func(_ context.Context, tx *Tx) error {
					return tx.Submit(producer.Record{Topic: "input", Key: []byte("k")})
				}), "another key")

				c.cure(s)
				require.NoError(t, s.order(t.Context(), j))
				s.requireInOrder(1, s.n)
			})
		})
	}
}

func TestATopicWithoutALeaderBlocksNoReaderOfOtherTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, fakebroker.Brokers(4))
		away := s.k.Leader("orders", 0)%4 + 1
		spec := fakebroker.TopicSpec{Name: "refunds", Partitions: 1, Replicas: 1}
		require.NoError(t, s.k.CreateTopic(t.Context(), spec))
		require.NoError(t, s.k.Reassign(t.Context(), "refunds", 0, away))
		require.NoError(t, s.k.Stop(t.Context(), away))
		j := s.open()
		defer j.Close()

		require.NoError(t, s.refund(t.Context(), j, producer.Record{Topic: "refunds"}, NoWait()))
		require.Zero(t, s.longestBlock(20*time.Second))
		require.NoError(t, s.k.Restart(t.Context(), away))
		require.NoError(t, s.order(t.Context(), j))
		time.Sleep(time.Second)
		s.requireInOrder(1, s.n)
	})
}

func TestATopicThatIsCreatedOnFirstUseNeedsNoSecondAttempt(t *testing.T) {
	for _, slow := range []time.Duration{0, 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t)
			j := s.open()
			defer j.Close()
			require.NoError(t, s.order(t.Context(), j))
			sessions := s.k.Requests(wire.KeyInitProducerId)
			if slow > 0 {
				defer s.k.Inject(fault.Metadata().Delay(slow)).Remove()
			}
			require.NoError(t, s.refund(t.Context(), j, producer.Record{Topic: "refunds"}))
			require.Equal(t, sessions, s.k.Requests(wire.KeyInitProducerId))
		})
	}
}
