package run

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	consumerseam "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Status is stream.Status.
type Status struct {
	Task       int32
	Restoring  int64
	Lag        int64
	Dropped    int64
	Rows       int64
	Bytes      int64
	OutOfOrder int64
}

// Statuses has what the workers of an application publish about their tasks. It is safe for concurrent use.
type Statuses struct {
	mu                  sync.Mutex
	tasks               map[*task]*entry
	dropped, outOfOrder map[int32]int64 // by task; they outlast the assignment
	committedAt         int64
	queries             []*queries // one for each Run
}

type entry struct {
	Status
	instance  *instance
	running   bool
	wait      client.Wait                     // what the task knows that it waits for; Err is nil if nothing
	movedAt   int64                           // when it last restored or committed, or had no work; else zero
	hungFor   time.Duration                   // how long a call has lasted; see watchdog
	quiet     int64                           // see machine.Needs
	committed map[client.TopicPartition]int64 // of repartition topics
}

// Tasks returns the status of each task, sorted.
func (ss *Statuses) Tasks() (list []Status) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, e := range ss.tasks {
		list = append(list, ss.status(e))
	}
	slices.SortFunc(list, func(a, b Status) int { return cmp.Compare(a.Task, b.Task) })
	return list
}

// status completes the Status of an entry. The caller holds mu.
func (ss *Statuses) status(e *entry) Status {
	s := e.Status
	s.Dropped = ss.dropped[s.Task]
	s.OutOfOrder = ss.outOfOrder[s.Task]
	if !e.running {
		s.Restoring = max(s.Restoring, 1)
	}
	return s
}

// Settled reports whether this process has all tasks, and they have had nothing to do since a time.
func (ss *Statuses) Settled(since int64) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, e := range ss.tasks {
		if len(ss.tasks) != int(e.instance.layout.Tasks) || e.quiet <= max(since, ss.committedAt) {
			return false
		}
	}
	return len(ss.tasks) > 0
}

// Ready reports whether a Run has joined its group, and all tasks of this process run.
func (ss *Statuses) Ready() bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, e := range ss.tasks {
		if !e.running {
			return false
		}
	}
	return slices.ContainsFunc(ss.queries, func(q *queries) bool { return q.joined.Load() })
}

func (ss *Statuses) hasProcessedSince(at int64) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return ss.committedAt >= at
}

func (ss *Statuses) add(t *task, i *instance) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.tasks == nil {
		ss.tasks = map[*task]*entry{}
		ss.dropped = map[int32]int64{}
		ss.outOfOrder = map[int32]int64{}
	}
	ss.tasks[t] = &entry{Status: Status{Task: t.number}, instance: i, committed: map[client.TopicPartition]int64{}}
}

func (ss *Statuses) remove(t *task) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	delete(ss.tasks, t)
}

func (ss *Statuses) update(t *task, f func(*entry)) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if e := ss.tasks[t]; e != nil {
		f(e)
	}
}

func (ss *Statuses) restoring(t *task, left int64) {
	ss.update(t, func(e *entry) {
		if left != e.Restoring || e.movedAt == 0 {
			e.movedAt = clock()
		}
		e.Restoring = left
	})
}

// repartitionOffsets returns the committed offsets in the repartition topics of one Run.
func (ss *Statuses) repartitionOffsets(i *instance) map[client.TopicPartition]int64 {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	offsets := map[client.TopicPartition]int64{}
	for _, e := range ss.tasks {
		if e.instance == i {
			maps.Copy(offsets, e.committed)
		}
	}
	return offsets
}

// checkEvery is how often problems are looked for, in milliseconds.
const checkEvery = 10_000

// report publishes the status of a running task, and what it waits for.
func (w *worker) report(t *task, needs machine.Needs, now int64) {
	lag := int64(0)
	for _, in := range t.core.Inputs {
		lag += in.Lag()
	}
	rows, bytes := t.state.Size()
	w.checkProblems(t, now)
	w.statuses.update(t, func(e *entry) {
		caughtUp := lag == 0 && w.aborts == 0 && !t.outage.On()
		if !e.running || caughtUp {
			e.movedAt = now
		}
		e.running = true
		e.hungFor = 0
		e.wait = t.wait(time.UnixMilli(now))
		e.quiet = needs.Quiet
		e.Restoring = 0
		e.Lag = lag
		e.Rows = rows
		e.Bytes = bytes
	})
}

// checkProblems looks for what a task has long been waiting for. A wait that may be intended is only logged, once.
func (w *worker) checkProblems(t *task, now int64) {
	if now-t.checkedAt < checkEvery {
		return
	}
	t.checkedAt = now
	t.problem = client.Wait{}

	for _, p := range t.core.Problems(now) {
		switch {
		case p.Since == 0:
			w.warnOnce(t, p.Kind, p.Text)
		default:
			t.problem = client.Wait{Since: time.UnixMilli(p.Since), Cause: "slow", Err: errors.New(p.Text)}
		}
	}
}

// warnOnce logs what may be intended, once for each kind while a worker has a task.
func (w *worker) warnOnce(t *task, kind, message string) {
	if !slices.Contains(t.warned, kind) {
		t.warned = append(t.warned, kind)
		w.log.Warn("kafka streams: "+message, "task", t.number)
	}
}

// wait returns what the task knows that it waits for.
func (t *task) wait(now time.Time) client.Wait {
	switch {
	case t.outage.On() && isMisfit(t.failure):
		return client.Wait{Since: now.Add(-t.outage.Age(now)), Cause: "schema", Err: t.failure}
	case t.outage.On():
		return client.Wait{Since: now.Add(-t.outage.Age(now)), Cause: "outage", Err: t.failure}
	case now.Before(t.retryAt):
		return client.Wait{Cause: "chosen", Err: t.failure}
	}
	return t.problem
}

// warn logs a warning about the application, at most once a minute.
func (i *instance) warn(records int64, message string, args ...any) {
	seam.Warn(i.cl, int(records), "kafka streams: "+message, append([]any{"application", i.app}, args...)...)
}

// count publishes and logs what a task has just committed.
func (w *worker) count(t *task) {
	c, now := t.core.Counts, clock()
	compactedTopic := w.checkGaps(t)
	if compactedTopic == "" {
		c.Compacted = 0
	}
	w.statuses.update(t, func(e *entry) {
		w.statuses.dropped[t.number] += c.Late + c.Failed
		w.statuses.outOfOrder[t.number] += c.OutOfOrder()
		if t.core.Items > 0 { // a task without a partition of a repartition topic writes marks for ever
			w.statuses.committedAt = now
		}
		if t.core.Changed() && !t.outage.On() {
			e.movedAt = now
		}
		for _, f := range w.layout.Plan.Inputs {
			tp := client.TopicPartition{Topic: f.Topic, Partition: t.number}
			if o, ok := t.committed[tp]; ok && f.Writer != nil {
				e.committed[tp] = o.At
			}
		}
	})

	if c.DeadLetters > 0 {
		consumerseam.CountStreamFailures(w.cl, w.app, 0, c.DeadLetters)
	}
	if c.Late > 0 {
		w.warn(c.Late, "dropped late records; a longer Windows.Grace would keep them, or a longer duration of Versioned",
			"task", t.number, "dead_letters", c.DeadLetters > 0, "last", c.LastLate)
	}
	if c.Ahead != nil {
		w.warn(0, "a record is ahead of the clock", "task", t.number, "first", c.Ahead)
	}
	w.warnOfDisorder(t)
	w.warnOfGrowth(t)
	if c.Swapped != "" {
		w.warn(0, "sorting by time has swapped two records of one partition that get the same new key, so a replay may "+
			"differ. If a producer is slow, set stream.Grace. If the order of the partition is right, correct the "+
			"clocks of the producers, or set stream.ArrivalOrder", "task", t.number, "first", c.Swapped)
	}
	if c.Compacted > 0 {
		w.warn(c.Compacted, "a Join reads the past of a compacted topic, so records may find an older row or none. "+
			"Keep its versions with min.compaction.lag.ms, or use LoadFirst", "task", t.number, "topic", compactedTopic)
	}
	if c.Revived != nil {
		inputs := c.Revived.String()
		w.warnOnce(t, inputs, "a Map behind "+inputs+" has emitted a value for a null, so a delete may become a "+
			"row of zeros. MapValues passes deletes on")
	}
	if c.Failed > 0 {
		w.warn(c.Failed, "wrote dead letters", "task", t.number, "topic", w.layout.Plan.DeadLetter, "last", c.LastFailure)
	}
}
