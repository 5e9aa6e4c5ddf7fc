package consumer_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// opened polls until it has n deliveries.
func opened(t *testing.T, c *consumer.Consumer, n int) (all []consumer.Delivery) {
	t.Helper()
	for len(all) < n {
		list, err := c.PollDeliveries(within(t, time.Minute), n-len(all))
		require.NoError(t, err)
		all = append(all, list...)
	}
	return all
}

func noDelivery(t *testing.T, c *consumer.Consumer) {
	t.Helper()
	list, err := c.PollDeliveries(within(t, 20*time.Second), 10)
	require.ErrorIs(t, err, context.DeadlineExceeded, "%v", list)
}

func accept(list ...consumer.Delivery) {
	for _, d := range list {
		d.Accept()
	}
}

func TestCommitsOfDeliveriesStopAtTheFirstGap(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 6)
		c, log := fl.logged()
		list := opened(t, c, 6)
		accept(list[5], list[0], list[3], list[1])
		time.Sleep(6 * time.Second)
		require.Equal(t, map[int32]int64{0: 2}, fl.kept())
		list[2].Reject()
		list[2].Release() // only the first acknowledgement counts
		require.NoError(t, c.Confirm(t.Context()))
		require.Equal(t, map[int32]int64{0: 4}, fl.kept())
		require.Len(t, log.Lines("rejected", "offset=2"), 1)
		noDelivery(t, c)
		time.Sleep(30 * time.Second)
		require.Len(t, log.Lines("offset 4", "not acknowledged"), 1, log.String())
		began := time.Now()
		require.NoError(t, c.Close())
		require.Less(t, time.Since(began), time.Second, "Close does not wait for deliveries once no call reads")
		require.ErrorIs(t, context.Cause(list[4].Context()), consumer.ErrClosed)
		list[4].Accept()
		require.EqualValues(t, 4, opened(t, fl.member(), 1)[0].Offset)
	})
}

func TestAReleasedDeliveryComesAgain(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 2)
		c := fl.member()
		list := opened(t, c, 2)
		list[1].Accept()
		time.AfterFunc(time.Second, list[0].Release)
		began := time.Now()
		again := opened(t, c, 1)[0]
		require.InDelta(t, 1.09, time.Since(began).Seconds(), 0.011)
		require.Equal(t, []int{0, 2}, []int{int(again.Offset), again.Count})
		list[0].Accept() // of the earlier delivery
		require.EqualValues(t, 0, c.Membership().Claims[0].Done)

		require.NoError(t, c.Pause(tp("orders", 0)))
		again.Release()
		noDelivery(t, c)
		require.NoError(t, c.Resume(tp("orders", 0)))
		accept(opened(t, c, 1)...)
		require.EqualValues(t, 2, c.Membership().Claims[0].Done)
	})
}

func TestOpenDeliveriesAreBoundedForEachPartition(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 100, 10)
		c := fl.member(consumer.MaxUnacknowledged(10))
		list := opened(t, c, 10)
		accept(list[1:]...)
		noDelivery(t, c)
		fl.writeTo("orders", 1, 1)
		require.EqualValues(t, 1, opened(t, c, 1)[0].Partition)
		list[0].Accept()
		require.EqualValues(t, 19, opened(t, c, 10)[9].Offset)
		noDelivery(t, c)
	})
}

func TestARebalanceDrainsDeliveries(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 10, 10)
		a := fl.member()
		list := opened(t, a, 4)
		idle(t, fl.member())
		<-list[0].Context().Done()
		require.ErrorIs(t, context.Cause(list[0].Context()), consumer.ErrRevoked)
		noDelivery(t, a)
		require.Equal(t, "draining", a.Membership().Claims[0].State)
		accept(list[:3]...)
		list[3].Release()
		time.Sleep(time.Millisecond)
		require.Equal(t, map[int32]int64{0: 3}, fl.kept())
	})
}

func TestSeekAndOtherWaysToReadVoidOpenDeliveries(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 10, 10)
		c := fl.member()
		before := opened(t, c, 5)
		require.NoError(t, c.Seek(tp("orders", 0), consumer.AtOffset(2)))
		list := opened(t, c, 3)
		accept(before...)
		list[0].Accept()
		require.EqualValues(t, 3, take(t, c, 1)[0].Offset)
		accept(list...)
		require.EqualValues(t, 3, c.Membership().Claims[0].Done)
		require.EqualValues(t, 4, opened(t, c, 1)[0].Offset)
	})
}

func TestADeliveryThatStaysOpenIsAStall(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 1)
		c := fl.member(consumer.MaxPollInterval(time.Minute))
		d := opened(t, c, 1)[0]
		for range 6 {
			noDelivery(t, c)
			d.Renew()
		}
		_, err := c.PollDeliveries(within(t, 2*time.Minute), 1)
		require.ErrorIs(t, err, consumer.ErrStalled)
		require.ErrorContains(t, err, "orders-0 offset 0")
		require.EqualValues(t, 0, opened(t, c, 1)[0].Offset, "the next call joins again")
	})
}

func TestSeveralLoopsShareTheDeliveriesOfAGroup(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 500)
		c := fl.member(consumer.UntilEnd())
		var l tally
		var loops sync.WaitGroup
		for range 10 {
			loops.Go(func() {
				for d, err := range c.Deliveries(within(t, 30*time.Second)) {
					if assert.NoError(t, err) {
						time.Sleep(100 * time.Millisecond)
						l.add(d.Record)
						d.Accept()
					}
				}
			})
		}
		loops.Wait()
		l.once(t, 500)
		_, err := c.PollDeliveries(t.Context(), 1)
		require.Equal(t, io.EOF, err)
	})
}

func TestPollDeliveriesOfAShareGroupReturnsWhatIsReady(t *testing.T) {
	share(t, 30, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl)
		var l tally
		largest := 0
		for l.len() < 30 {
			list, err := c.PollDeliveries(within(t, time.Minute), 8)
			require.NoError(t, err)
			largest = max(largest, len(list))
			for _, d := range list {
				l.add(d.Record)
				d.Accept()
			}
		}
		require.NoError(t, c.Confirm(t.Context()))
		l.once(t, 30)
		require.Equal(t, 8, largest)
		noDelivery(t, c)
	})
}

// Members come, leave and are killed, and a tenth of the calls fails.
func TestThePoolLosesNothingThroughRebalancesAndKills(t *testing.T) {
	wiretest.LongTest(t)
	const records = 3000
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 2, 3)) {
		withFleet(t, 6, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, records)
			rnd := rand.New(rand.NewPCG(seed, 0))
			protocol := consumer.GroupProtocol([]string{"classic", "consumer"}[seed%2])
			var mu sync.Mutex // for failures, from which all handlers draw
			failures := rand.New(rand.NewPCG(seed, 1))
			fails := func() bool {
				mu.Lock()
				defer mu.Unlock()
				return failures.IntN(10) == 0
			}

			var l tally
			start := func() (stop func(kill bool)) {
				c, done := fl.member(protocol, consumer.MaxUnacknowledged(100)), make(chan struct{})
				ctx, cancel := context.WithCancel(t.Context())
				go func() {
					defer close(done)
					_ = pool(ctx, c, func(ctx context.Context, r consumer.Record) error {
						time.Sleep(time.Duration(1+r.Offset*7%10) * 500 * time.Millisecond)
						if ctx.Err() != nil || fails() {
							return errors.New("not stored")
						}
						l.add(r)
						return nil
					})
				}()
				return func(kill bool) {
					if kill {
						c.Abandon()
					}
					cancel()
					<-done
					_ = c.Close()
				}
			}
			members := []func(bool){start(), start()}
			for range 8 {
				time.Sleep(time.Duration(rnd.IntN(15_000)) * time.Millisecond)
				i := rnd.IntN(len(members))
				members[i](rnd.IntN(2) == 0)
				members[i] = start()
			}
			require.Less(t, l.len(), records, "seed %d: the disturbances must meet records in progress", seed)
			require.NoError(t, fl.k.AwaitCommitted(within(t, 10*time.Minute), "g", "orders"), "seed %d", seed)
			for _, stop := range members {
				stop(false)
			}
			require.Equal(t, records, l.len(), "seed %d", seed)
			total := int64(0)
			for _, offset := range fl.committed(0, 1, 2, 3, 4, 5) {
				total += offset
			}
			require.EqualValues(t, records, total, "seed %d", seed)
		})
	}
}

// kept returns the offsets of group "g" without joining it.
func (fl *fleet) kept() map[int32]int64 {
	g, err := fl.k.Group(fl.t.Context(), "g")
	require.NoError(fl.t, err)
	out := map[int32]int64{}
	for _, o := range g.Offsets {
		out[o.Partition] = o.Offset
	}
	return out
}

func TestCloseBesideALoopDrainsItsDeliveries(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 3)
		c := fl.member()
		var workers sync.WaitGroup
		workers.Go(func() {
			for d, err := range c.Deliveries(t.Context()) {
				if err == nil {
					workers.Go(func() {
						<-d.Context().Done()
						time.Sleep(5 * time.Second)
						d.Accept()
					})
				}
			}
		})
		time.Sleep(10 * time.Second)
		began := time.Now()
		require.NoError(t, c.Close())
		require.InDelta(t, 5, time.Since(began).Seconds(), 1)
		workers.Wait()
		require.Equal(t, map[int32]int64{0: 3}, fl.kept())
	})
}
