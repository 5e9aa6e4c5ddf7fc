package consumer_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests have a response that takes much longer than request.timeout.ms.

func TestAGrownFetchIsDroppedWhenItsLinkBecomesThin(t *testing.T) {
	limits := map[string][]consumer.Option{
		"defaults":          nil,
		"MaxBytes":          {consumer.MaxBytes(20 * mB)},
		"MaxPartitionBytes": {consumer.MaxPartitionBytes(10 * mB)},
	}
	for name, opts := range wiretest.QuickCases(t, limits, "defaults") {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				n := fl.fill(1, 30*mB, batchesOf(16*kB))
				fl.link(100*time.Millisecond, 10*mB)
				thin := make(chan *fakebroker.NetFault, 1)
				var healed time.Time
				last := time.Now()
				readBy(t, "Records", fl.remote().reader(opts...), n, func(count int, r consumer.Record) {
					const longest = 45 * time.Second // one timeout, and a fetch without a record
					if waited := time.Since(last); r.Offset != int64(count-1) || waited >= longest {
						t.Fatalf("record %d has offset %d, and came after %s", count-1, r.Offset, waited)
					}
					last = time.Now()
					if count == 5000 {
						time.AfterFunc(200*time.Millisecond, func() {
							thin <- fl.k.Net().Bandwidth(8*kB, fakebroker.Clients)
						})
						healed = last.Add(5 * time.Minute)
						time.AfterFunc(time.Until(healed), func() { (<-thin).Heal() })
					}
				})
				require.WithinRange(t, last, healed, healed.Add(6*time.Second), "fetches grow again")
			})
		})
	}
}

func TestTheFirstFetchOnAnUnknownThinLinkDoesNotTakeMinutes(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.fill(1, 2*mB, batchesOf(16*kB))
		fl.link(20*time.Millisecond, 8*kB)
		c, err := consumer.New(fl.remote().Client, consumer.AssignAt("orders", 0, consumer.AtOffset(0)))
		require.NoError(t, err)
		require.Less(t, readBy(t, "Records", c, 1, nil), 12*time.Second)
	})
}

func TestALargeBatchOnAThinLinkIsNoFailure(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		tx := fl.begin("open", producer.Record{Topic: "orders", Value: []byte("blocks")}.To(1))
		fl.fill(1, 1800*kB, batchesOf(900*kB)) // each takes two minutes
		fl.link(20*time.Millisecond, 8*kB)
		r := fl.remote()
		c := r.reader(consumer.Isolation(consumer.ReadCommitted), func(c *consumer.Config) {
			c.Group.MaxPollInterval = 30 * time.Second
		})
		done := make(chan struct{})
		defer close(done)
		var reported atomic.Bool
		go func() {
			for tick := time.Tick(time.Second); ; {
				select {
				case <-done:
					return
				case <-tick:
				}
				if h := c.Health(); h.Reading {
					assert.Less(t, h.Stuck, 30*time.Second, "a liveness probe must not end the transfer")
					for _, problem := range h.Problems {
						assert.Contains(t, problem, "the link is slow")
						reported.Store(true)
					}
				}
			}
		}()
		readBy(t, "Records", c, 1801, func(count int, _ consumer.Record) {
			if count == 1 { // the next response is on its way, and only the one after it can report the commit
				assert.Empty(t, c.Health().Problems)
				time.Sleep(time.Second)
				assert.NoError(t, tx.Commit(t.Context()))
			}
		})
		require.Len(t, r.warnings.Lines(slowLink), 4, "a warning names the slow link each minute")
		require.True(t, reported.Load(), "Health names it too")
	}, fakebroker.Config("transaction.abort.timed.out.transaction.cleanup.interval.ms", "3600000"))
}

func TestAnOldFailureIsNotReportedWhileItsRetryArrives(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		n := fl.fill(1, 900*kB, batchesOf(900*kB))
		fl.link(20*time.Millisecond, 8*kB)
		time.AfterFunc(10*time.Second, func() { fl.k.Disconnect(1) })
		require.Greater(t, readBy(t, "Records", fl.remote().reader(), n, nil), 2*time.Minute)
	})
}

func TestASeekBehindASlowResponseSucceeds(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.fill(1, 3*mB, batchesOf(16*kB))
		fl.link(20*time.Millisecond, 8*kB)
		c := fl.remote().reader(consumer.MaxBytes(mB), consumer.MaxPartitionBytes(mB))
		readBy(t, "Records", c, 2, func(count int, r consumer.Record) {
			require.Zero(t, r.Offset)
			if count == 1 {
				time.Sleep(time.Second)
				require.NoError(t, c.SeekToBeginning())
			}
		})
	})
}

func TestCloseLeavesAThinLinkToOthers(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.fill(1, 3*mB, batchesOf(16*kB))
		fl.link(20*time.Millisecond, 8*kB)
		r := fl.remote()
		c := r.reader(consumer.MaxBytes(mB), consumer.MaxPartitionBytes(mB))
		nothing(t, c, 5*time.Second)
		began := time.Now()
		require.NoError(t, c.Close())
		require.Less(t, time.Since(began), 2*time.Second)
		require.Less(t, readBy(t, "Records", r.reader(), 400, nil), time.Minute, "400 kB take 50 s of the whole link")
	})
}

func TestALinkThatPausesCostsOnlyItsPauses(t *testing.T) {
	links := []struct {
		partitions, rate, low int
		good, bad             time.Duration
	}{
		{12, 5 * mB, 2 * kB, time.Second, 3 * time.Second},
		{1, 400 * kB, 1, 4 * time.Second, 3 * time.Second},
		{12, mB, 100 * kB, 3 * time.Second, 12 * time.Second},
	}
	for _, x := range wiretest.Effort(t, links[:1], links) {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			withFleet(t, x.partitions, func(t *testing.T, fl *fleet) {
				const size = 12 * mB
				n := fl.fill(x.partitions, size, batchesOf(16*kB))
				fl.link(50*time.Millisecond, x.rate)
				done := make(chan struct{})
				defer func() { done <- struct{}{} }()
				go func() {
					for {
						select {
						case <-done:
							return
						case <-time.After(x.good):
						}
						pause := fl.k.Net().Bandwidth(x.low, fakebroker.Clients)
						time.Sleep(x.bad)
						pause.Heal()
					}
				}()
				cycles := size/(float64(x.rate)*x.good.Seconds()) + 2
				took := readBy(t, "Records", fl.remote().reader(), n, nil)
				require.Less(t, took.Seconds(), 1.25*cycles*(x.good+x.bad).Seconds())
			})
		})
	}
}
