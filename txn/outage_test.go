package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// outage cuts the network at the next request of one kind.
type outage struct {
	key     wire.Key
	applied bool // the broker has got the request, and only its response is cut off
	lasts   time.Duration
}

func (o outage) String() string {
	return fmt.Sprintf("%s applied=%t for %s", o.key, o.applied, o.lasts)
}

// arm returns a channel that is closed when the outage has ended.
func (o outage) arm(k *fakebroker.Cluster) <-chan struct{} {
	healed := make(chan struct{})
	cut := func(fault.Point) {
		drop := k.Net().Drop(1, fakebroker.Clients)
		time.AfterFunc(o.lasts, func() {
			drop.Heal()
			close(healed)
		})
	}
	if rule := fault.On(o.key).Times(1); o.applied {
		k.Inject(rule.OnAnswer(cut))
	} else {
		k.Inject(rule.OnArrival(cut).Hang())
	}
	return healed
}

// lostCommit outlasts transaction.timeout.ms, so the broker aborts the transaction.
var lostCommit = outage{key: wire.KeyEndTxn, lasts: 90 * time.Second}

// outages has each request of a session's first transaction. The quick sample has only the commit.
func outages(t *testing.T, level int16) (all []outage) {
	keys := []wire.Key{wire.KeyMetadata, wire.KeyFindCoordinator, wire.KeyProduce, wire.KeyTxnOffsetCommit, wire.KeyEndTxn}
	if level < 2 {
		keys = append(keys, wire.KeyAddPartitionsToTxn, wire.KeyAddOffsetsToTxn)
	}
	for _, key := range keys {
		for _, lasts := range []time.Duration{5 * time.Second, 90 * time.Second, 10 * time.Minute} {
			all = append(all, outage{key, false, lasts}, outage{key, true, lasts})
		}
	}
	return wiretest.Effort(t, []outage{lostCommit, {wire.KeyEndTxn, true, 90 * time.Second}}, all)
}

func TestASessionWorksOrHasEndedAfterAnOutage(t *testing.T) {
	bothKinds(t, func(t *testing.T, level int16) {
		for _, o := range outages(t, level) {
			for _, deadline := range []time.Duration{0, 2 * time.Second} {
				t.Run(fmt.Sprint(o, " deadline=", deadline), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { doThrough(t, level, o, deadline) })
				})
			}
		}
	})
}

// doThrough compares what Do and Committed report about a transaction in an outage with what readers see.
func doThrough(t *testing.T, level int16, o outage, deadline time.Duration) {
	k, reader := cluster(t, level)
	s := open(t, connect(t, k, client.RequestTimeout(30*time.Second), client.Logger(nil)), "billing")
	healed := o.arm(k)
	ctx := t.Context()
	if deadline > 0 {
		ctx = within(t, deadline)
	}
	var first *txn.Tx
	err := s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		first = tx
		return errors.Join(tx.Submit(ctx, text("audit", "first"), nil), tx.SendOffsets(ctx, "g", groupmember.Generation{}, at(7)))
	})
	<-healed

	next := s.Do(within(t, time.Minute), writing("next", 0))
	reported, unknown := first.Committed(within(t, time.Minute))
	t.Logf("first: %s, next: %s, outcome known: %t", txn.Class(err), txn.Class(next), unknown == nil)
	if next != nil {
		require.Equal(t, txn.Fenced, txn.Class(next), "%v", next)
		require.Greater(t, o.lasts, s.Config().Timeout, "only a timeout may end the session: %v", next)
		require.NoError(t, open(t, reader, "billing").Do(t.Context(), writing("next", 0)))
	}

	visible := committed(t, reader, "audit")
	isCommitted := slices.Equal(visible, []string{"first", "next"})
	if !isCommitted {
		require.Equal(t, []string{"next"}, visible)
	}
	require.Equal(t, isCommitted, offsetOf(t, reader, "g") == 7, "the offset goes with the record")
	if txn.Class(err) != txn.OutcomeUnknown {
		require.Equal(t, isCommitted, err == nil, "Do has returned %v", err)
	}
	if unknown == nil {
		require.Equal(t, isCommitted, reported)
	} else {
		require.ErrorIs(t, unknown, txn.ErrFenced, "only a session that has ended cannot find out")
	}
}

// leaveInDoubt returns a transaction whose Commit has given up without a response.
func leaveInDoubt(t *testing.T, s *txn.Session) *txn.Tx {
	tx, err := s.Begin(t.Context())
	require.NoError(t, err)
	submit(t, tx, "audit", "first")
	require.ErrorIs(t, tx.Commit(within(t, time.Second)), txn.ErrOutcomeUnknown)
	return tx
}

func TestACallerThatReturnsLearnsThatItsCommitWasRefused(t *testing.T) {
	for name, check := range map[string]func(*testing.T, context.Context, *txn.Tx){
		"Abort": func(t *testing.T, ctx context.Context, tx *txn.Tx) { require.NoError(t, tx.Abort(ctx)) },
		"Commit": func(t *testing.T, ctx context.Context, tx *txn.Tx) {
			err := tx.Commit(ctx)
			require.ErrorIs(t, err, txn.ErrTimedOut)
			require.Equal(t, txn.Abortable, txn.Class(err))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, cl := cluster(t, 2)
				s := open(t, cl, "billing")
				lostCommit.arm(k)
				tx := leaveInDoubt(t, s)
				check(t, within(t, 3*time.Minute), tx)
				require.Equal(t, "aborted", outcome(tx))
				require.NoError(t, s.Do(within(t, time.Second), writing("next", 0)))
			})
		})
	}
}

// The second Commit gives up between two attempts, when no EndTxn can have been applied.
func TestACommitThatIsLeftTwiceStillEnds(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level)
		s := open(t, cl, "billing")
		var delayed atomic.Bool
		loading := k.Inject(fault.On(wire.KeyEndTxn).Error(errcode.CoordinatorLoadInProgress).OnArrival(func(fault.Point) {
			if !delayed.Swap(true) {
				time.Sleep(2 * time.Second)
			}
		}))
		tx := leaveInDoubt(t, s)
		require.ErrorIs(t, tx.Commit(within(t, 5*time.Second)), txn.ErrOutcomeUnknown)
		loading.Remove()
		require.NoError(t, s.Do(within(t, time.Minute), writing("next", 0)))
		require.Equal(t, []string{"first", "next"}, committed(t, cl, "audit"))
	})
}

func TestAPipeContinuesWhereOneHasLeftItsCommit(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(10)
		healed := lostCommit.arm(p.k)
		w := p.start("tx", "consumer", nil)
		time.Sleep(10 * time.Second)
		w.cancel()
		<-w.ended
		require.ErrorIs(t, w.err, txn.ErrOutcomeUnknown)
		<-healed

		require.ErrorIs(t, w.s.Pipe(within(t, time.Minute), w.c, passOn), context.DeadlineExceeded)
		w.close(t)
		p.once()
	})
}
