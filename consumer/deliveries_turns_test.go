package consumer_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

var errNotStored = errors.New("not stored")

// working runs workers on the deliveries of c until stop is called. They release a record if handle fails.
func working(t *testing.T, c *consumer.Consumer, workers int, handle func(consumer.Delivery) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for d, err := range c.Deliveries(ctx) {
				if ctx.Err() != nil || !assert.NoError(t, err) {
					return
				}
				if handle(d) == nil {
					d.Accept()
				}
				d.Release()
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
	}
}

func TestSlowDeliveriesOfOnePartitionLeaveTurnsToOthers(t *testing.T) {
	for name, tc := range map[string]struct {
		workers, records int
		each             time.Duration
		result           error
	}{
		"a full buffer is released": {50, 1000, time.Second, errNotStored},
		"a few are released slowly": {4, 8, 30 * time.Second, errNotStored},
		"a backlog is accepted":     {1, 5000, time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.backlog(1, tc.records, 10)
				var l tally
				defer working(t, fl.member(quiet), tc.workers, func(d consumer.Delivery) error {
					if d.Partition == 0 {
						time.Sleep(tc.each)
						return tc.result
					}
					l.add(d.Record)
					return nil
				})()
				time.Sleep(20 * time.Second)
				fl.writeTo("orders", 1, 100)
				time.Sleep(6 * time.Minute)
				require.Equal(t, 100, l.len())
			})
		})
	}
}

// A round of the bad records takes longer than MaxPollInterval, which is no stall.
func TestOldReleasedRecordsLeaveTurnsToLaterOnes(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 110, 10)
		var l tally
		defer working(t, fl.member(consumer.MaxPollInterval(time.Minute)), 1, func(d consumer.Delivery) error {
			time.Sleep(time.Second)
			if d.Offset < 100 || d.Count == 1 {
				return errNotStored
			}
			l.add(d.Record)
			return nil
		})()
		time.Sleep(10 * time.Minute)
		require.Equal(t, 10, l.len())
	})
}

func TestLookingAheadForDeliveriesKeepsTheBoundOnFetching(t *testing.T) {
	const partitions, maxBytes = 100, 32 << 10
	withFleet(t, partitions, func(t *testing.T, fl *fleet) {
		fl.backlog(partitions, 16, 1000)
		c := fl.member(consumer.MaxBytes(maxBytes), consumer.MaxPartitionBytes(8<<10))
		defer working(t, c, 1, func(consumer.Delivery) error {
			time.Sleep(10 * time.Second)
			return nil
		})()
		time.Sleep(5 * time.Minute)
		require.LessOrEqual(t, c.Client().Metrics().FetchedBytes, int64(5*maxBytes))
	})
}
