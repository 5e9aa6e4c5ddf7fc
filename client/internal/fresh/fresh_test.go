package fresh_test

import (
	"bytes"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/fresh"
)

var sizes = []int{0, 1, 32<<10 - 1, 32 << 10, 32<<10 + 1, 100_000, 1<<20 + 1}

func TestBuffersAreSeparateAndSurviveACollection(t *testing.T) {
	fill := func(n int, with byte) []byte {
		b := fresh.Bytes(n)
		require.Len(t, b, n)
		require.Equal(t, n, cap(b))
		for i := range b {
			b[i] = with
		}
		return b
	}
	var kept [][]byte
	for i, n := range sizes {
		kept = append(kept, fill(n, byte(i)))
	}
	runtime.GC()
	for _, n := range sizes {
		fill(n, 0xff) // would get the memory of a buffer that was freed too early
	}
	for i, b := range kept {
		require.Equal(t, len(b), bytes.Count(b, []byte{byte(i)}), "buffer of %d bytes", len(b))
	}
}

// If this fails with a new release of Go, Bytes writes beyond its memory.
func TestTheStringOfABuilderBeginsAllItsMemory(t *testing.T) {
	address := func(s string) uintptr { return reflect.ValueOf(s).Pointer() }
	for _, n := range sizes[1:] {
		var b strings.Builder
		b.Grow(n)
		b.WriteByte(0)
		first := b.String()
		b.Write(make([]byte, n-1))
		require.Equal(t, address(first), address(b.String()), "%d bytes", n)
	}
}
