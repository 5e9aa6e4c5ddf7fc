package heap

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyAHeapThatFillsWithDataGetsSpareMemory(t *testing.T) {
	const mib = 1 << 20
	before := cycle{live: 2 * mib, allocated: 100 * mib}
	require.Equal(t, 800, percent(before, cycle{3 * mib, 102 * mib}, 1000*mib))
	require.Equal(t, 200, percent(before, cycle{16 * mib, 120 * mib}, 1000*mib))
	require.Equal(t, 100, percent(before, cycle{500 * mib, 600 * mib}, 1000*mib), "as the memory limit assumes")
	require.Equal(t, 100, percent(before, cycle{3 * mib, 102 * mib}, 16*mib), "a small container")
	require.Equal(t, 100, percent(before, cycle{3 * mib, 102 * mib}, 0), "on disk")
	require.Equal(t, 100, percent(before, cycle{3 * mib, 108 * mib}, 1000*mib), "mostly garbage")
}

func TestEachPageIsMappedOnce(t *testing.T) {
	var calls []string
	p := pager{system: func(from, to uintptr, huge bool) time.Duration {
		calls = append(calls, fmt.Sprint(from>>10, to>>10, huge))
		return 0
	}}
	for _, block := range [][2]uintptr{{1600, 1700}, {1700, 1792}, {1792, 2100}, {8, 16}, {2100, 4096}, {9000, 9001}} {
		p.prepare(block[0]<<10, block[1]<<10)
	}
	require.Equal(t, []string{"1536 1792 false", "1792 2048 false", "2048 4096 true", "8960 9216 false"}, calls)
}

func TestSlowHugePagesAreTriedLessOften(t *testing.T) {
	var tried []uintptr
	p := pager{system: func(from, _ uintptr, huge bool) time.Duration {
		if huge {
			tried = append(tried, from/hugePage)
		}
		if from < 12*hugePage {
			return slowHugePage
		}
		return 0
	}}
	p.prepare(0, 45*hugePage)
	require.Equal(t, []uintptr{0, 9, 42, 43, 44}, tried)

	tried, p.small = nil, true
	p.prepare(45*hugePage, 50*hugePage)
	require.Empty(t, tried)
}

func TestPrepareChangesNoByte(t *testing.T) {
	if system == nil {
		t.Skip("memory is mapped ahead only on Linux, and not with the tag purego")
	}
	process.Store(&pager{system: system})
	defer process.Store(nil)
	block := bytes.Repeat([]byte{7}, 2*hugePage)
	Prepare(block)
	require.NotZero(t, process.Load().mapped.Load())
	require.Equal(t, len(block), bytes.Count(block, []byte{7}))
}
