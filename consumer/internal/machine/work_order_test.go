package machine

import (
	"math/rand/v2"
	"slices"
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
	require.Zero(t, w.NumFree())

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

// The same script runs on a Work that always looks at keys, and on one that does so only when they matter.
func TestIgnoringKeysUntilAFailureTakesTheSameRecords(t *testing.T) {
	sorted, unsorted := 0, 0
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		var keys [][]byte
		eager, lazy := NewWork[int](Position{}, ByPartition), NewWork[int](Position{}, ByPartition)
		lazy.KeyOf = func(i *int) []byte { return keys[*i] }
		both := func(step func(*Work[int])) { step(eager); step(lazy) }
		var unfinished []int

		for step := range 200 {
			keyed := lazy.keyed
			switch n := r.IntN(100); {
			case n < 40:
				for range r.IntN(8) {
					keys = append(keys, [][]byte{nil, {1}, {2}, {3}, {4}}[r.IntN(5)])
					i := len(keys) - 1
					both(func(w *Work[int]) { w.Offer(keys[i], i, 1+i%7, Position{Offset: int64(i) + 1}) })
				}
			case n < 65:
				most := 1 + r.IntN(10)
				taken := takeUpTo(eager, most)
				require.Equal(t, taken, takeUpTo(lazy, most), "seed %d, step %d", seed, step)
				unfinished = append(unfinished, taken...)
			case n < 98:
				failing := n > 90
				unfinished = slices.DeleteFunc(unfinished, func(i int) bool {
					if failing && r.IntN(2) == 0 {
						both(func(w *Work[int]) { w.Block(uint64(i)) })
						return false
					}
					both(func(w *Work[int]) { w.Overtake(uint64(i)); w.Finish(uint64(i)) })
					return true
				})
			case n == 98:
				both((*Work[int]).Drain)
				keys = keys[:int(eager.first)+eager.Len()]
			default:
				both((*Work[int]).Restart)
			}

			require.Equal(t, eager.Frontier(), lazy.Frontier(), "seed %d, step %d", seed, step)
			require.Equal(t, eager.Running(), lazy.Running(), "seed %d, step %d", seed, step)
			if lazy.keyed || lazy.Running() == 0 { // during a batch, the later records of its keys count as free
				require.Equal(t, eager.Backlog(), lazy.Backlog(), "seed %d, step %d", seed, step)
			}
			if lazy.keyed && !keyed {
				sorted++
			} else if keyed && !lazy.keyed {
				unsorted++
			}
		}
	}
	require.Greater(t, min(sorted, unsorted), 300)
}
