package storage

import (
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Two logs of 100,000 bytes move at 10,000 bytes a second. The limit can change on the way, and a move that it stops can be given up.
func TestMovesKeepToTheirLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rate atomic.Int64
		rate.Store(10_000)
		m := testManager(t, vfs.NewMem(), func(o *ManagerOptions) {
			o.Dirs = []string{"d1", "d2", "d3"}
			o.MoveRate = func() float64 {
				if n := rate.Load(); n >= 0 {
					return float64(n)
				}
				return math.Inf(1)
			}
		})
		a, b := create(t, m, "a", 0), create(t, m, "b", 0)
		for range 100 {
			appendOK(t, a, batchOf(strings.Repeat("x", 930)))
			appendOK(t, b, batchOf(strings.Repeat("x", 930)))
		}
		move := func(l *Log, dir string) {
			require.NoError(t, m.Move(l.Partition(), dir, t0))
		}
		took := func(f func()) int {
			began := time.Now()
			f()
			return int(time.Since(began).Seconds())
		}
		require.InDelta(t, 20, took(func() {
			move(a, "d3")
			move(b, "d3")
			moved(m)
		}), 1)
		require.Equal(t, "d3", b.LogDir())

		rate.Store(0)
		move(a, "d1")
		time.Sleep(time.Hour)
		require.Equal(t, "d3", a.LogDir())
		rate.Store(-1)
		require.Zero(t, took(func() { moved(m) }))
		require.Equal(t, "d1", a.LogDir())

		rate.Store(0)
		move(a, "d2")
		synctest.Wait()
		require.Zero(t, took(func() { move(a, "d1") }), "it stays where it is")
		require.NoError(t, m.Close(-1, t0))
		require.Equal(t, "d1", a.LogDir())
	})
}
