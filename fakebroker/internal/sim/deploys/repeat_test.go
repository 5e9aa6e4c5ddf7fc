//go:build explore

package deploys

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// Only an older release repeats part of a key, so no seed shows that this invariant can fail.
func TestARepeatThatStopsHalfwayIsFound(t *testing.T) {
	m := &member{release: release{Way: "Run", Topics: []string{"orders"}}}
	w := &world{program: program{KeyIsDown: true, Releases: []release{m.release}}}
	for id := range 9 { // 0, 4 and 8 update one row
		w.records = append(w.records, &record{TopicPartition: consumer.TopicPartition{Topic: "orders"},
			id: id, offset: int64(id), owed: true, done: true, everDone: true})
	}
	require.Nil(t, w.missing())

	w.noteRepeat(m, w.records[0])
	w.noteRepeat(m, w.records[4])
	require.Same(t, w.records[8], w.missing())

	w.noteRepeat(m, w.records[8])
	require.Nil(t, w.missing())
}
