package txn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A pipe gets no signal when positions move past markers, so it polls; once a second when it is idle.
func TestAnIdlePipeLooksEverLessOften(t *testing.T) {
	waits := func(every time.Duration) (ms []int64) {
		p := &pipe{o: newPipeOptions([]PipeOption{CommitEvery(every), nil})}
		for p.idle = range 6 {
			ms = append(ms, p.wait().Milliseconds())
		}
		return ms
	}
	require.Equal(t, []int64{100, 200, 400, 800, 1000, 1000}, waits(100*time.Millisecond))
	require.Equal(t, []int64{2000, 2000, 2000, 2000, 2000, 2000}, waits(2*time.Second))
}
