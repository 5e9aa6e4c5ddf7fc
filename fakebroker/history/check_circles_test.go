package history

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALongCircleNeedsNoDeepStack(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(1 << 20))
	after := make([][]int, 50_000)
	for n := range after {
		after[n] = []int{(n + 1) % len(after)}
	}
	found := components(after)
	require.Len(t, found, 1)
	require.Equal(t, len(after), len(found[0]))
}
