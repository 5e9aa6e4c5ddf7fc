// Package waits has a client's table of work that does not move. The log, Health, the metrics and the errors of calls
// that give up all derive from it. It knows no list of faults: a wait is the absence of progress, whatever its cause.
//
// Work gets into the table in one of two ways. A retry loop reports its attempts through a Work. A role with many
// partitions registers a source, which derives their waits from the state that it has anyway.
package waits

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// Wait is client.Wait, which documents it.
type Wait struct {
	Role      string
	Broker    string
	Group     string
	Topic     string
	Partition int32
	Since     time.Time
	Cause     string
	Err       error
	Hint      string
}

// The roles whose errors may explain the waits of other roles.
const (
	Connection = "connection"
	Request    = "request"
)

// listAfter is the age from which a wait is listed. Younger ones are part of normal work.
const listAfter = 3 * time.Second

// Table has the waits of one client. Set its fields before the first use. Then it is safe for concurrent use.
type Table struct {
	// Connections returns the waits of the client's connections.
	Connections func() []Wait
	// Classify sets the Cause and the Hint of a wait from its error, unless they are set.
	Classify func(*Wait)

	sources core.Sources[Wait]

	mu        sync.Mutex
	work      map[*Work]Wait
	firstSeen map[dated]sighting // of the waits whose source does not know when they began
	listings  int
}

// sighting is when a wait was first listed, and the number of the last listing that had it.
type sighting struct {
	first   time.Time
	listing int
}

// unit identifies the work that waits, from one listing to the next.
type unit struct {
	role, group, topic string
	partition          int32
}

func (w *Wait) unit() unit { return unit{w.Role, w.Group, w.Topic, w.Partition} }

// dated is a unit with the cause that its source has named, if any.
type dated struct {
	unit
	cause string
}

// AddSource adds the waits that source returns, until stop is called. source must not block.
func (t *Table) AddSource(source func() []Wait) (stop func()) {
	return core.AddSource(&t.sources, source)
}

// List returns the waits that have lasted for listAfter, oldest first.
func (t *Table) List(now time.Time) []Wait {
	all := t.Connections()
	t.mu.Lock()
	all = slices.AppendSeq(all, maps.Values(t.work))
	t.mu.Unlock()

	all = append(all, core.Collect(&t.sources)...)
	t.date(all, now)
	all = slices.DeleteFunc(all, func(w Wait) bool { return now.Sub(w.Since) < listAfter })
	slices.SortFunc(all, compare)

	explained := map[unit]bool{} // has the units with a wait that has no error of its own
	for i := range all {
		if w := &all[i]; w.Err == nil {
			explained[w.unit()] = false
		}
	}
	failed := indexFailed(all, explained)
	for i := range all {
		w := &all[i]
		if w.Cause == "" {
			w.Err = lastError(w, failed.candidates(w))
		}
		if _, asked := explained[w.unit()]; asked && w.Err != nil {
			explained[w.unit()] = true
		}
	}

	// That a unit does not move says nothing beside a wait that has the reason.
	all = slices.DeleteFunc(all, func(w Wait) bool { return w.Err == nil && explained[w.unit()] })
	for i := range all {
		t.Classify(&all[i])
	}
	return all
}

// failures has the waits with an error from the cluster that others may depend on. With thousands of partitions, comparing
// each wait with each of them would take most of a second.
type failures struct {
	shared []Wait        // the oldest of all, and those of connections and requests
	oldest map[unit]Wait // of each unit that is asked for
}

// indexFailed indexes a list that is sorted by age.
func indexFailed(list []Wait, asked map[unit]bool) failures {
	f := failures{oldest: map[unit]Wait{}}
	for _, w := range list {
		if !w.failed() {
			continue
		}
		if w.Role == Connection || w.Role == Request || len(f.shared) == 0 {
			f.shared = append(f.shared, w)
		}
		if _, isAsked := asked[w.unit()]; isAsked && f.oldest[w.unit()].Err == nil {
			f.oldest[w.unit()] = w
		}
	}
	return f
}

// candidates yields the waits among which lastError finds the same as among all.
func (f failures) candidates(w *Wait) iter.Seq[Wait] {
	return func(yield func(Wait) bool) {
		if o, known := f.oldest[w.unit()]; known && !yield(o) {
			return
		}
		slices.Values(f.shared)(yield)
	}
}

func compare(a, b Wait) int {
	if byAge := a.Since.Compare(b.Since); byAge != 0 {
		return byAge
	}
	return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Group, b.Group),
		cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Broker, b.Broker))
}

// date gives each wait without a beginning the time at which it was first listed.
func (t *Table) date(list []Wait, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.firstSeen == nil {
		t.firstSeen = map[dated]sighting{}
	}
	t.listings++

	for i := range list {
		if w := &list[i]; w.Since.IsZero() {
			key := dated{w.unit(), w.Cause}
			w.Since = cmp.Or(t.firstSeen[key].first, now)
			t.firstSeen[key] = sighting{w.Since, t.listings}
		}
	}
	maps.DeleteFunc(t.firstSeen, func(_ dated, s sighting) bool { return s.listing != t.listings })
}

// failed reports whether a wait has an error from the cluster. Roles name a cause only for reasons of their own.
func (w *Wait) failed() bool { return w.Err != nil && (w.Cause == "" || w.Role == Connection) }

// lastError returns the error of w, or else that of the oldest wait that it depends on most. A record that waits for a
// connection, for example, has not made an attempt yet.
func lastError(w *Wait, others iter.Seq[Wait]) error {
	if w.Err != nil && !w.hasCoordinator() {
		return w.Err
	}
	best, strongest := *w, 0
	for o := range others {
		s := w.dependence(&o)
		older := s > 0 && s == strongest && compare(o, best) < 0
		if s > strongest || older {
			best, strongest = o, s
		}
	}
	return best.Err
}

func (w *Wait) hasCoordinator() bool { return w.Role == "member" || w.Role == "transaction" }

// dependence says how likely o is what w waits for. It is zero if it is not.
func (w *Wait) dependence(o *Wait) int {
	request := o.Role == Request && o.Group == w.Group && o.Topic == ""
	switch {
	case !o.failed():
	case request && w.hasCoordinator(): // the search for a coordinator is newer than the error that has led to it
		return 6
	case w.Err != nil:
	case o.unit() == w.unit():
		return 5
	case o.Role == Connection && o.Broker == w.Broker:
		return 4
	case request:
		return 3
	case w.Broker != "":
	case o.Role == Connection:
		return 2
	case w.Role == "transaction" || w.Role == "stream": // these wait for all their partitions
		return 1
	}
	return 0
}

// Explain returns why a call has given up, together with the last error of w or of what w depends on.
func (t *Table) Explain(cause error, w Wait) error {
	// Calling the sources for each record that fails would cost too much.
	last := lastError(&w, func(yield func(Wait) bool) {
		for _, o := range t.Connections() {
			yield(o)
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, o := range t.work {
			yield(o)
		}
	})
	if last == nil {
		return cause
	}
	return fmt.Errorf("%w; the last attempt said: %w", cause, last)
}

// Work is the entry of one retry loop in the table. It is safe for concurrent use.
type Work struct {
	table  *Table
	what   Wait
	listed atomic.Bool // so that Moved costs nothing while work flows
}

// Track returns the entry for the work that what describes. It is not in the table until its first Waiting.
func (t *Table) Track(what Wait) *Work { return &Work{table: t, what: what} }

// Waiting reports that the work has not moved. err is the error of its last attempt, or nil.
func (w *Work) Waiting(err error) {
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	entry, listed := t.work[w]
	if !listed {
		entry = w.what
		entry.Since = time.Now()
	}
	entry.Err = err

	if t.work == nil {
		t.work = map[*Work]Wait{}
	}
	t.work[w] = entry
	w.listed.Store(true)
}

// Moved reports that the work has made progress, or has ended.
func (w *Work) Moved() {
	if !w.listed.Load() {
		return
	}
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.work, w)
	w.listed.Store(false)
}
