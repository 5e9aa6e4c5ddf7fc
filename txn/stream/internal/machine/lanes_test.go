package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Each task has written all its records before the next one began, and all are from the same hour.
func TestTheWorstSkewNeedsBoundedMemoryAndOnePassForEachTask(t *testing.T) {
	const tasks, each, fetch, budget = 4, 5000, 50, 400 * heldOverhead
	var log []consumer.Record
	for task := range int32(tasks) {
		for n := range int64(each) {
			at := turn{task: task, time: n*tasks + int64(task), sent: 1}
			log = append(log, consumer.Record{Offset: int64(len(log)),
				Headers: consumer.Headers{{Key: turnHeader, Value: at.append(nil)}}})
		}
		last := mark{task: task, caughtUp: 1000}.record("r")
		log = append(log, consumer.Record{Offset: int64(len(log)), Value: last.Value, Headers: last.Headers})
	}
	l := &Layout{Plan: &Plan{Options: Options{HeldBudget: budget}}, Tasks: tasks}
	in, err := newInput(client.TopicPartition{}, &Feed{Writer: &Node{}, sorted: true}, nil, l)
	require.NoError(t, err)
	position, fetched := 0, 0
	for next := int64(0); next < tasks*each; {
		in.look(0)
		in.sort(&merge{}, 2000)
		require.LessOrEqual(t, in.lanes.bytes+in.lanes.takenBytes, 3*budget+2*tasks*heldOverhead)
		if in.hasHead() {
			require.Equal(t, next, in.heldHead().turn.time)
			in.pop()
			next++
			continue
		}
		if to, moved := in.Seek(); moved {
			position = int(to.Offset)
		}
		require.Less(t, position, len(log), "the input waits for more than the log has")
		records := log[position:min(position+fetch, len(log))]
		in.Add(records, 2000)
		position, fetched = position+len(records), fetched+len(records)
	}
	require.Less(t, fetched, tasks*len(log))
}
