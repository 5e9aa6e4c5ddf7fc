package fetch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// counted has all sums of an account.
type counted struct{ budget, fetched, pinned, resident, decoded int64 }

func (a *account) counted() counted {
	used, _ := a.budget.Used()
	return counted{used, a.fetched.Load(), a.pinned.Load(), a.budget.Resident().Load(), a.decoded.Load()}
}

func accountWith(budget int64) *account {
	limits := memory.State{Use: memory.Use{Budget: budget}, Ahead: 1000}
	return &account{budget: seam.NewBudget(budget).ForFetching(), limits: limits, pool: &pool{}}
}

func readingOf(b *block) *Reading { return &Reading{Chunk: &machine.Chunk{Owner: b}} }

func TestAResponseCountsOnceUntilItsLastRecordIsDone(t *testing.T) {
	a := accountWith(1 << 20)
	require.True(t, a.budget.TryAcquire(5000))
	b := a.newResponse(5000, 700)
	require.Equal(t, counted{budget: 700, fetched: 700, resident: 700}, a.counted())

	first, second := a.NewFootprint(newCell(at(0))), a.NewFootprint(newCell(at(1)))
	first.Add(readingOf(b), 10, true, 40)
	first.Add(readingOf(b), 20, true, 40)
	second.Add(readingOf(b), 5, true, 0)
	require.Equal(t, counted{budget: 700, fetched: 700, pinned: 700, resident: 780, decoded: 80}, a.counted())

	b.refer(-byReader)
	first.Release(10, 10)
	second.Release(0, 0)
	require.Equal(t, counted{pinned: 700, resident: 740, decoded: 40}, a.counted())
	first.Release(1, 19)
	require.Equal(t, counted{pinned: 700, resident: 740, decoded: 40}, a.counted())
	first.Update(memory.Stock{}, 0, 0)
	require.Zero(t, a.counted())
}

func TestRecordsOfADecompressedBatchDoNotKeepTheirResponse(t *testing.T) {
	a := accountWith(1 << 20)
	b := a.newResponse(0, 100)
	rd := readingOf(b)
	rd.decompressed = &block{account: a, bytes: 900, decompressed: true}
	rd.decompressed.refer(byReader)
	require.Equal(t, counted{budget: 1000, fetched: 1000, resident: 1000, decoded: 900}, a.counted())

	f := a.NewFootprint(newCell(at(0)))
	f.Add(rd, 10, rd.MayPin(), 0)
	rd.freeBatch()
	b.refer(-byReader)
	require.Equal(t, counted{resident: 900, decoded: 900}, a.counted())
	f.Release(0, 0)
	require.Zero(t, a.counted())
}

func TestPinnedResponsesHaveALimitWithoutABudget(t *testing.T) {
	a := accountWith(0)
	response := func(size int64) *Reading {
		require.True(t, a.budget.TryAcquire(size))
		return readingOf(a.newResponse(size, size))
	}
	require.False(t, readingOf(a.newResponse(0, 0)).MayPin(), "a small fetch has come although memory is short")

	f, first, second := a.NewFootprint(newCell(at(0))), response(1000), response(10)
	require.True(t, first.MayPin())
	f.Add(first, 10, true, 0)
	f.Add(first, 20, true, 0)
	require.True(t, first.MayPin(), "it is in memory anyway")
	require.False(t, second.MayPin())
	f.Release(5, 15)
	require.False(t, second.MayPin())
	f.Release(5, 20)
	require.True(t, second.MayPin())
	require.Equal(t, counted{budget: 1010, fetched: 1010}, a.counted())
}

func TestABufferComesBackWithItsLastChunkUnlessItIsKept(t *testing.T) {
	for _, keep := range []bool{false, true} {
		a := accountWith(0)
		b := a.newResponse(0, 0)
		b.buffer = a.pool.get(100)
		b.refer(byReader)
		b.refer(-byReader)
		require.Empty(t, a.pool.idle, "one chunk is left")
		b.kept.Store(keep)
		b.refer(-byReader)
		require.Equal(t, !keep, len(a.pool.idle) == 1)
	}
}
