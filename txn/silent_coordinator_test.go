package txn_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// apart is a session on three brokers. Its coordinator leads none of its partitions, and does not coordinate its group.
type apart struct {
	*testing.T
	k           *fakebroker.Cluster
	cl          *client.Client
	s           *txn.Session
	coordinator int32
	group       string
}

// newApart calls each of first before it places the partitions and the group.
func newApart(t *testing.T, level int16, first ...func(*apart)) *apart {
	k, _ := cluster(t, level, fakebroker.Brokers(3))
	a := &apart{T: t, k: k, cl: connect(t, k, client.RequestTimeout(30*time.Second), client.Logger(nil))}
	a.s = open(t, a.cl, "billing")
	a.coordinator = a.find(client.TransactionCoordinator, "billing")
	for _, f := range first {
		f(a)
	}
	for i := 0; a.group == "" || a.find(client.GroupCoordinator, a.group) == a.coordinator; i++ {
		a.group = fmt.Sprint("g", i)
	}
	for partition := range int32(2) {
		require.NoError(t, k.Reassign(t.Context(), "orders", partition, a.other(partition)))
		require.NoError(t, k.AwaitISR(t.Context(), "orders", partition, a.other(partition)))
	}
	for _, f := range apartCalls {
		require.NoError(t, a.do(f))
	}
	time.Sleep(time.Second) // for the markers
	return a
}

// other returns the first or the second broker that is not the coordinator.
func (a *apart) other(i int32) int32 { return (a.coordinator+i)%3 + 1 }

func (a *apart) find(kind client.CoordinatorKind, key string) int32 {
	nodes, errs, err := connect(a.T, a.k).Coordinators(a.Context(), kind, key)
	require.NoError(a, err)
	require.Empty(a, errs)
	return nodes[key].ID
}

func (a *apart) do(f func(*apart, context.Context, *txn.Tx) error) error {
	return a.s.Do(a.Context(), func(ctx context.Context, tx *txn.Tx) error { return f(a, ctx, tx) })
}

var apartCalls = map[string]func(*apart, context.Context, *txn.Tx) error{
	"records": func(_ *apart, ctx context.Context, tx *txn.Tx) error { return tx.Submit(ctx, text("orders", "x"), nil) },
	"records for all other brokers": func(_ *apart, ctx context.Context, tx *txn.Tx) error {
		if err := tx.Submit(ctx, text("orders", "x").To(1), nil); err != nil {
			return err
		}
		return tx.Submit(ctx, text("orders", "x"), nil)
	},
	"offsets": func(a *apart, ctx context.Context, tx *txn.Tx) error {
		return tx.SendOffsets(ctx, a.group, groupmember.Generation{}, at(7))
	},
}

func TestASilentCoordinatorCostsOnlyItsFailover(t *testing.T) {
	wiretest.LongTest(t)
	for name, call := range apartCalls {
		for _, after := range wiretest.Effort(t, []time.Duration{0}, []time.Duration{0, 2 * time.Second, 7 * time.Second}) {
			t.Run(fmt.Sprint(name, " after ", after), func(t *testing.T) {
				inBubbles(t, func(t *testing.T, level int16) {
					a := newApart(t, level)
					require.NoError(t, a.k.Pause(t.Context(), a.coordinator))
					time.Sleep(after)

					began := time.Now()
					require.NoError(t, a.do(call))
					t.Logf("Do has taken %s", time.Since(began))
					require.LessOrEqual(t, time.Since(began), 13*time.Second)

					require.NoError(t, a.k.Resume(t.Context(), a.coordinator))
					time.Sleep(time.Minute)
					want := 3 // two are from newApart
					if name == "offsets" {
						want = 2
					}
					require.Len(t, committed(t, a.cl, "orders"), want)
				})
			})
		}
	}
}

// Another producer of the client has a request on the same connection, behind that of the transaction.
func TestASilentCoordinatorHoldsNoOtherProducerBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newApart(t, 2)
		p, err := producer.New(a.cl)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), text("orders", "plain"))
		require.NoError(t, err)
		require.NoError(t, a.k.Pause(t.Context(), a.coordinator))

		began, done := time.Now(), make(chan error)
		go func() { done <- a.do(apartCalls["records"]) }()
		time.Sleep(time.Second)
		_, err = p.Send(t.Context(), text("orders", "plain"))
		require.NoError(t, err)
		require.NoError(t, <-done)
		require.LessOrEqual(t, time.Since(began), 13*time.Second)
		require.NoError(t, a.k.Resume(t.Context(), a.coordinator))
	})
}

// moveCoordinator makes a healthy broker hand the session's id to another one. The session is not told.
func (a *apart) moveCoordinator(to int32) {
	for partition := range int32(3) {
		if a.k.Leader("__transaction_state", partition) == a.coordinator {
			require.NoError(a, a.k.MoveLeader(a.Context(), "__transaction_state", partition, to))
		}
	}
	time.Sleep(time.Second)
	require.Equal(a, to, a.find(client.TransactionCoordinator, "billing"))
}

// The partition's leader has no connection to the new coordinator, and refuses the request when it cannot make one. If
// that coordinator was the controller too, the retry comes just before the failover.
func TestACoordinatorMovesAndThenGoesSilent(t *testing.T) {
	for _, step := range []int32{0, 1} { // with 0, other(1) is the controller
		synctest.Test(t, func(t *testing.T) {
			a := newApart(t, 2, func(a *apart) {
				start := (a.k.Controller()+step)%3 + 1
				a.moveCoordinator(start)
				a.coordinator = start
			})
			require.Equal(t, step == 0, a.k.Controller() == a.other(1))
			a.moveCoordinator(a.other(1))

			require.NoError(t, a.k.Pause(t.Context(), a.other(1)))
			began := time.Now()
			require.NoError(t, a.do(apartCalls["records"]))
			t.Logf("Do has taken %s", time.Since(began))
			require.LessOrEqual(t, time.Since(began), 13*time.Second)
			require.NoError(t, a.k.Resume(t.Context(), a.other(1)))
		})
	}
}

func TestASlowBrokerGetsATransactionsRequestOnce(t *testing.T) {
	wiretest.LongTest(t)
	for name, key := range map[string]wire.Key{"records": wire.KeyProduce, "offsets": wire.KeyTxnOffsetCommit} {
		for _, coordinator := range []string{"stays", "has moved", "moves", "has stopped"} {
			t.Run(name+", the coordinator "+coordinator, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					a := newApart(t, 2)
					switch coordinator {
					case "has moved":
						a.moveCoordinator(a.other(1))
					case "moves":
						time.AfterFunc(5*time.Second, func() { a.moveCoordinator(a.other(1)) })
					case "has stopped":
						require.NoError(t, a.k.Stop(t.Context(), a.coordinator))
						a.cl.RefreshMetadata()
						time.Sleep(5 * time.Second)
					}

					slow := a.k.Inject(fault.On(key).Delay(20 * time.Second))
					require.NoError(t, a.do(apartCalls[name]))
					require.EqualValues(t, 1, slow.Hits())
				})
			})
		}
	}
}

func TestAShortTimeoutWarnsOnlyWhereItCanEndTheSession(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		k, _ := cluster(t, level)
		var log wiretest.Log
		cl := connect(t, k, client.RequestTimeout(30*time.Second), client.Logger(log.Logger(slog.LevelWarn)))
		open(t, cl, "advised", txn.TransactionTimeout(35*time.Second))
		require.Empty(t, log.String())

		open(t, cl, "short", txn.TransactionTimeout(10*time.Second))
		require.Len(t, log.Lines("level=WARN"), int(2-level))

		log.Reset()
		open(t, cl, "too short", txn.TransactionTimeout(2*time.Second))
		require.Len(t, log.Lines("restart of a broker"), 1)
	})
}
