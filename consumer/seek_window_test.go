package consumer_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// These tests seek while a partition is assigned but not being read: before its start, and during its revocation.

func TestASeekWinsWhileTheStartIsLookedUp(t *testing.T) {
	for name, of := range map[string]struct {
		slow      wire.Key
		from      consumer.Where
		committed bool
	}{
		"the committed offset":    {wire.KeyOffsetFetch, consumer.Earliest, true},
		"no committed offset":     {wire.KeyOffsetFetch, consumer.Earliest, false},
		"the end":                 {wire.KeyListOffsets, consumer.Latest, false},
		"the commit of the start": {wire.KeyOffsetCommit, consumer.Latest, false},
	} {
		for _, member := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", member ", member), func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					write(t, fl.cl, "orders", 0, 10)
					time.Sleep(time.Minute)
					if of.committed {
						before := fl.alone([]int32{0})
						take(t, before, 8)
						require.NoError(t, before.Close())
					}
					fl.k.Inject(fault.On(of.slow).Delay(3 * time.Second))
					var c *consumer.Consumer
					if member {
						c = fl.member(consumer.From(of.from))
					} else {
						c = fl.alone([]int32{0}, consumer.From(of.from))
					}
					nothing(t, c, time.Second)
					require.NoError(t, c.Seek(tp("orders", 0), consumer.AtOffset(3)))
					require.EqualValues(t, 3, take(t, c, 2)[0].Offset)
					require.NoError(t, c.Commit(t.Context()))
					require.NoError(t, c.Close())
					require.EqualValues(t, 5, fl.stored()[0])
				})
			})
		}
	}
}

func TestASeekDuringARevocationDelaysNoRebalance(t *testing.T) {
	// Each way finishes the records before offset 5, and keeps that one unfinished.
	for name, read := range map[string]func(context.Context, *consumer.Consumer){
		"Deliveries": func(ctx context.Context, c *consumer.Consumer) {
			for d, err := range c.Deliveries(ctx) {
				if err == nil && d.Offset < 5 {
					d.Accept()
				}
			}
		},
		"Run": func(ctx context.Context, c *consumer.Consumer) {
			_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				if r.Offset == 5 {
					return consumer.RetryAfter(errWrite, 9*time.Second)
				}
				return nil
			})
		},
	} {
		for _, to := range []int64{2, 5, 9} {
			t.Run(fmt.Sprint(name, " to ", to), func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					write(t, fl.cl, "orders", 0, 10)
					var revoked atomic.Bool
					c := fl.member(quiet, consumer.AutoCommit(time.Hour), consumer.DrainTimeout(time.Minute),
						consumer.OnRevoked(func(context.Context, []consumer.TopicPartition) { revoked.Store(true) }))
					go read(t.Context(), c)
					time.Sleep(2 * time.Second)
					require.NoError(t, c.Subscribe("other"))
					time.Sleep(2 * time.Second)
					require.False(t, revoked.Load())
					require.NoError(t, c.Seek(tp("orders", 0), consumer.AtOffset(to)))
					time.Sleep(15 * time.Second)
					require.True(t, revoked.Load())
					require.Equal(t, map[int32]int64{0: min(to, 5)}, fl.committed(0))
				})
			})
		}
	}
}

// Seeking back to a record that has failed is how a program ported from Java tries it again.
func TestASeekBackDuringARevocationLosesNoRecord(t *testing.T) {
	// Each way passes the records to handle. If that returns false, it goes on with the next read.
	type handle = func(consumer.Record) bool
	for name, read := range map[string]func(context.Context, *consumer.Consumer, handle){
		"Records": func(ctx context.Context, c *consumer.Consumer, handle handle) {
			for r, err := range c.Records(ctx) {
				if err == nil {
					handle(r)
				}
			}
		},
		"Poll": func(ctx context.Context, c *consumer.Consumer, handle handle) {
			for ctx.Err() == nil {
				list, _ := c.Poll(ctx, 10)
				for i := 0; i < len(list) && handle(list[i]); i++ {
				}
			}
		},
		"Poll and Commit": func(ctx context.Context, c *consumer.Consumer, handle handle) {
			for ctx.Err() == nil {
				list, _ := c.Poll(ctx, 10)
				for i := 0; i < len(list) && handle(list[i]); i++ {
				}
				_ = c.Commit(ctx)
			}
		},
		"Run": func(ctx context.Context, c *consumer.Consumer, handle handle) {
			_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				handle(r)
				return nil
			}, consumer.Concurrency(1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				c := fl.member(quiet, consumer.AutoCommit(time.Hour))
				go read(t.Context(), c, func(r consumer.Record) bool {
					if r.Offset != 5 {
						return true
					}
					assert.NoError(t, c.Subscribe("other"))
					time.Sleep(3 * time.Second)
					assert.NoError(t, c.Seek(r.TopicPartition(), consumer.AtOffset(5)))
					return false
				})
				time.Sleep(20 * time.Second)
				require.Equal(t, map[int32]int64{0: 5}, fl.committed(0))
			})
		})
	}
}

func TestASeekDuringARevocationMovesTheCommitBack(t *testing.T) {
	for to, want := range map[consumer.Where]int64{consumer.AtOffset(2): 2, consumer.AtOffset(9): 6, consumer.Earliest: 5} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			c := fl.member(quiet, consumer.AutoCommit(time.Second))
			take(t, c, 6)
			require.NoError(t, c.Subscribe("other"))
			time.Sleep(3 * time.Second)
			require.NoError(t, c.Seek(tp("orders", 0), to))
			nothing(t, c, 20*time.Second)
			require.Equal(t, map[int32]int64{0: want}, fl.committed(0), "to %s", to)
		})
	}
}

// The lookup of a Seek waits behind the fetch that the broker is holding.
func TestAStopRightAfterASeekKeepsTheReplay(t *testing.T) {
	midway := time.Date(2000, 1, 1, 0, 0, 30, 0, time.UTC)
	for to, want := range map[consumer.Where]int64{consumer.Earliest: 0, consumer.At(midway): 4, consumer.Latest: 10} {
		for _, runs := range []bool{false, true} {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 4)
				time.Sleep(time.Minute)
				write(t, fl.cl, "orders", 0, 6)
				c := fl.member(quiet, consumer.AutoCommit(time.Second), consumer.MaxWait(20*time.Second))
				go func() {
					if runs {
						_ = c.Run(t.Context(), func(context.Context, consumer.Record) error { return nil })
						return
					}
					for range c.Records(t.Context()) {
					}
				}()
				time.Sleep(15 * time.Second)
				require.Equal(t, map[int32]int64{0: 10}, fl.committed(0))

				require.NoError(t, c.Seek(tp("orders", 0), to))
				require.NoError(t, c.Close())
				require.Equal(t, map[int32]int64{0: want}, fl.committed(0), "to %s, Run: %t", to, runs)
			})
		}
	}
}
