package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The tests of this file check that the trouble of one call of a Writer fails no other.

// serveWithBadCalls makes 5,000 calls a second, each with a deadline of 5 s. bad returns a further record for a call, and
// the cause with which that call must fail, or nil for a good call. It returns the longest delay of a good call.
func (g *gateway) serveWithBadCalls(calls int, bad func(i int) (producer.Record, error)) time.Duration {
	t := g.t
	before := len(g.paid())
	var mu sync.Mutex
	var delays []time.Duration
	var callers sync.WaitGroup
	for i := range calls {
		time.Sleep(200 * time.Microsecond)
		callers.Go(func() {
			if r, cause := bad(i); cause != nil {
				assertOutcome(t, g.payWithin(5*time.Second, "bad", r), producer.ErrNotWritten, cause)
				return
			}
			began := time.Now()
			assert.NoError(t, g.payWithin(5*time.Second, fmt.Sprint(i)))
			mu.Lock()
			defer mu.Unlock()
			delays = append(delays, time.Since(began))
		})
	}
	callers.Wait()
	paid := g.paid()
	require.Len(t, paid, before+len(delays))
	require.NotContains(t, paid, "bad")
	slices.Sort(delays)
	t.Logf("%d good calls: median %s, longest %s", len(delays), delays[len(delays)/2], slices.Max(delays))
	return slices.Max(delays)
}

func everyNth(n int, r producer.Record, cause error) func(int) (producer.Record, error) {
	return func(i int) (producer.Record, error) {
		if i%n == n/2 {
			return r, cause
		}
		return r, nil
	}
}

// warmUp starts both sessions, and lets them learn the topics.
func (g *gateway) warmUp() {
	for range 4 {
		require.NoError(g.t, g.pay(g.t.Context(), "warm", keyed("table", "warm")))
	}
}

func TestMissingTopicsAndRejectedRecordsFailNoGoodCall(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		longest := g.serveWithBadCalls(1000, func(i int) (producer.Record, error) {
			switch i % 50 {
			case 10:
				return text("nowhere", ""), errcode.UnknownTopicOrPartition
			case 35:
				return text("table", "no key"), errcode.InvalidRecord
			}
			return producer.Record{}, nil
		})
		require.Less(t, longest, 500*time.Millisecond)
	})
}

func TestABadRecordFailsOnlyItsCall(t *testing.T) {
	small := fakebroker.TopicWith(fakebroker.TopicSpec{Name: "small", Partitions: 1, Configs: map[string]string{"max.message.bytes": "1000"}})
	for name, test := range map[string]struct {
		record producer.Record
		cause  error
		aborts bool
	}{
		"an illegal topic":           {text("a b", ""), errcode.InvalidTopicException, false},
		"no such partition":          {text("audit", "").To(7), producer.ErrNotWritten, false},
		"too large for the producer": {text("audit", strings.Repeat("x", 2<<20)), producer.ErrRecordTooLarge, false},
		"too large for the topic":    {text("small", strings.Repeat("x", 2000)), errcode.MessageTooLarge, true},
		"a wrong timestamp":          {producer.Record{Topic: "audit", Timestamp: time.Now().Add(48 * time.Hour)}, errcode.InvalidTimestamp, true},
	} {
		t.Run(name, func(t *testing.T) {
			withGateway(t, func(t *testing.T, g *gateway) {
				g.serveWithBadCalls(60, everyNth(10, test.record, test.cause))
				if !test.aborts {
					written, err := g.k.Records("orders", 0, 0)
					require.NoError(t, err)
					require.Len(t, written, 54, "the local checks come before the transaction")
				}
			}, small)
		})
	}
}

func TestAnErrorThatNamesNoRecordFailsOnlyItsCall(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.k.Inject(fault.Produce().Topic("table").Error(errcode.UnknownServerError))
		g.serveWithBadCalls(60, everyNth(20, keyed("table", "k"), errcode.UnknownServerError))
	})
}

// byKey places the key "wild" outside each topic.
type byKey struct{}

func (byKey) Partition(_ *partition.Topic, key, _ []byte) int32 {
	if string(key) == "wild" {
		return 99
	}
	return 0
}

func TestAWrongChoiceOfThePartitionerFailsOnlyItsCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, writerCluster(t, 2), txn.Producer(producer.Partitioner(byKey{})))
		g.serveWithBadCalls(40, everyNth(20, keyed("table", "wild"), producer.ErrNotWritten))
	})
}

var allowAll = fakebroker.ACLs(acl.Allow(acl.Everybody, acl.Topic("*"), acl.All), acl.Allow(acl.Everybody, acl.Cluster(), acl.All))

func allowPrefix() acl.Rules {
	return acl.Allow(acl.Everybody, acl.TransactionalID("checkout-").Prefixed(), acl.Write)
}

func TestALostRightFailsOnlyTheCallsOfItsTopic(t *testing.T) {
	for _, lost := range []acl.Operation{acl.Write, acl.All} {
		withGateway(t, func(t *testing.T, g *gateway) {
			g.warmUp()
			adm := admin.New(g.cl)
			_, err := adm.CreateACLs(t.Context(), acl.Deny(acl.Everybody, acl.Topic("table"), lost)...)
			require.NoError(t, err)
			longest := g.serveWithBadCalls(600, everyNth(2, keyed("table", "k"), errcode.TopicAuthorizationFailed))
			require.Less(t, longest, 200*time.Millisecond)

			_, err = adm.DeleteACLs(t.Context(), acl.Filter{Permission: acl.Denied})
			require.NoError(t, err)
			g.warmUp()
		}, allowAll, fakebroker.ACLs(allowPrefix()))
	}
}

func TestADeletedTopicHoldsUpOnlyItsCalls(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		_, err := admin.New(connect(t, g.k)).DeleteTopics(t.Context(), "table")
		require.NoError(t, err)
		patient := g.begin(t.Context(), "patient", keyed("table", "k"))
		longest := g.serveWithBadCalls(200, everyNth(10, keyed("table", "k"), errcode.UnknownTopicOrPartition))
		require.Less(t, longest, 1500*time.Millisecond)

		require.NoError(t, g.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "table", Partitions: 1}))
		require.NoError(t, <-patient)
		require.Len(t, readCommitted(t, g.k, "table"), 1)
	})
}

func TestAPartitionWithoutALeaderHoldsUpOnlyItsCalls(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		require.NoError(t, g.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "single", Partitions: 1, Replicas: 1}))
		require.NoError(t, g.pay(t.Context(), "warm", keyed("single", "k")))
		time.Sleep(5 * time.Second) // for its markers
		leader := g.k.Leader("single", 0)
		require.NoError(t, g.k.Stop(t.Context(), leader))
		time.Sleep(5 * time.Second)

		patient := g.begin(t.Context(), "patient", keyed("single", "k"))
		longest := g.serveWithBadCalls(100, everyNth(10, keyed("single", "k"), errcode.LeaderNotAvailable))
		require.Less(t, longest, 1500*time.Millisecond)
		require.NoError(t, g.k.Restart(t.Context(), leader))
		require.NoError(t, <-patient)
	}, fakebroker.Brokers(3))
}

func TestManyRecordsThatAreTooLargeForTheirTopicFailNoGoodCall(t *testing.T) {
	small := fakebroker.TopicWith(fakebroker.TopicSpec{Name: "small", Partitions: 1, Configs: map[string]string{"max.message.bytes": "1000"}})
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		large := text("small", strings.Repeat("x", 15_000))
		longest := g.serveWithBadCalls(500, everyNth(5, large, errcode.MessageTooLarge))
		require.Less(t, longest, 100*time.Millisecond)
		require.NoError(t, g.pay(t.Context(), "fits", text("small", "x")))

		raise := admin.ConfigChange{Resource: admin.TopicConfigs("small"), Name: "max.message.bytes", Value: "20000"}
		_, err := admin.New(g.cl).AlterConfigs(t.Context(), raise)
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		require.NoError(t, g.pay(t.Context(), "raised", large))
	}, small)
}

func TestATopicWithTooFewReplicasHoldsUpOnlyItsCalls(t *testing.T) {
	strict := fakebroker.TopicSpec{Name: "strict", Partitions: 2, Replicas: 3, Configs: map[string]string{"min.insync.replicas": "3"}}
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		var callers sync.WaitGroup
		var waited atomic.Int32
		for i := range 300 {
			callers.Go(func() {
				time.Sleep(time.Duration(i) * 50 * time.Millisecond)
				if i%3 > 0 {
					assert.NoError(t, g.payWithin(3*time.Second, fmt.Sprint(i)))
				} else if err := g.payWithin(time.Second, "impatient", keyed("strict", fmt.Sprint(i))); err != nil {
					waited.Add(1)
				}
			})
		}
		time.Sleep(time.Second)
		require.NoError(t, g.k.Stop(t.Context(), 3))
		patient := g.begin(t.Context(), "patient", keyed("strict", "k"))
		callers.Wait()
		require.Greater(t, waited.Load(), int32(80))
		assertOutcome(t, g.payWithin(time.Second, "late", keyed("strict", "k")), producer.ErrNotWritten, errcode.NotEnoughReplicas)

		time.Sleep(70 * time.Second) // a start takes at most 60 s
		require.NoError(t, g.payWithin(time.Second, "later"))
		require.NoError(t, g.k.Restart(t.Context(), 3))
		require.NoError(t, <-patient)
		require.Subset(t, g.paid(), []string{"299", "later", "patient"})
	}, fakebroker.Brokers(3), fakebroker.Config("default.replication.factor", "3"), fakebroker.TopicWith(strict))
}

func TestAPartitionThatIsGoneHoldsUpOnlyItsCalls(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		require.NoError(t, g.pay(t.Context(), "warm", keyed("shrinks", "k").To(2)))
		time.Sleep(time.Second) // for its markers
		_, err := admin.New(connect(t, g.k)).DeleteTopics(t.Context(), "shrinks")
		require.NoError(t, err)
		require.NoError(t, g.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "shrinks", Partitions: 1}))

		patient := g.begin(t.Context(), "patient", keyed("shrinks", "k").To(2))
		g.serveWithBadCalls(20, func(int) (producer.Record, error) { return producer.Record{}, nil })
		assertOutcome(t, <-patient, producer.ErrNotWritten)
	}, fakebroker.Topic("shrinks", 3))
}

func TestARefusedPrefixNamesTheACL(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		adm := admin.New(g.cl)
		for range 2 { // at the start, and while the sessions run
			began := time.Now()
			for range 3 {
				err := g.pay(t.Context(), "refused")
				assertOutcome(t, err, producer.ErrNotWritten, errcode.TransactionalIdAuthorizationFailed)
				require.ErrorContains(t, err, `needs Write on the transactional ids with the prefix "checkout-"`)
			}
			require.Less(t, time.Since(began), 5*time.Second)

			_, err := adm.CreateACLs(t.Context(), allowPrefix()...)
			require.NoError(t, err)
			g.warmUp()
			_, err = adm.DeleteACLs(t.Context(), acl.Filter{Name: "checkout-"})
			require.NoError(t, err)
		}
		require.NotContains(t, g.paid(), "refused")
	}, allowAll)
}

func TestACanceledCallOfAHealthyTransactionGetsItsResult(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		ctx, cancel := context.WithCancel(t.Context())
		open := g.begin(ctx, "open")
		queued := g.begin(ctx, "queued")
		cancel()
		require.NoError(t, <-open)
		assertOutcome(t, <-queued, producer.ErrNotWritten, context.Canceled)
		assertOutcome(t, g.pay(ctx, "late"), producer.ErrNotWritten, context.Canceled)
		require.Equal(t, []string{"open"}, g.paid()[4:])
	})
}

func TestACanceledCallOfASlowTransactionIsNotWritten(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		g.k.Inject(fault.Produce().Delay(time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		first := g.begin(t.Context(), "first")
		impatient, other := g.begin(ctx, "impatient"), g.begin(t.Context(), "other")
		assertOutcome(t, <-impatient, producer.ErrNotWritten, context.DeadlineExceeded)
		require.NoError(t, errors.Join(<-first, <-other))
		require.Equal(t, []string{"first", "other"}, g.paid()[4:])
	})
}

// Each transaction has a call that gives up, so an abort for each would starve the others.
func TestImpatientCallersDoNotStarveAPatientOne(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		g.k.Inject(fault.Produce().Delay(time.Second))
		var callers sync.WaitGroup
		defer callers.Wait()
		for i := range 100 {
			callers.Go(func() { _ = g.payWithin(time.Duration(i+1)*300*time.Millisecond, "impatient") })
		}
		synctest.Wait()
		require.NoError(t, g.payWithin(10*time.Second, "patient"))
	})
}

func TestACallerMayReuseItsRecordsAfterAnUnknownOutcome(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		g.warmUp()
		g.k.Inject(fault.On(wire.KeyEndTxn).Times(1).Delay(2 * time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		records := []producer.Record{text("orders", "original"), text("audit", "original")}
		assertOutcome(t, g.Send(ctx, records...), producer.ErrOutcomeUnknown, context.DeadlineExceeded)
		clear(records[0].Value)
		clear(records)
		require.NoError(t, g.pay(t.Context(), "next"))
		require.Equal(t, []string{"original", "next"}, g.paid()[4:])
	})
}

func TestAWriterFindsOutTheOutcomeOfALostResponse(t *testing.T) {
	for name, rule := range map[string]fault.Rule{
		"a commit":  fault.On(wire.KeyEndTxn).LoseResponse(),
		"a write":   fault.Produce().LoseResponse(),
		"a timeout": fault.Produce().Delay(25 * time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			withGateway(t, func(t *testing.T, g *gateway) {
				g.warmUp()
				lost := g.k.Inject(rule.Times(1))
				require.NoError(t, g.pay(t.Context(), "once"))
				require.Equal(t, 1, lost.Hits())
				require.Equal(t, []string{"once"}, g.paid()[4:])
			})
		})
	}
}
