package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// In virtual time a handler that does not sleep takes no time. So Run is in a streak when it reaches the offset turn.
// The records of write have 97 keys in rotation.
const (
	turn     = 3000
	keyCount = 97
	cutAfter = 2 * machine.CheckEvery
)

// calls checks that each key of one partition is processed in order and never twice at once, and notes when.
type calls struct {
	t     *testing.T
	mu    sync.Mutex
	next  map[string]int64 // by key: the least offset that may start
	began map[int64]time.Time
	now   int
	most  int
}

func newCalls(t *testing.T) *calls {
	return &calls{t: t, next: map[string]int64{}, began: map[int64]time.Time{}}
}

func (c *calls) of(handle consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		c.mu.Lock()
		if want := max(c.next[string(r.Key)], r.Offset%keyCount); r.Offset != want {
			c.t.Errorf("offset %d starts before offset %d of its key has succeeded", r.Offset, want)
		}
		c.began[r.Offset] = time.Now()
		c.now++
		c.most = max(c.most, c.now)
		c.mu.Unlock()
		err := handle(ctx, r)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.now--; err == nil {
			c.next[string(r.Key)] = r.Offset + keyCount
		}
		return err
	}
}

// after returns how long after the offset from the offset to has last started. ok is false if it has not.
func (c *calls) after(from, to int64) (d time.Duration, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.began[to]
	return at.Sub(c.began[from]), ok
}

func (c *calls) len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.began)
}

// withRecords runs a test with one member, on one partition that holds so many records.
func withRecords(t *testing.T, records int, f func(*testing.T, *fleet, *consumer.Consumer)) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, records)
		f(t, fl, fl.member())
	})
}

func TestACallThatBlocksAfterQuickOnesHoldsUpOnlyItsKey(t *testing.T) {
	withRecords(t, turn+400, func(t *testing.T, fl *fleet, c *consumer.Consumer) {
		seen := newCalls(t)
		blocked, release := context.WithCancel(t.Context())
		defer release()
		stop := running(t, c, seen.of(func(_ context.Context, r consumer.Record) error {
			if r.Offset == turn {
				<-blocked.Done()
			}
			return nil
		}))
		time.Sleep(10 * time.Second)
		for offset := int64(turn + 1); offset < turn+400; offset++ {
			d, ok := seen.after(turn, offset)
			if ownKey := (offset-turn)%keyCount == 0; ok == ownKey || ok && d > cutAfter {
				t.Fatalf("offset %d: started %t, after %s", offset, ok, d)
			}
		}
		d, _ := seen.after(turn, turn+1)
		require.Positive(t, d, "the call was not in a streak")
		require.Equal(t, map[int32]int64{0: turn}, fl.committed(0))
		release()
		time.Sleep(time.Second)
		require.ErrorIs(t, stop(), context.Canceled)
		require.Equal(t, map[int32]int64{0: turn + 400}, fl.committed(0))
	})
}

func TestTheFinishedPartOfAStreakFreesItsBuffer(t *testing.T) {
	for _, result := range []error{nil, consumer.RetryAfter(errWrite, time.Second)} {
		withRecords(t, turn+200, func(t *testing.T, _ *fleet, c *consumer.Consumer) {
			seen := newCalls(t)
			var last atomic.Int64 // the last record of a streak that has filled the buffer
			running(t, c, seen.of(func(_ context.Context, r consumer.Record) error {
				if r.Offset < turn || last.Load() != 0 {
					return nil
				}
				if at := c.Membership().Claims[0]; at.Waiting > 1 || !at.Throttled {
					return nil
				}
				if last.Store(r.Offset); result == nil {
					time.Sleep(time.Second)
				}
				return result
			}), consumer.Buffer(32))
			time.Sleep(10 * time.Second)
			require.NotZero(t, last.Load())
			d, _ := seen.after(last.Load()-1, last.Load()+1)
			require.LessOrEqual(t, d, cutAfter)
		})
	}
}

func TestHandlersThatTurnSlowGetFullConcurrency(t *testing.T) {
	const slow = 320
	for _, takes := range []time.Duration{100 * time.Microsecond, time.Second} {
		withRecords(t, turn+slow, func(t *testing.T, _ *fleet, c *consumer.Consumer) {
			seen := newCalls(t)
			running(t, c, seen.of(func(_ context.Context, r consumer.Record) error {
				if r.Offset >= turn {
					time.Sleep(takes)
				}
				return nil
			}))
			time.Sleep(time.Minute)
			require.Equal(t, turn+slow, seen.len())
			d, _ := seen.after(turn, turn+slow-1)
			require.LessOrEqual(t, d, 3*cutAfter+slow/16*takes) // a short streak may end by itself, and another begin
			require.Equal(t, 16, seen.most)
		})
	}
}

func TestHandlersThatTurnQuickGetStreaks(t *testing.T) {
	const slow, probe = 200, 3 * turn
	const early = 20 * 97 // whole rounds of the keys
	withRecords(t, early, func(t *testing.T, fl *fleet, c *consumer.Consumer) {
		seen := newCalls(t)
		running(t, c, seen.of(func(_ context.Context, r consumer.Record) error {
			if r.Offset < slow || r.Offset == probe {
				time.Sleep(time.Second)
			}
			return nil
		}))
		time.Sleep(time.Minute) // until no slow call is left behind
		write(t, fl.cl, "orders", early, probe+200-early)
		time.Sleep(time.Minute)
		require.Equal(t, probe+200, seen.len())
		d, _ := seen.after(0, 15)
		require.Zero(t, d, "slow handlers start together")
		d, _ = seen.after(probe, probe+1)
		require.Positive(t, d, "the call was not in a streak")
		require.LessOrEqual(t, d, cutAfter)
	})
}

func TestAFailureInAStreakIsRetriedWhileOtherKeysGoOn(t *testing.T) {
	for _, failure := range []error{errWrite, consumer.Unavailable(errWrite)} {
		withRecords(t, turn+500, func(t *testing.T, fl *fleet, c *consumer.Consumer) {
			seen := newCalls(t)
			var tries atomic.Int64
			stop := running(t, c, seen.of(func(_ context.Context, r consumer.Record) error {
				if r.Offset == turn && tries.Add(1) < 3 {
					return failure
				}
				return nil
			}))
			time.Sleep(time.Minute)
			require.ErrorIs(t, stop(), context.Canceled)
			require.EqualValues(t, 3, tries.Load())
			d, _ := seen.after(turn, turn+499)
			require.Equal(t, consumer.IsUnavailable(failure), d >= 0, "only an outage stops the other keys")
			require.Equal(t, map[int32]int64{0: turn + 500}, fl.committed(0))
		})
	}
}

func TestAStreakEndsWithTheRecordAtWhichRunEnds(t *testing.T) {
	for name, end := range map[string]func(cancel func()) error{
		"cancel":    func(cancel func()) error { cancel(); return nil },
		"permanent": func(func()) error { return consumer.Permanent(errWrite) },
		"Goexit":    func(func()) error { runtime.Goexit(); return nil },
	} {
		withRecords(t, turn+500, func(t *testing.T, fl *fleet, c *consumer.Consumer) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			seen := newCalls(t)
			err := c.Run(ctx, seen.of(func(_ context.Context, r consumer.Record) error {
				if r.Offset != turn {
					return nil
				}
				p, _ := c.Position(r.TopicPartition())
				assert.EqualValues(t, turn, p.Offset, "the position follows the streak")
				return end(cancel)
			}))
			want := int64(turn)
			if failed, ok := errors.AsType[*consumer.RecordError](err); ok {
				require.EqualValues(t, turn, failed.Record.Offset, name)
			} else {
				require.ErrorIs(t, err, context.Canceled, name)
				want++
			}
			require.Equal(t, turn+1, seen.len(), name)
			require.Equal(t, map[int32]int64{0: want}, fl.committed(0), name)
		})
	}
}

func TestSeekAndCloseEndAStreak(t *testing.T) {
	withRecords(t, 2*turn+500, func(t *testing.T, fl *fleet, c *consumer.Consumer) {
		var n atomic.Int64
		closed := make(chan error, 1)
		err := c.Run(t.Context(), func(_ context.Context, r consumer.Record) error {
			switch n.Add(1); r.Offset {
			case turn:
				return c.Seek(r.TopicPartition(), consumer.AtOffset(turn+1001))
			case 2 * turn:
				go func() { closed <- c.Close() }()
				time.Sleep(time.Microsecond) // Close has begun, and no check has cut the streak yet
			}
			return nil
		})
		require.ErrorIs(t, err, consumer.ErrClosed)
		require.NoError(t, <-closed)
		require.EqualValues(t, 2*turn+1-1000, n.Load())
		require.Equal(t, map[int32]int64{0: 2*turn + 1}, fl.committed(0))
	})
}

func TestAStallInAStreakNamesItsRecord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, turn+100)
		err := fl.member(consumer.MaxPollInterval(20*time.Second)).Run(t.Context(),
			func(ctx context.Context, r consumer.Record) error {
				if r.Offset == turn {
					<-ctx.Done()
				}
				return nil
			})
		stall, ok := errors.AsType[*consumer.StallError](err)
		require.True(t, ok, err)
		require.EqualValues(t, turn, stall.Stall.Offset)
	})
}

// In real time, the race detector makes each handler too slow for a streak. The other tests have only one thread.
func TestStreaksOnEightThreads(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8))
	const records = 24_000
	withFleet(t, 8, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, records)
		var l tally
		var inStreaks atomic.Int64
		handle := func(ctx context.Context, r consumer.Record) error {
			n := valueNumber(r)
			if n%500 == 7 && bytes.Contains(debug.Stack(), []byte("runStreak")) {
				inStreaks.Add(1)
			}
			switch {
			case n%3000 == 11:
				time.Sleep(time.Second)
			case n%1000 == 13, n%1000 == 513 && consumer.Attempt(ctx) == 1:
				return errWrite
			}
			return l.handle(ctx, r)
		}
		running(t, fl.member(quiet), handle, toDeadTopic, consumer.Attempts(2))
		require.NoError(t, fl.k.AwaitCommitted(within(t, time.Minute), "g", "orders"))
		l.once(t, records-records/1000)
		require.Len(t, fl.all("dead"), records/1000)
		require.Positive(t, inStreaks.Load())
	}, withDeadTopic)
}
