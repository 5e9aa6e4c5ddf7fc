package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A consumer loses its partitions and joins again in the background. Neither "no member" nor the new membership may vouch for the
// records of the old one: they are read again.
func TestOffsetsOfRecordsFromALostPartitionAreRefused(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		synctest.Test(t, func(t *testing.T) {
			k, cl := cluster(t, 2)
			s := open(t, cl, "worker")
			require.NoError(t, s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error { submit(t, tx, "in", "a"); return nil }))
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.ManualCommit(),
				func(cfg *consumer.Config) { cfg.Group.Protocol = protocol })
			require.NoError(t, err)
			defer c.Close()
			done := func(ctx context.Context, tx *txn.Tx) error { return tx.SendOffsets(ctx, "g", c.Generation(), at(1)) }

			_, err = c.Poll(t.Context(), 1)
			require.NoError(t, err)
			require.NoError(t, k.ExpireSession(t.Context(), "g", c.Generation().MemberID))
			time.Sleep(20 * time.Second)
			require.ErrorIs(t, s.Do(t.Context(), done), consumer.ErrLost, protocol)

			again, err := c.Poll(t.Context(), 1)
			require.NoError(t, err)
			require.Zero(t, again[0].Offset)
			require.NoError(t, s.Do(t.Context(), done))
		})
	}
}

// A zombie member reads up to the very offset that its successor has committed. Its offsets are unchanged then, but
// must still be sent: without them the coordinator would not check the generation.
func TestAZombieThatCatchesUpWithTheCommittedOffsetIsRefused(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		synctest.Test(t, func(t *testing.T) {
			k, cl := cluster(t, 2)
			s := open(t, cl, "worker")
			require.NoError(t, s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error { submit(t, tx, "orders", "a", "b", "c"); return nil }))
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest),
				func(cfg *consumer.Config) { cfg.Group.Protocol = protocol })
			require.NoError(t, err)
			defer c.Close()
			stop, err := s.Consume(c)
			require.NoError(t, err)
			defer stop()
			result := func(_ context.Context, tx *txn.Tx) error { submit(t, tx, "audit", "done"); return nil }

			_, err = c.Poll(t.Context(), 1)
			require.NoError(t, err)
			k.Inject(fault.On(wire.KeyHeartbeat, wire.KeyConsumerGroupHeartbeat).Delay(5 * time.Second))
			require.NoError(t, k.ExpireSession(t.Context(), "g", c.Generation().MemberID))
			require.NoError(t, open(t, cl, "successor").Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
				return tx.SendOffsets(ctx, "g", groupmember.Generation{}, at(2))
			}))
			require.ErrorIs(t, s.Do(t.Context(), result), errcode.UnknownMemberId, protocol)

			for next := int64(0); next < 2; next++ {
				again, err := c.Poll(t.Context(), 1)
				require.NoError(t, err)
				require.Equal(t, next, again[0].Offset)
			}
			require.ErrorIs(t, s.Do(t.Context(), result), errcode.UnknownMemberId, protocol)
		})
	}
}

// With KIP-848 a member that was fenced comes back under the same id, and the coordinator may take its old epoch. But the consumer has gone
// back to the committed offsets by then.
func TestAGenerationFromBeforeALossIsRefused(t *testing.T) {
	for _, underWay := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			k, _ := cluster(t, 2)
			cl := connect(t, k, client.RequestTimeout(time.Minute))
			s := open(t, connect(t, k, client.RequestTimeout(time.Minute)), "worker")
			require.NoError(t, s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error { submit(t, tx, "orders", "a"); return nil }))
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.ManualCommit(),
				func(cfg *consumer.Config) { cfg.Group.Protocol = "consumer" })
			require.NoError(t, err)
			defer c.Close()
			_, err = c.Poll(t.Context(), 1)
			require.NoError(t, err)
			g := c.Generation()
			done := func(ctx context.Context, tx *txn.Tx) error { return tx.SendOffsets(ctx, "g", g, at(1)) }

			k.Inject(fault.On(wire.KeyConsumerGroupHeartbeat).Error(errcode.FencedMemberEpoch).Times(1))
			if underWay {
				k.Inject(fault.On(wire.KeyTxnOffsetCommit).Delay(8 * time.Second).Times(1))
			} else {
				time.Sleep(8 * time.Second)
			}
			assert.ErrorIs(t, s.Do(t.Context(), done), consumer.ErrLost, "under way: %t", underWay)

			again, err := c.Poll(t.Context(), 1)
			require.NoError(t, err)
			require.Zero(t, again[0].Offset)
			g = c.Generation()
			require.NoError(t, s.Do(t.Context(), done))
		})
	}
}

// A consumer commits the offset of a new partition again, so that it does not expire.
func TestARetriedCommitOfTheConsumerDoesNotUndoSendOffsets(t *testing.T) {
	for name, opts := range map[string][]consumer.Option{
		"classic":  {consumer.Topics("in"), consumer.GroupProtocol("classic")},
		"consumer": {consumer.Topics("in"), consumer.GroupProtocol("consumer")},
		"assigned": {consumer.Assign("in", 0)},
		"zero":     {consumer.Assign("in", 0)},
	} {
		inPlant(t, 2, 1, func(t *testing.T, p *plant) {
			ctx := t.Context()
			p.write(5)
			s, err := txn.New(ctx, p.cl, "w")
			require.NoError(t, err)
			defer s.Close()
			commit := func(g groupmember.Generation, offset int64) error {
				offsets := map[groupmember.TopicPartition]groupmember.Offset{{Topic: "in"}: {At: offset}}
				return s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error { return tx.SendOffsets(ctx, "g", g, offsets) })
			}
			require.NoError(t, commit(groupmember.Generation{}, 1))

			p.k.Inject(fault.On(wire.KeyOffsetCommit).Error(errcode.CoordinatorLoadInProgress).Times(4))
			c, err := consumer.New(p.cl, append(opts, consumer.Group("g"), consumer.ManualCommit(), consumer.From(consumer.Latest))...)
			require.NoError(t, err)
			records, err := c.Poll(ctx, 0)
			require.NoError(t, err)
			require.Len(t, records, 4)
			g := c.Generation()
			if name == "zero" {
				g = groupmember.Generation{}
			}
			require.NoError(t, commit(g, 5))

			time.Sleep(10 * time.Second)
			require.Zero(t, p.lag(), name)
			require.NoError(t, c.Close())
		})
	}
}

func TestSendOffsetsStopsWaitingForCommitsWhenItsSessionCloses(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		ctx := t.Context()
		p.write(5)
		c := p.reader("consumer", consumer.ManualCommit()).c
		defer c.Close()
		_, err := c.Poll(ctx, 0)
		require.NoError(t, err)
		s, err := txn.New(ctx, p.cl, "w")
		require.NoError(t, err)
		tx, err := s.Begin(ctx)
		require.NoError(t, err)

		p.k.Inject(fault.On(wire.KeyOffsetCommit).Error(errcode.CoordinatorLoadInProgress).Times(20))
		c.CommitAsync(nil)
		time.AfterFunc(time.Second, func() { s.Close() })
		began := time.Now()
		offsets := map[groupmember.TopicPartition]groupmember.Offset{{Topic: "in"}: {At: 5}}
		require.ErrorIs(t, tx.SendOffsets(ctx, "g", c.Generation(), offsets), txn.ErrClosed)
		require.Less(t, time.Since(began), 2*time.Second)
	})
}

// The consumer makes no other plain commit, whose success would end the wait.
func TestARefusedRepeatIsNoWaitOnceWorkGoesOn(t *testing.T) {
	for _, work := range []string{"a pipe", "an idle pipe", "a loop"} {
		scenario := func(t *testing.T, p *plant) {
			ctx := t.Context()
			p.write(1)
			s, err := txn.New(ctx, p.cl, "w")
			require.NoError(t, err)
			defer s.Close()
			require.NoError(t, s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
				offsets := map[groupmember.TopicPartition]groupmember.Offset{{Topic: "in"}: {At: 1}}
				return tx.SendOffsets(ctx, "g", groupmember.Generation{}, offsets)
			}))

			p.k.Inject(fault.On(wire.KeyOffsetCommit).Error(errcode.TopicAuthorizationFailed).Times(1))
			w := p.reader("consumer", consumer.ManualCommit())
			defer w.c.Close()
			short, cancel := context.WithTimeout(ctx, 20*time.Second)
			defer cancel()
			_, err = w.c.Poll(short, 0)
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.NotEmpty(t, w.cl.Metrics().Waits)

			go func() { // ends with the consumer
				if work != "a loop" {
					_ = s.Pipe(ctx, w.c, func(context.Context, *txn.Tx, consumer.Record) error { return nil })
					return
				}
				for range w.c.Records(ctx) {
				}
			}()
			for range 12 {
				if work != "an idle pipe" {
					p.write(1)
				}
				time.Sleep(10 * time.Second)
			}
			require.Empty(t, w.cl.Metrics().Waits)
		}
		t.Run(work, func(t *testing.T) { inPlant(t, 2, 1, scenario) })
	}
}
