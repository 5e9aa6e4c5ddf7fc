package journal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheSenderWaitsForAsManyRowsAsThereWereCallers(t *testing.T) {
	q := newQueue(0)
	commit := func(size int) bool {
		q.committed(q.enter(), row{n: q.top + 1, records: make([]byte, size)})
		return q.gathered()
	}
	commit(1)
	q.arrived(1)
	require.True(t, commit(1), "a single caller never waits")
	commit(1)
	commit(1)
	q.arrived(3)
	require.False(t, commit(1), "one of three callers is missing")
	require.True(t, commit(1))
	q.arrived(6)
	require.True(t, commit(maxBatch), "the transaction is full")
}
