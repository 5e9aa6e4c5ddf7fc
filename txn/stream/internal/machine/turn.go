package machine

import (
	"encoding/binary"

	"github.com/ottla-kafka/ottla/consumer"
)

// turnHeader is the last header of a record that its reader sorts. Its value is four varints:
//
//	task | sent | sent - time | time - floor
const turnHeader = "__stream.turn"

// turn is the place of a record among those of all upstream tasks.
type turn struct {
	task int32
	// time is the highest event time that the task had written by then. So a late record stays behind its predecessors.
	time  int64
	floor int64 // the task had written all records below this event time, as in a mark
	sent  int64 // the task's clock
}

// linger is how long a sorted record waits for an older one that is still on the way from its producer to an input.
const linger = 200

// patience is how much longer it lets older records go first that have come meanwhile. So slow producers, and workers
// whose clocks disagree a little, do not disturb the order of steady traffic.
const patience = 2000

// maxSortedTasks is the most tasks whose progress fits beside an offset; see lanes.metadata.
const maxSortedTasks = 500

func (t turn) append(b []byte) []byte {
	for _, n := range [...]int64{int64(t.task), t.sent, t.sent - t.time, t.time - t.floor} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// turnOf returns the turn of a record. ok is false if its writer does not sort, or is no task.
func turnOf(r *consumer.Record, tasks int) (t turn, ok bool) {
	if len(r.Headers) == 0 || r.Headers[len(r.Headers)-1].Key != turnHeader {
		return t, false
	}
	var numbers [4]int64
	rest := r.Headers[len(r.Headers)-1].Value
	for i := range numbers {
		n, size := binary.Varint(rest)
		if size <= 0 {
			return t, false
		}
		numbers[i], rest = n, rest[size:]
	}
	t = turn{task: int32(numbers[0]), sent: numbers[1], time: numbers[1] - numbers[2]}
	t.floor = t.time - numbers[3]
	return t, numbers[0] >= 0 && numbers[0] < int64(tasks)
}

// withoutTurn returns the headers of a record that has a turn, as the application has written them.
func withoutTurn(headers consumer.Headers) consumer.Headers {
	if last := len(headers) - 1; last > 0 {
		return headers[:last:last]
	}
	return nil
}

// sorts reports whether this program wants the records of a feed in the order of their turns.
func (l *Layout) sorts(f *Feed) bool {
	return f.sorted && !l.Plan.ArrivalOrder && l.Tasks <= maxSortedTasks
}

// TooManyToSort reports whether only the number of tasks keeps records from being sorted.
func (l *Layout) TooManyToSort() bool {
	for _, f := range l.Plan.Inputs {
		if f.sorted && !l.Plan.ArrivalOrder && !l.sorts(f) {
			return true
		}
	}
	return false
}

// marked reports whether the writers of a feed send marks.
func (l *Layout) marked(f *Feed) bool { return f.marked || l.sorts(f) }

// Sorted returns the repartition topics that this program sorts.
func (l *Layout) Sorted() (topics []string) {
	for _, f := range l.Plan.Inputs {
		if l.sorts(f) {
			topics = append(topics, f.Topic)
		}
	}
	return topics
}

// sorts reports whether the records of a feed are sorted now.
func (t *Task) sorts(f *Feed) bool { return t.layout.sorts(f) && !t.Unsorted[f.Topic] }
