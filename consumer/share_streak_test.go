package consumer_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// inShareStreak runs a queue until it is empty. It calls special once, for a record in the middle of a streak.
func inShareStreak(t *testing.T, special func(context.Context, *shareStreak) error) {
	const records = 3 * turn
	share(t, records, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		s := &shareStreak{t: t, k: k, c: sharer(t, cl), began: map[int64]time.Time{}}
		contexts := map[int64]context.Context{}
		empty(t, k, s.c, func(ctx context.Context, r consumer.Record) error {
			s.mu.Lock()
			contexts[r.Offset] = ctx
			// Only the records of a streak share their context.
			isSpecial := s.at == 0 && r.Offset > turn && contexts[r.Offset-5] == ctx && r.Offset%100 == 50
			if isSpecial {
				s.at = r.Offset
			}
			s.began[r.Offset] = time.Now()
			s.mu.Unlock()

			if isSpecial {
				return special(ctx, s)
			}
			s.successes.Add(1)
			return ctx.Err()
		})
		require.NotZero(t, s.at, "no record was in a streak")
		require.Len(t, s.began, records)
		require.LessOrEqual(t, s.successes.Load(), int64(records), "records were repeated")
	})
}

type shareStreak struct {
	t         *testing.T
	k         *fakebroker.Cluster
	c         *consumer.Consumer
	successes atomic.Int64

	mu    sync.Mutex
	at    int64 // the offset of the special record
	began map[int64]time.Time
}

// hasStarted reports whether the record so far after the special one has had a call.
func (s *shareStreak) hasStarted(distance int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.began[s.at+distance].IsZero()
}

func TestConfirmCoversWhatAStreakHasFinished(t *testing.T) {
	inShareStreak(t, func(ctx context.Context, s *shareStreak) error {
		assert.NoError(s.t, s.c.Confirm(ctx))
		g, err := s.k.ShareGroup(ctx, "billing")
		locked := func(offset int64) bool {
			return slices.ContainsFunc(g.Partitions[0].Records, func(r fakebroker.ShareRecord) bool {
				return r.Offset == offset && r.Holder != ""
			})
		}
		assert.Equal(s.t, []bool{false, true}, []bool{locked(s.at - 1), locked(s.at)})
		return err
	})
}

func TestACallThatBlocksInAShareStreakKeepsOnlyItsOwnLock(t *testing.T) {
	inShareStreak(t, func(ctx context.Context, s *shareStreak) error {
		time.Sleep(cutAfter + time.Microsecond)
		assert.True(s.t, s.hasStarted(1))
		time.Sleep(time.Minute)
		assert.NoError(s.t, ctx.Err(), "the acknowledgements of the others have canceled the call")

		assert.NoError(s.t, s.k.ExpireLocks(ctx, "billing"))
		<-ctx.Done()
		assert.ErrorIs(s.t, context.Cause(ctx), consumer.ErrLost)
		return ctx.Err()
	})
}

func TestAFailureInAShareStreakRepeatsOnlyItsRecord(t *testing.T) {
	for _, failure := range []error{errWrite, consumer.Unavailable(errWrite), consumer.Busy(errWrite)} {
		inShareStreak(t, func(context.Context, *shareStreak) error { return failure })
	}
}

func TestTheOutageOfADecoderSparesTheRestOfAShareStreak(t *testing.T) {
	for spared, cause := range map[bool]error{true: &consumer.DecodeError{Err: errWrite}, false: errWrite} {
		inShareStreak(t, func(_ context.Context, s *shareStreak) error {
			time.AfterFunc(time.Microsecond, func() { assert.Equal(s.t, spared, s.hasStarted(10)) })
			return consumer.Unavailable(cause)
		})
	}
}
