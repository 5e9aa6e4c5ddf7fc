package machine

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Batches are taken and finished at random, beside a model that has only a state for each record.
func TestBatchesKeepKeysApartAndTheBacklogIsExact(t *testing.T) {
	start := time.Unix(1000, 0)
	for seed := range uint64(15) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		w := NewWork[int](Position{0, -1}, ByKey)
		var keys []byte
		var states []taskState
		var batches [][]Job[int]
		busy := map[byte]int{} // by key: records under way
		for range 150 {
			switch n := rnd.IntN(20); {
			case n < 11:
				key := byte(rnd.IntN(5))
				w.OfferAt(start.Add(time.Duration(len(keys))), []byte{key}, new(len(keys)), int(key)+1, Position{int64(len(keys) + 1), -1})
				keys, states = append(keys, key), append(states, offered)
			case n < 15:
				most, due := 1+rnd.IntN(6), rnd.IntN(len(keys)+3)
				var want, got []int
				for i, key := range keys {
					if states[i] == offered && busy[key] == 0 && i <= due && len(want) < most {
						want = append(want, i)
					}
				}
				var batch []Job[int]
				w.TakeBatch(start.Add(time.Duration(due)), func(taken Job[*int], _ int) bool {
					j := Job[int]{taken.Seq, *taken.Item}
					if len(batch) == most {
						return false
					}
					batch, got = append(batch, j), append(got, j.Item)
					states[j.Item] = running
					busy[keys[j.Item]]++
					return true
				})
				require.Equal(t, want, got, "seed %d", seed)
				batches = append(batches, batch)
			case n < 19 && len(batches) > 0:
				i := rnd.IntN(len(batches))
				batch := batches[i]
				batches = slices.Delete(batches, i, i+1)
				for _, at := range rnd.Perm(len(batch)) {
					w.Finish(batch[at].Seq)
					states[batch[at].Item] = finished
					busy[keys[batch[at].Item]]--
				}
			case n == 19:
				w.Drain()
				for len(states) > 0 && states[len(states)-1] == offered {
					keys, states = keys[:len(keys)-1], states[:len(states)-1]
				}
			}
			var want Backlog
			for i, key := range slices.Backward(keys) {
				if states[i] != offered {
					continue
				}
				if want.Offered++; busy[key] == 0 {
					want.Free, want.FreeBytes, want.At = want.Free+1, want.FreeBytes+int(key)+1, start.Add(time.Duration(i))
				}
			}
			frontier := slices.IndexFunc(append(slices.Clone(states), offered), func(s taskState) bool { return s != finished })
			if got := w.Backlog(); got != want || w.Frontier().Offset != int64(frontier) {
				t.Fatalf("seed %d: backlog %+v at %d, want %+v at %d", seed, got, w.Frontier().Offset, want, frontier)
			}
			if got := numFree(w); got != want.Free {
				t.Fatalf("seed %d: %d records are free, want %d", seed, got, want.Free)
			}
		}
	}
}

func numFree(w *Work[int]) int {
	free, _ := w.Free()
	return free
}
