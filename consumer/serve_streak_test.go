package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// In a backlog, the record at the offset turn is in the middle of a streak.
func TestWhatHappensInAStreakOfServeCountsFromTheNextRecordOn(t *testing.T) {
	const end = turn + 400
	type scene struct {
		*fleet
		c      *consumer.Consumer
		claim  *consumer.Claim
		cancel func()
	}
	for name, tc := range map[string]struct {
		at        func(*testing.T, scene)
		next      int64 // the following record; -1 for none
		committed int64
	}{
		"Commit": {func(t *testing.T, s scene) {
			assert.NoError(t, s.claim.Commit(t.Context()))
			assert.Equal(t, map[int32]int64{0: turn + 1}, s.committed(0))
		}, turn + 1, end},
		"a slow call": {func(t *testing.T, s scene) {
			time.Sleep(20 * time.Second)
			assert.Equal(t, map[int32]int64{0: turn}, s.committed(0))
		}, turn + 1, end},
		"Seek": {func(t *testing.T, s scene) {
			assert.NoError(t, s.c.Seek(s.claim.TopicPartition(), consumer.AtOffset(turn+300)))
		}, turn + 300, end},
		"PauseAll": {func(_ *testing.T, s scene) { s.c.PauseAll() }, -1, turn + 1},
		"cancel":   {func(_ *testing.T, s scene) { s.cancel() }, -1, turn},
		"Close": {func(_ *testing.T, s scene) {
			go func() { _ = s.c.Close() }()
			<-s.claim.Ending().Done()
			time.Sleep(time.Millisecond)
		}, -1, turn + 1},
	} {
		t.Run(name, func(t *testing.T) {
			withRecords(t, end, func(t *testing.T, fl *fleet, _ *consumer.Consumer) {
				c := fl.member(consumer.AutoCommit(5 * time.Second)) // so that a Commit leaves them on
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				previous, next := int64(-1), int64(-1)
				_ = c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
					for r, err := range claim.Records(ctx) {
						assert.NoError(t, err)
						if previous == turn {
							next = r.Offset
						} else {
							assert.Equal(t, previous+1, r.Offset)
						}
						previous = r.Offset
						if r.Offset == turn {
							tc.at(t, scene{fl, c, claim, cancel})
						}
					}
					return nil
				})
				require.NoError(t, c.Close())
				require.Equal(t, tc.next, next)
				require.Equal(t, map[int32]int64{0: tc.committed}, fl.committed(0))
			})
		})
	}
}

func TestServeTimesEachSlowCallOfABacklogByItself(t *testing.T) {
	withRecords(t, turn+400, func(t *testing.T, _ *fleet, c *consumer.Consumer) {
		limit := c.Config().Group.MaxPollInterval
		err := c.Serve(t.Context(), func(ctx context.Context, claim *consumer.Claim) error {
			for r := range claim.Records(ctx) {
				switch {
				case r.Offset == turn+5:
					<-ctx.Done()
				case r.Offset >= turn: // together they exceed the limit
					time.Sleep(limit / 2)
				}
			}
			return nil
		})
		var stall *consumer.StallError
		require.ErrorAs(t, err, &stall)
		require.EqualValues(t, turn+5, stall.Stall.Offset)
		require.InDelta(t, limit.Seconds(), stall.Stall.For.Seconds(), 10)
	})
}
