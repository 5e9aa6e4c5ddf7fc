package sequences

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/record"
)

func batch(producer int64, sequence int32) Batch {
	return Batch{key: key{producer, "orders", 0}, first: sequence, next: record.AddSequence(sequence, 1)}
}

// admits reports whether a leader may append a batch of producer 0 that has just arrived.
func admits(k *Book, sequence, leaderEpoch int32) bool {
	k.Arrived(batch(0, sequence))
	_, ok := k.Admit(batch(0, sequence), Leader{Epoch: leaderEpoch}, time.Time{})
	return ok
}

func TestSequencesWrap(t *testing.T) {
	var k Book
	k.Acknowledged(batch(0, math.MaxInt32-1))
	k.Reset(1)
	require.False(t, admits(&k, 0, 1))
	require.True(t, admits(&k, math.MaxInt32, 1))
}

func TestTheLogDecidesOnceItKnowsTheProducer(t *testing.T) {
	var k Book
	k.Reset(1)
	require.True(t, admits(&k, 5, 1))
	require.False(t, admits(&k, 6, 1))
	k.Appended(batch(0, 5), Leader{Epoch: 1})
	require.True(t, admits(&k, 6, 1))
	require.False(t, admits(&k, 6, 2), "the next leader may not have the batch")
	k.Acknowledged(batch(0, 5))
	require.True(t, admits(&k, 9, 2))
	k.Reset(1)
	require.False(t, admits(&k, 9, 3))
}

func TestADuplicateFromASnapshotSettlesNothing(t *testing.T) {
	var k Book
	k.Acknowledged(batch(0, 9))
	k.Reset(1)
	require.True(t, admits(&k, 4, 1))
	k.Acknowledged(batch(0, 4))
	require.False(t, admits(&k, 11, 1))
	require.True(t, admits(&k, 10, 1))
}

func TestABookDropsOnlyUnusedEntries(t *testing.T) {
	var k Book
	for id := range int64(3 * maxEntries) {
		k.Acknowledged(batch(id+1, 0))
		if id%maxEntries == 0 {
			k.Acknowledged(batch(0, int32(id/maxEntries)))
		}
	}
	require.LessOrEqual(t, len(k.recent)+len(k.older), 2*maxEntries)
	k.Reset(1)
	require.False(t, admits(&k, 4, 1))
	require.True(t, admits(&k, 3, 1))
}
