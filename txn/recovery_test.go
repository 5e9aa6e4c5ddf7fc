package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The consumer reports a failure that lasts for a minute, and goes on retrying. So must Pipe.
func TestPipeOutlastsCoordinatorThatLoadsForMinutes(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(10)
		loading := p.k.Inject(fault.On(wire.KeyOffsetFetch).Error(errcode.CoordinatorLoadInProgress))
		w := p.start("tx", "consumer", nil)
		select {
		case <-w.ended:
			t.Fatalf("Pipe has returned: %v", w.err)
		case <-time.After(150 * time.Second):
		}
		loading.Remove()
		p.await(10)
		w.stop(t)
		p.once()
	})
}

func TestUnknownServerErrorDoesNotEndTheSession(t *testing.T) {
	bothKinds(t, func(t *testing.T, level int16) {
		for _, key := range []wire.Key{wire.KeyEndTxn, wire.KeyAddOffsetsToTxn, wire.KeyTxnOffsetCommit} {
			synctest.Test(t, func(t *testing.T) {
				k, cl := cluster(t, level)
				s := open(t, cl, "tx")
				k.Inject(fault.On(key).Error(errcode.UnknownServerError).Times(3))
				rounds(t, cl, s, 2, func(err error) { require.NoError(t, err, "%s", key) })
			})
		}
	})
}

// While the error lasts, the commit may be written or not. The session learns which when the coordinator is well again.
func TestLastingUnknownServerErrorLeavesTheCommitOpen(t *testing.T) {
	bothKinds(t, func(t *testing.T, level int16) {
		synctest.Test(t, func(t *testing.T) {
			k, cl := cluster(t, level)
			s := open(t, cl, "tx")
			broken := k.Inject(fault.On(wire.KeyEndTxn).Error(errcode.UnknownServerError))
			tx, err := s.Begin(t.Context())
			require.NoError(t, err)
			submit(t, tx, "orders", "a")
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			err = tx.Commit(ctx)
			require.Equal(t, txn.OutcomeUnknown, txn.Class(err), "%v", err)
			require.ErrorContains(t, err, "UNKNOWN_SERVER_ERROR")
			broken.Remove()
			require.NoError(t, tx.Commit(t.Context()))
			require.Equal(t, []string{"a"}, committed(t, cl, "orders"))
		})
	})
}

func TestSessionFindsReplacedTopic(t *testing.T) {
	bothKinds(t, func(t *testing.T, level int16) {
		synctest.Test(t, func(t *testing.T) {
			spec := fakebroker.TopicSpec{Name: "t", Partitions: 1, Replicas: 3}
			k, cl := cluster(t, level, fakebroker.Brokers(3), fakebroker.TopicWith(spec))
			require.NoError(t, k.MoveLeader(t.Context(), "t", 0, k.Leader("t", 0)%3+1))
			s := open(t, cl, "tx")
			commit := func(value string) {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				require.NoError(t, s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
					return tx.Submit(ctx, text("t", value), nil)
				}))
			}
			commit("old")
			time.Sleep(time.Second) // a marker that reaches the new topic makes it expect sequence 0, which costs an abort
			adm := admin.New(connect(t, k))
			for old := k.Leader("t", 0); k.Leader("t", 0) == old; {
				_, err := adm.DeleteTopics(t.Context(), "t")
				require.NoError(t, err)
				require.NoError(t, k.CreateTopic(t.Context(), spec))
			}
			commit("a")
			commit("b")
			time.Sleep(time.Second) // for the markers
			require.Equal(t, []string{"a", "b"}, committed(t, cl, "t"))
		})
	})
}
