package consumer_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func configure(t *testing.T, cl *client.Client, key, value string) {
	t.Helper()
	_, err := admin.New(cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.GroupConfigs("billing"), Name: key, Value: value})
	require.NoError(t, err)
}

// empty runs a handler until the queue is finished.
func empty(t *testing.T, k *fakebroker.Cluster, c *consumer.Consumer, handle func(context.Context, consumer.Record) error, opts ...consumer.RunOption) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx, handle, append(opts, toDeadJobs)...) }() // ends with Close
	require.NoError(t, k.AwaitAccepted(ctx, "billing", "orders"))
	require.NoError(t, c.Close())
	require.ErrorIs(t, <-ended, consumer.ErrClosed)
}

// TestSlowHandlersLoseNoRecord: one batch is work for ten locks. Records that waited must not use up their five deliveries.
func TestSlowHandlersLoseNoRecord(t *testing.T) {
	for mode, want := range map[string]int{"auto": 2, "record_limit": 2, "batch_optimized": 30} {
		share(t, 30, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
			done, most := 0, 0
			empty(t, k, sharer(t, cl, consumer.Properties(map[string]string{"share.acquire.mode": mode})), func(ctx context.Context, _ consumer.Record) error {
				time.Sleep(10 * time.Second)
				g, err := k.ShareGroup(ctx, "billing")
				held := slices.DeleteFunc(g.Partitions[0].Records, func(r fakebroker.ShareRecord) bool { return r.Holder == "" })
				assert.Equal(t, 1, held[0].Count)
				done, most = done+1, max(most, len(held))
				return err
			}, consumer.Concurrency(1))
			require.Equal(t, []int{30, want}, []int{done, most}, mode)
		})
	}
}

func TestAHandlerLearnsWhyItsLockIsLost(t *testing.T) {
	for _, c := range []struct {
		trouble, cause, reported string
		after                    time.Duration
	}{
		{"expired", "the broker has taken the record back", "renew of orders-0 offset 0", 15 * time.Second},
		{"no renewal", "locks last 30s", "^15s .*here for 15s, and its lock ends after 30s .*share.renew.acknowledge.enable", 30 * time.Second},
		{"cut", "the session with broker", "renew of orders-0 offset 0", 15 * time.Second},
		{"stalled", "max.poll.interval.ms", "max.poll.interval.ms", 75 * time.Second},
	} {
		share(t, 1, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
			configure(t, cl, "share.renew.acknowledge.enable", fmt.Sprint(c.trouble != "no renewal"))
			var began atomic.Pointer[time.Time]
			reported := make(chan string, 100)
			member := sharer(t, cl, consumer.MaxPollInterval(55*time.Second), consumer.OnEvent(func(e consumer.Event) { reported <- fmt.Sprint(time.Since(*began.Load()).Round(time.Second), e.Err) }))
			empty(t, k, member, func(ctx context.Context, _ consumer.Record) error {
				if began.Load() != nil {
					return ctx.Err() // the second delivery
				}
				switch began.Store(new(time.Now())); c.trouble {
				case "expired":
					assert.NoError(t, k.ExpireLocks(ctx, "billing"))
				case "cut":
					k.Inject(fault.Share().Group("billing").Times(1).DropConnection())
				}
				<-ctx.Done()
				assert.ErrorIs(t, context.Cause(ctx), consumer.ErrLost)
				assert.ErrorContains(t, context.Cause(ctx), c.cause)
				assert.Equal(t, c.after, time.Since(*began.Load()).Round(time.Second), c.trouble)
				return ctx.Err()
			}, consumer.Concurrency(1))
			require.NotEmpty(t, reported)
			require.Regexp(t, c.reported, <-reported)
		})
	}
}

// A broker applies all acknowledgements of a partition or none, so one bad one must not be sent with the others.
func TestOneBadAnswerSpoilsNoOthers(t *testing.T) {
	share(t, 4, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl)
		var all []consumer.Delivery
		for d, err := range c.Deliveries(t.Context()) {
			require.NoError(t, err)
			if all = append(all, d); len(all) == 4 {
				break
			}
		}
		for range 2 {
			time.Sleep(20 * time.Second)
			for _, d := range all[1:] {
				d.Renew()
			}
		}
		for _, d := range slices.Backward(all) {
			d.Accept()
		}
		require.Regexp(t, "^accept of orders-0 offset 0 came 10s too late[^\n]*$", c.Confirm(t.Context()))
		lag, err := admin.New(cl).Lag(t.Context(), "billing")
		require.NoError(t, err)
		require.EqualValues(t, 1, lag[0].Total())
	})
}

func TestCloseTellsOfAnswersThatWereLost(t *testing.T) {
	share(t, 1, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl)
		for d, err := range c.Deliveries(t.Context()) {
			require.NoError(t, err)
			k.Inject(fault.Share().Topic("orders").Error(errcode.NotLeaderOrFollower))
			d.Accept()
			require.Regexp(t, "accept of orders-0 offset 0 was not confirmed.*NOT_LEADER", c.Close())
			break
		}
	})
}

// The broker delivers no more until it has acknowledgements, so they must not wait for a long-polling fetch.
func TestAQueueDoesNotWaitForItself(t *testing.T) {
	share(t, 5000, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		configure(t, cl, "share.partition.max.record.locks", "100")
		began := time.Now()
		empty(t, k, sharer(t, cl), func(context.Context, consumer.Record) error { time.Sleep(time.Millisecond); return nil })
		require.Less(t, time.Since(began), 4*time.Second)
		require.Less(t, k.Requests(wire.KeyShareFetch)+k.Requests(wire.KeyShareAcknowledge), int64(500))
	})
}

func TestAQueueSkipsAbortedRecordsAtOnce(t *testing.T) {
	share(t, 0, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		configure(t, cl, "share.isolation.level", "read_committed")
		s, err := txn.New(t.Context(), cl, "writer")
		require.NoError(t, err)
		for _, outcome := range []error{io.EOF, nil} {
			require.ErrorIs(t, s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error {
				for range 30 {
					_, err := tx.Send(t.Context(), producer.Record{Topic: "orders"})
					require.NoError(t, err)
				}
				return outcome
			}), outcome)
		}
		began, done := time.Now(), 0
		empty(t, k, sharer(t, cl), func(context.Context, consumer.Record) error { done++; return nil }, consumer.Concurrency(1))
		require.Equal(t, 30, done)
		require.Less(t, time.Since(began), 4*time.Second)
	})
}

func TestShareAcknowledgementModes(t *testing.T) {
	share(t, 3, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		in := func(mode string) *consumer.Consumer {
			return sharer(t, cl, consumer.Properties(map[string]string{"share.acknowledgement.mode": mode}))
		}
		for _, err := range in("explicit").Records(t.Context()) {
			require.ErrorContains(t, err, "use Deliveries")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		var counts []int
		for d := range in("implicit").Deliveries(ctx) {
			counts = append(counts, d.Count)
		}
		require.Equal(t, []int{1, 1, 1, 0}, counts, "three records and the end")
	})
}

func TestShareGroupsThatGiveNothingSayWhy(t *testing.T) {
	for want, c := range map[string]struct {
		level int16
		taken bool
	}{
		`has share.version 0; share groups need Apache Kafka 4.2 and share.version 1 \(dead letters 2\)`:     {0, false},
		"it is a consumer group, and this member needs a share group: use another name, or delete the group": {2, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log wiretest.Log
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Feature("share.version", c.level))
			cl, err := client.New(client.Cluster(k), client.Logger(log.Logger(slog.LevelWarn)))
			require.NoError(t, err)
			if c.taken {
				_, err = groupmember.Join(t.Context(), cl, groupmember.Group("billing"), groupmember.Topics("orders"))
				require.NoError(t, err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err = sharer(t, cl).Run(ctx, func(context.Context, consumer.Record) error { return nil }, toDeadJobs)
			require.NoError(t, cl.Close())
			require.Regexp(t, want, log.String()+err.Error())
		})
	}
}
