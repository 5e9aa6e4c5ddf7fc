package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// slowKeyThenOthers gives the first ten records one key, so the later ones overtake them.
func slowKeyThenOthers(i int) string {
	if i < 10 {
		return "slow"
	}
	return ownKeys(i)
}

// An operator who moves the group past the record of the error must not skip any other.
func TestTheRecordThatEndsRunIsTheFirstUnfinishedOne(t *testing.T) {
	for name, of := range map[string]struct {
		bad  []int64
		each time.Duration
		want int64
	}{
		"one is bad":                {bad: []int64{50}, each: time.Second, want: 50},
		"an earlier one is bad too": {bad: []int64{50, 7}, each: time.Second, want: 7},
		"a later one fails later":   {bad: []int64{7, 5}, each: time.Second, want: 5},
	} {
		for _, batches := range []bool{false, true} {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeKeys(100, slowKeyThenOthers)
				handle := func(_ context.Context, r consumer.Record) error {
					if string(r.Key) == "slow" {
						time.Sleep(of.each)
					}
					for _, offset := range of.bad {
						if r.Offset == offset {
							return consumer.Permanent(errWrite)
						}
					}
					return nil
				}

				var err error
				if batches {
					err = fl.member().RunBatches(t.Context(), func(ctx context.Context, batch []consumer.Record) error {
						return handle(ctx, batch[0])
					}, consumer.Concurrency(4), consumer.BatchRecords(1))
				} else {
					err = fl.member().Run(t.Context(), handle)
				}
				failed, ok := errors.AsType[*consumer.RecordError](err)
				require.True(t, ok, err)
				require.NotContains(t, err.Error(), "unfinished too")
				require.Equal(t, []int64{of.want, of.want}, []int64{failed.Record.Offset, fl.offset()}, name)
			})
		}
	}
}

func TestEarlierRecordsDelayTheEndOfRunOnlyFor20Seconds(t *testing.T) {
	for name, of := range map[string]struct {
		earlier func() error
		within  time.Duration
	}{
		"slow":      {func() error { time.Sleep(7 * time.Second); return nil }, 22 * time.Second},
		"deferred":  {func() error { return consumer.RetryAfter(errWrite, time.Hour) }, time.Second},
		"in outage": {func() error { time.Sleep(time.Second); return consumer.Unavailable(errWrite) }, 2 * time.Second},
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.writeKeys(100, slowKeyThenOthers)
			var failedAt time.Time
			err := fl.member().Run(t.Context(), func(_ context.Context, r consumer.Record) error {
				switch {
				case string(r.Key) == "slow":
					return of.earlier()
				case r.Offset == 50:
					require.Zero(t, failedAt, "the bad record is not tried again")
					failedAt = time.Now()
					return consumer.Permanent(errWrite)
				}
				return nil
			})
			require.ErrorIs(t, err, errWrite, name)
			require.Less(t, time.Since(failedAt), of.within, name)
			require.ErrorContains(t, err, fmt.Sprintf("orders-0 offset %d comes before that record, and is unfinished too", fl.offset()))
		})
	}
}
