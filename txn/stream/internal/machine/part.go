package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/producer"
)

// Part is one stage of one task. Operators are built for it, and act through it.
type Part struct {
	task      *Task
	inputs    inputs
	schedules []*Schedule // upstream ones first
	shuffles  []*Shuffle  // those that send marks
	built     map[any]any
	ordered   bool // an input waits for older records of the others

	highest int64 // the highest event time so far
	// hold is an event time that no clock may pass, because an operator has yet to send results from then on.
	hold int64

	blockedOn   *Input // the input that the oldest record waits for
	blockedTill int64  // when that must be caught up

	current       item
	effectsBefore int64 // of the task, when the outermost item began
	failure       *Failure
}

// Once returns what build returns, and calls it only once for a key.
func Once[T any](p *Part, key any, build func() T) T {
	v, ok := p.built[key]
	if !ok {
		v = build()
		p.built[key] = v
	}
	return v.(T)
}

// Env returns the task's Env.
func (p *Part) Env() Env { return p.task.env }

// Now returns the wall clock at the start of the step.
func (p *Part) Now() int64 { return p.task.now }

// Table returns the task's partition of a store.
func (p *Part) Table(s *Store) *Table {
	for _, t := range p.task.state.Tables {
		if t.store == s {
			return t
		}
	}
	panic(fmt.Sprintf("stream: task %d has no partition of %s", p.task.Number, s.Topic))
}

// Clock returns a new clock for a node. Pass its fields to Keep.
func (p *Part) Clock(n *Node) *Clock {
	return &Clock{Seen: -1, Now: -1, part: p, inputs: p.inputsOf(p.task.layout.Plan.feeds[n.ID])}
}

// Keep makes numbers part of each commit, and sets them to those of the last one. It reports whether that had them.
func (p *Part) Keep(s *Store, numbers ...*int64) (found bool) {
	p.task.kept[s] = numbers
	saved := p.task.saved[s.Name]
	if saved.Kind != s.Kind || len(saved.Numbers) < len(numbers) {
		return false
	}
	for i, n := range numbers {
		*n = saved.Numbers[i]
	}
	return true
}

// Schedule adds a schedule.
func (p *Part) Schedule(s Schedule) *Schedule {
	p.schedules = append(p.schedules, &s)
	return &s
}

// Shuffle returns the writer of a node's repartition topic. It is nil if the node needs no topic.
func (p *Part) Shuffle(n *Node) *Shuffle {
	l := p.task.layout
	f := l.Plan.reads[n.ID]
	if f == nil {
		return nil
	}
	return Once(p, f, func() *Shuffle {
		return &Shuffle{part: p, feed: f, partitions: l.Topics[f.Topic].Partitions, inputs: p.inputsOf(l.Plan.above(n)), highest: -1}
	})
}

func (p *Part) inputsOf(feeds []*Feed) (list inputs) {
	for _, f := range feeds {
		for _, in := range p.inputs {
			if in.feed == f {
				list = append(list, in)
			}
		}
	}
	return list
}

// Write adds a record to the transaction.
func (p *Part) Write(r producer.Record) {
	if !p.Failed() {
		p.task.written++
		p.Fail(p.task.env.Write(r))
	}
}

// Step processes records and fires what is due, until the Env wants to yield or nothing is left. more means that there
// may be work for another Step at once.
func (p *Part) Step(now int64) (more bool, failure *Failure) {
	p.task.now = now
	for {
		more = p.work(now)
		if err := p.task.state.err; err != nil {
			return false, &Failure{Err: err}
		}
		failure, p.failure = p.failure, nil
		if failure == nil || !failure.Diverted || !failure.Clean {
			return more, failure
		}
	}
}

func (p *Part) work(now int64) (more bool) {
	for p.fireDue() {
		more = p.task.yield()
		if more || !p.take(now) {
			for _, s := range p.shuffles {
				s.mark(now)
			}
			return more
		}
	}
	return true
}

func (p *Part) fireDue() bool {
	p.hold = never
	for _, s := range p.schedules {
		if p.Failed() || !s.FireDue() {
			return false
		}
	}
	return !p.Failed()
}

// take processes the marks that are next, or one record. It reports whether there was any.
func (p *Part) take(now int64) bool {
	var oldest *Input
	p.blockedOn = nil
	for _, in := range p.inputs {
		if len(in.queue) == 0 {
			continue
		}
		if in.feed.Writer != nil && IsMark(in.head()) {
			p.process(in, p.takeMark)
			return true
		}
		if !in.decoded {
			in.decode()
		}
		if oldest == nil || in.goesBefore(oldest) {
			oldest = in
		}
	}
	if oldest != nil && p.ordered && oldest.headErr == nil {
		oldest = p.inOrder(oldest, now)
	}
	if oldest != nil {
		p.process(oldest, p.takeRecord)
	}
	return oldest != nil
}

// goesBefore reports whether the next record of in is processed before that of other. At the same time, a table's is.
func (in *Input) goesBefore(other *Input) bool {
	return in.headTime < other.headTime || (in.headTime == other.headTime && in.feed.table && !other.feed.table)
}

// inOrder returns the input to take a record from, given the one with the oldest. It returns nil while another input may
// still get an older record.
func (p *Part) inOrder(oldest *Input, now int64) *Input {
	first := &oldest.queue[0]
	first.came = min(first.came, now) // the clock may have been set back
	for _, in := range p.inputs {
		switch {
		case in == oldest || in.feed.loop || in.caughtUp() > first.came:
		case in.marks != nil && in.marks.limit > oldest.headTime:
		case len(in.queue) == 0:
			p.blockedOn, p.blockedTill = in, first.came+1
			return nil
		case in.marks != nil && in.feed.table && !oldest.feed.table:
			return in // older rows of a slower task may follow this one, and a lookup must not miss them
		}
	}
	return oldest
}

// process calls f for the first record of an input, and removes the record unless f fails.
func (p *Part) process(in *Input, f func(*Input)) {
	p.current, p.effectsBefore = item{input: in}, p.task.effects()
	f(in)
	if p.Failed() {
		in.decoded = false
	} else {
		in.pop()
	}
	p.current = item{}
}

func (p *Part) takeRecord(in *Input) {
	if p.divert() {
		return
	}
	p.Fail(in.headErr)
	p.highest = max(p.highest, in.headTime)
	for _, reader := range in.readers {
		if !p.Failed() {
			reader.Deliver()
		}
	}
}

func (p *Part) takeMark(in *Input) {
	if in.marks == nil {
		return // another version of the application needed it
	}
	m, err := decodeMark(in.head().Value, p.task.layout.Tasks)
	p.Fail(err)
	if err != nil {
		return
	}
	if m.task == p.task.Number && m.caughtUp >= m.wanted {
		m.wanted = 0 // the request was its own response
	}
	in.marks.add(m)
}

// String names the part by its inputs.
func (p *Part) String() string {
	var names []string
	for _, in := range p.inputs {
		names = append(names, in.TopicPartition.String())
	}
	return fmt.Sprint(names)
}
