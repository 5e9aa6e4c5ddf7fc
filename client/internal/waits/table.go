// Package waits has a client's table of work that does not move. The log, Health, the metrics and the errors of calls
// that give up all derive from it. It knows no list of faults: a wait is the absence of progress, whatever its cause.
//
// Work gets into the table in one of two ways. A retry loop reports its attempts through a Work. A role with many
// partitions registers a source, which derives their waits from the state that it has anyway.
package waits

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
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

	mu        sync.Mutex
	work      map[*Work]Wait
	sources   []*func() []Wait
	firstSeen map[unit]time.Time // of the waits whose source does not know when they began
}

// unit identifies a wait from one listing to the next.
type unit struct {
	role, group, topic, cause string
	partition                 int32
}

// AddSource adds the waits that source returns, until stop is called. source must not block.
func (t *Table) AddSource(source func() []Wait) (stop func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sources = append(t.sources, &source)

	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.sources = slices.DeleteFunc(t.sources, func(s *func() []Wait) bool { return s == &source })
	}
}

// List returns the waits that have lasted for listAfter, oldest first.
func (t *Table) List(now time.Time) []Wait {
	t.mu.Lock()
	sources := slices.Clone(t.sources)
	t.mu.Unlock()

	reported := t.reported()
	all := slices.Clone(reported)
	for _, source := range sources {
		all = append(all, (*source)()...)
	}
	t.date(all, now)

	all = slices.DeleteFunc(all, func(w Wait) bool { return now.Sub(w.Since) < listAfter })
	for i := range all {
		w := &all[i]
		if w.Err == nil && w.Cause == "" {
			w.Err = lastError(w, reported)
		}
		t.Classify(w)
	}
	slices.SortFunc(all, compare)
	return all
}

// reported returns the waits of connections and retry loops, oldest first. That is cheap, since it calls no source.
func (t *Table) reported() []Wait {
	list := t.Connections()
	t.mu.Lock()
	list = slices.AppendSeq(list, maps.Values(t.work))
	t.mu.Unlock()
	slices.SortFunc(list, compare)
	return list
}

func compare(a, b Wait) int {
	return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Role, b.Role), cmp.Compare(a.Group, b.Group),
		cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Broker, b.Broker))
}

// date gives each wait without a beginning the time at which it was first listed.
func (t *Table) date(list []Wait, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.firstSeen
	t.firstSeen = nil

	for i := range list {
		w := &list[i]
		if !w.Since.IsZero() {
			continue
		}
		if t.firstSeen == nil {
			t.firstSeen = map[unit]time.Time{}
		}
		key := unit{w.Role, w.Group, w.Topic, w.Cause, w.Partition}
		w.Since = cmp.Or(before[key], now)
		t.firstSeen[key] = w.Since
	}
}

// lastError returns the error of what w depends on, for work that has no error of its own. A record that waits for a
// connection, for example, has not made an attempt yet.
func lastError(w *Wait, reported []Wait) error {
	for _, dependsOn := range []func(Wait) bool{
		func(o Wait) bool { return o.Role == w.Role && o.Group == w.Group && o.Topic == w.Topic },
		func(o Wait) bool { return o.Role == Connection && o.Broker == w.Broker },
		func(o Wait) bool { return o.Role == Request && o.Group == w.Group && o.Topic == "" },
		func(o Wait) bool { return o.Role == Connection && w.Broker == "" },
	} {
		for _, other := range reported {
			if other.Err != nil && dependsOn(other) {
				return other.Err
			}
		}
	}
	return nil
}

// Explain returns why a call has given up, together with the last error of w or of what w depends on.
func (t *Table) Explain(cause error, w Wait) error {
	last := w.Err
	if last == nil {
		last = lastError(&w, t.reported())
	}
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
