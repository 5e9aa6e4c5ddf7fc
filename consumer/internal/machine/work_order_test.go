package machine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// keyedWork returns a Work with one record for each byte of keys. Its sequence numbers are its offsets.
func keyedWork(order Order, keys string) *Work[int] {
	w := NewWork[int](Position{}, order)
	for i := range len(keys) {
		w.Offer([]byte{keys[i]}, i, 1, Position{Offset: int64(i) + 1})
	}
	return w
}

func takeUpTo(w *Work[int], n int) (taken []int) {
	w.TakeBatch(time.Time{}, func(j Job[*int], _ int) bool {
		if len(taken) == n {
			return false
		}
		taken = append(taken, *j.Item)
		return true
	})
	return taken
}

func TestAFailedRecordBlocksItsPartitionUntilItIsFinishedOrOvertaken(t *testing.T) {
	w := keyedWork(ByPartition, "abcdef")
	require.Equal(t, []int{0, 1, 2}, takeUpTo(w, 3))
	for seq := range uint64(3) {
		w.Block(seq)
	}
	require.Equal(t, Backlog{Offered: 3}, w.Backlog())
	free, _ := w.Free()
	require.Zero(t, free)

	w.Finish(2) // a dead letter
	w.Finish(0)
	require.Empty(t, takeUpTo(w, 3))
	w.Finish(1)
	require.Equal(t, []int{3, 4}, takeUpTo(w, 2))

	w.Block(3)
	w.Overtake(4)
	w.Finish(4)
	w.Block(3) // its next attempt has failed too
	require.Equal(t, []int{5}, takeUpTo(w, 3))
}

func TestARecordBeforeTheBarrierStartsWhenItsKeyIsFree(t *testing.T) {
	w := keyedWork(ByPartition, "abacd")
	require.Equal(t, []int{0, 1}, takeUpTo(w, 2))
	w.Block(0)
	w.Overtake(1)
	w.Finish(1)
	require.Equal(t, []int{3}, takeUpTo(w, 1))
	w.Block(3)
	w.Finish(0)
	require.Equal(t, []int{2}, takeUpTo(w, 3))
}

func TestARestartRemovesTheBarrier(t *testing.T) {
	w := keyedWork(ByPartition, "ab")
	takeUpTo(w, 1)
	w.Block(0)
	w.Restart()
	w.Block(0) // a call from before the seek
	w.Offer(nil, 7, 1, Position{Offset: 8})
	require.Equal(t, []int{7}, takeUpTo(w, 3))
}

func TestByKeyAFailedRecordBlocksOnlyItsKey(t *testing.T) {
	w := keyedWork(ByKey, "aab")
	takeUpTo(w, 1)
	w.Block(0)
	require.Equal(t, []int{2}, takeUpTo(w, 3))
}
