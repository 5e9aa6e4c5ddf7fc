package producer

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file takes records out of batches. That means to decode a batch and to encode it again, in the loop that serves
// all brokers. In an outage each record may leave on its own, so it is only marked, and the batch is rebuilt later.

// divide splits a batch into two: at machine.Batch.Head, or else in the middle. The pieces take over the callbacks.
func (l *loop) divide(b *batch) machine.Event {
	l.rebuild(b)
	n := int(b.m.Count) / 2
	if b.m.Head > 0 {
		n = min(max(int(int64(b.m.Count)*int64(b.m.Head)/int64(b.m.Size)), 1), int(b.m.Count)-1)
	}
	entry := b.EntryOfEachRecord()[n] // the first of the second piece
	first := l.piece(b, func(i int) bool { return i < n }, func(i int) bool { return i < entry })
	second := l.piece(b, func(i int) bool { return i >= n }, func(i int) bool { return i >= entry })
	return machine.Event{Kind: machine.Divided, Batch: &b.m, Batches: []*machine.Batch{&first.m, &second.m}}
}

// piece returns a new batch with some records and entries of b.
func (l *loop) piece(b *batch, keepRecord, keepEntry func(i int) bool) *batch {
	x := l.takeEntries(b, keepEntry)
	x.Silent = countKept(b.Silent, keepRecord)
	l.store(x, l.p.recoder.Filter(b.plain(), keepRecord))
	return x
}

// takeEntries returns a new batch without records, for some entries of b. The flushes of b wait for it too: the other
// entries may end first, because a Send that gives up leaves out of order.
func (l *loop) takeEntries(b *batch, keep func(entry int) bool) *batch {
	x := l.p.newBatch(b.part, nil, b.opened, &b.place)
	x.setLedger(b.Subset(b.opened, keep))
	return x
}

func countKept(n int, keep func(i int) bool) (kept int) {
	for i := range n {
		if keep(i) {
			kept++
		}
	}
	return kept
}

// store makes records the bytes of a batch that has none. They count against buffer.memory.
func (l *loop) store(b *batch, records *record.Builder) {
	count, plainSize := records.Count(), records.Size()
	timestamp := records.BaseTimestamp()
	encoded := l.p.recoder.Encode(records)
	b.encoded = append(l.p.mem.Force(len(encoded))[:0], encoded...)
	b.describe(count, plainSize, timestamp)
}

func everyEntry(int) bool { return true }

// rebuild removes the dropped records from a batch, if it has any.
func (l *loop) rebuild(b *batch) {
	if len(b.Dropped) == 0 {
		return
	}
	entries := b.EntryOfEachRecord()
	records := l.p.recoder.Filter(b.plain(), func(i int) bool {
		return entries[i] != noEntry && !b.Dropped[entries[i]]
	})
	b.setLedger(b.Subset(b.opened, everyEntry))
	b.dropBuffer(l.p.mem)
	l.store(b, records)
}

// afterDrop updates a batch of the machine whose records were dropped, and returns the event that reports that.
//
// A few live records must not hold the memory of many dropped ones. So the batch is rebuilt early if it has lost over
// half. All those rebuilds together copy less than the batch once.
func (l *loop) afterDrop(b *batch) machine.Event {
	live := b.recount()
	if live > 0 && live < len(b.Dropped) {
		l.rebuild(b)
	}
	return machine.Event{Kind: machine.Withdrawn, Batch: &b.m}
}

// recount describes the records of a batch without the dropped ones, and returns their number.
func (b *batch) recount() int {
	b.m.Count = int32(b.Live())
	if b.m.Count > 0 {
		b.describeAges()
	}
	return int(b.m.Count)
}

// withdrawAndWait has the loop withdraw a record, and waits until the waiter has its result.
func (l *loop) withdrawAndWait(w *waiter) {
	l.control(func() { l.withdraw(w) })
	select {
	case <-w.done: // short: the loop never blocks
	case <-l.stop: // the record's result is final, but may be in line behind a slow callback
		if w.finished.Swap(true) {
			<-w.done
			return
		}
		w.withdrawn = true
		w.outcome = machine.Unknown
	}
}

// withdraw handles a Send whose context has ended. It removes the record if it cannot have reached a broker, and wakes
// the Send in any case.
func (l *loop) withdraw(w *waiter) {
	if w.finished.Swap(true) { // the record has already completed
		return
	}
	w.withdrawn = true
	w.outcome = machine.Unknown
	if w.batch != nil {
		pt := w.batch.part
		pt.trouble.note(time.Now(), nil)
		w.waitedFor = pt.wait(pt.trouble.err)
		if !l.p.cfg.stopOnFailure { // later records may be in the buffer already, and would follow a gap
			w.outcome = l.dropIfUnsent(w)
		}
	}
	w.done <- struct{}{}
}

// dropIfUnsent drops the record of a Send from its batch, unless it may have reached a broker.
func (l *loop) dropIfUnsent(w *waiter) machine.Outcome {
	if r := l.inFlight.containing(&w.batch.m); r != nil && l.revoke(r) {
		l.stepNow() // the machine puts the batch back into the queue. It may also split or fail it
	}
	b := w.batch
	if b == nil {
		return machine.Unknown
	}
	if l.dropUngathered(b, w.entry) {
		return machine.NotWritten
	}

	// The errors of refused entries wait for the result of their batch, so that has to keep a record.
	remaining := b.Live()
	if !b.IsRefused(w.entry) {
		remaining--
	}
	othersWait := b.Entries.Len()-len(b.Dropped) > 1
	if !b.m.Withdrawable() || (remaining == 0 && othersWait) {
		return machine.Unknown
	}
	b.Drop(w.entry)
	l.event(l.afterDrop(b))
	return machine.NotWritten
}

// dropUngathered drops an entry if the machine does not have its batch yet, and reports whether that is so. A batch
// without other records leaves its partition.
func (l *loop) dropUngathered(b *batch, entry int) bool {
	pt := b.part
	pt.mu.Lock()
	if pt.open != b && !slices.Contains(pt.sealed, b) {
		pt.mu.Unlock()
		return false
	}
	b.Drop(entry)
	if b.recount() > 0 {
		pt.mu.Unlock()
		return true
	}

	if pt.open == b {
		pt.dropOpen()
	}
	pt.sealed = slices.DeleteFunc(pt.sealed, func(x *batch) bool { return x == b })
	pt.mu.Unlock()
	l.discard(b)
	l.gather(pt, false, &l.events)
	return true
}
