package machine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

// A partition of a repartition topic mixes the records of all upstream tasks. In a backlog one of them runs ahead, and
// its timestamps would close the windows of the others. So each task writes marks to all partitions, in the same
// transactions as its records. Downstream time does not pass the lowest mark.
//
// A task whose input is quiet has an old time, and must not hold the others back. So a reader notes its highest time T,
// and the clock C. A task that is caught up at C can send nothing below T, except for records that came late. It then
// counts as being at T.
//
// An idle application writes no marks. A reader that waits says so in the marks of its own task. Every task reads
// those, and responds when it is caught up. The exception is a task without a partition of the topic. It reads no
// requests, so it always writes a mark each second.

// markHeader is the only header of a mark. Its key is null, and its value is
//
//	version (1) | task (4) | time (8) | caught up (8) | wanted (8) | time (8) | due (8)
//
// Only an earlier release reads the second time. The last field is left out if it is zero; see chain.go.
const markHeader = "__stream.mark"

const markVersion = 1

// slowestMarks is the interval of marks for many tasks.
const slowestMarks = 1000

// markEvery returns the length of the slots of the clock in which a task writes one mark to a topic. Each goes to all
// partitions, so it grows with the square of the tasks. That keeps a topic at 400 marks a second up to 20 tasks.
func (l *Layout) markEvery() int64 {
	tasks := int64(l.Tasks)
	return max(min(tasks*tasks*1000/400, slowestMarks), l.Plan.CommitEvery)
}

// mark is the content of a mark.
type mark struct {
	task int32
	order.Mark
	wanted int64 // a reader of this topic waits until all tasks are caught up at this time; 0 if none does
}

// IsMark reports whether a record of a repartition topic is a mark.
func IsMark(r *consumer.Record) bool {
	return r.Key == nil && len(r.Headers) == 1 && r.Headers[0].Key == markHeader
}

// record encodes the mark for a repartition topic.
func (m mark) record(topic string) producer.Record {
	b := binary.BigEndian.AppendUint32([]byte{markVersion}, uint32(m.task))
	b = AppendNumbers(b, m.Time, m.CaughtUp, m.wanted, m.Time)
	if m.Due != 0 {
		b = AppendNumbers(b, m.Due)
	}
	return producer.Record{Topic: topic, Value: b, Headers: producer.Headers{{Key: markHeader, Value: []byte{}}}}
}

func decodeMark(b []byte, tasks int32) (m mark, err error) {
	if len(b) < 29 || b[0] != markVersion {
		return m, fmt.Errorf("it is no time mark of format %d: upgrade this program", markVersion)
	}
	number := func(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
	m = mark{task: int32(binary.BigEndian.Uint32(b[1:])), Mark: order.Mark{Time: number(5), CaughtUp: number(13)}, wanted: number(21)}
	if len(b) >= 45 {
		m.Due = number(37)
	}
	if m.task < 0 || m.task >= tasks {
		return m, fmt.Errorf("it is a time mark of task %d, but there are %d tasks: "+
			"reset the application with 'ottla streams reset'", m.task, tasks)
	}
	return m, nil
}

// DescribeMark puts the value of a time mark into words, for package scripts.
func DescribeMark(b []byte) string {
	m, err := decodeMark(b, math.MaxInt32)
	if err != nil {
		return err.Error()
	}

	text := fmt.Sprintf("task %d is caught up at %d", m.task, m.CaughtUp)
	if m.Time >= 0 {
		text += fmt.Sprintf(", promises the time %d", m.Time)
	}
	if m.wanted > 0 {
		text += fmt.Sprintf(", and requests all to catch up at %d", m.wanted)
	}
	return text
}

// marks is what the reader of a partition knows about the upstream tasks. It is not stored: a new reader asks again.
type marks struct {
	wanted   []int64 // by task: its request, or zero once this task has responded
	limit    int64   // all records below this event time are processed
	caughtUp int64   // all that entered the application before this time is processed
	// goal is an event time that limit is to reach, and goalAt the clock after the records below it had come.
	goal, goalAt int64
	// due is the event time at which the first open window of the writers closes, or never. See chain.go.
	due int64
}

// readMark notes a mark. It returns false if that cannot be decoded, and so must fail as a record.
func (in *Input) readMark(r *consumer.Record) bool {
	m, err := decodeMark(r.Value, in.writers())
	if in.marks == nil { // it is of another version of the application
		in.requested = cmp.Or(in.requested, m.wanted)
		return true
	}
	if err != nil {
		return false
	}

	if m.task == in.task.Number && m.CaughtUp >= m.wanted {
		m.wanted = 0 // the request was its own response
	}
	if !in.queues.IsRereading(r.Offset) {
		in.marks.wanted[m.task] = m.wanted
	}
	in.queues.AddMark(m.task, r.Offset, m.Mark)
	in.settleMarks()
	return true
}

// settleMarks applies the marks, as far as the records that wait allow.
func (in *Input) settleMarks() {
	m := in.marks
	if m == nil {
		return
	}
	limit := int64(never)
	m.caughtUp, m.due = never, never
	for task := range m.wanted {
		settled, _ := in.queues.Marks(task)
		if settled.CaughtUp >= m.goalAt { // a quiet task has an old time, but can send nothing below the goal
			settled.Time = max(settled.Time, m.goal)
		}
		limit = min(limit, settled.Time)
		m.caughtUp = min(m.caughtUp, settled.CaughtUp)
		if settled.Due > 0 {
			m.due = min(m.due, settled.Due)
		}
	}
	m.limit = max(m.limit, limit)
}

// aim makes limit reach highest, after the goal before it. It returns when the tasks must be caught up for that.
func (m *marks) aim(highest, now int64) (wanted int64) {
	if m.limit >= highest {
		return never
	}
	if m.limit >= m.goal {
		m.goal = highest
		m.goalAt = never
	}
	m.goalAt = min(m.goalAt, now+1) // the clock may have been set back
	return m.goalAt
}

// awaited returns the earliest time that a task waits for.
func (m *marks) awaited() int64 {
	at := int64(never)
	for _, wanted := range m.wanted {
		if wanted > 0 {
			at = min(at, wanted)
		}
	}
	return at
}

// responded forgets the requests that a mark of this task satisfies.
func (m *marks) responded(caughtUp int64) {
	for task, wanted := range m.wanted {
		if wanted <= caughtUp {
			m.wanted[task] = 0
		}
	}
}

// lagging returns the tasks that are not caught up at the time that the input wants.
func (in *Input) lagging() (tasks []int) {
	for task := range in.marks.wanted {
		if _, last := in.queues.Marks(task); last.CaughtUp < in.wanted {
			tasks = append(tasks, task)
		}
	}
	return tasks
}
