package txn_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
)

// A broker of Apache Kafka verifies with the transaction coordinator one request of a transactional.id at a time, and
// refuses another one that comes meanwhile, which costs the transaction a back-off of 100 ms. So offsets are sent when
// the records before them are acknowledged.
func TestOffsetsDoNotMeetRecordsAtTheBroker(t *testing.T) {
	everyLevel(t, func(t *testing.T, level int16) {
		synctest.Test(t, func(t *testing.T) {
			k, cl := cluster(t, level)
			s := open(t, cl, "tx")
			together := meetings(k)
			for range 3 {
				require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
					submit(t, tx, "orders", "x")
					time.Sleep(10 * time.Millisecond) // the record is on its way
					return tx.SendOffsets(ctx, "g", groupmember.Generation{}, at(1))
				}))
			}
			require.Zero(t, together.Load())
			require.EqualValues(t, 1, offsetOf(t, cl, "g"))
		})
	})
}

func TestAPipesOffsetsDoNotMeetItsRecords(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		together := meetings(p.k)
		w := p.start("a", "classic", nil, txn.CommitRecords(1))
		p.write(5)
		p.once()
		require.Zero(t, together.Load())
		w.stop(t)
	})
}

// meetings counts how often records and offsets of a transaction are at the broker at the same time.
func meetings(k *fakebroker.Cluster) *atomic.Int32 {
	var records, offsets, together atomic.Int32
	watch := func(r fault.Rule, own, other *atomic.Int32) {
		k.Inject(r.TransactionalID("tx", "a").OnArrival(func(fault.Point) {
			own.Add(1)
			time.Sleep(10 * time.Millisecond)
			together.Add(other.Load())
			time.Sleep(10 * time.Millisecond)
		}).OnAnswer(func(fault.Point) { own.Add(-1) }))
	}
	watch(fault.Produce(), &records, &offsets)
	watch(fault.On(wire.KeyTxnOffsetCommit), &offsets, &records)
	return &together
}
