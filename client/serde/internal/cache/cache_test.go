package cache

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCacheIsBoundedAndEvictsFailuresFirst(t *testing.T) {
	c := Cache[int, int]{Limit: 10}
	for key := range 1000 {
		_, _ = c.Get(t.Context(), key, func() (int, time.Time, error) {
			if key >= 5 && key < 500 {
				return 0, time.Time{}, errors.New("not found")
			}
			return key, time.Time{}, nil
		})
		require.LessOrEqual(t, len(c.entries), 10)
		if key == 499 {
			require.Equal(t, []int{1, 2, 3, 4}, []int{c.Peek(1), c.Peek(2), c.Peek(3), c.Peek(4)})
		}
	}
}

func TestACancelledLoadFailsNoOtherGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cache[int, int]
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		go c.Get(ctx, 1, func() (int, time.Time, error) {
			<-ctx.Done()
			return 0, time.Time{}, ctx.Err()
		})
		synctest.Wait()
		load := func() (int, time.Time, error) { return 7, time.Time{}, nil }
		brief, stop := context.WithTimeout(t.Context(), time.Millisecond)
		defer stop()
		_, err := c.Get(brief, 1, load)
		require.ErrorIs(t, err, context.DeadlineExceeded, "a waiter has its own ctx")
		v, err := c.Get(t.Context(), 1, load)
		require.NoError(t, err)
		require.Equal(t, 7, v)
	})
}
