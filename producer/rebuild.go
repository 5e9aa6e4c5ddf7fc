package producer

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/ledger"
	"github.com/ottla-kafka/ottla/producer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file rebuilds batches that are split or that lose records. That is rare on a fast link, so the batch is simply
// decoded and encoded again.

// divide splits a batch into two: at machine.Batch.Head, or else in the middle. The pieces take over the callbacks.
func (l *loop) divide(b *batch) machine.Event {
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
	x := l.p.newBatch(b.part, nil, b.opened)
	x.setLedger(b.Subset(b.opened, keep))
	for _, f := range b.flushes {
		f.left.Add(1)
		x.flushes = append(x.flushes, f)
	}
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

// replaceRecords gives fewer records to a batch that the machine has, and returns the event that reports that.
func (l *loop) replaceRecords(b *batch, records *record.Builder) machine.Event {
	if records.Count() == 0 {
		b.m.Count = 0
	} else {
		b.dropBuffer(l.p.mem)
		l.store(b, records)
	}
	return machine.Event{Kind: machine.Withdrawn, Batch: &b.m, Partition: b.part.m}
}

// dropEntries removes the entries for which keep returns false, and returns the encoded records that remain.
func (l *loop) dropEntries(b *batch, keep func(entry int) bool) *record.Builder {
	entries := b.EntryOfEachRecord()
	records := l.p.recoder.Filter(b.plain(), func(i int) bool { return entries[i] != ledger.NoEntry && keep(entries[i]) })
	b.setLedger(b.Subset(b.opened, keep))
	return records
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
	if w.batch != nil {
		pt := w.batch.part
		pt.trouble.note(time.Now(), nil)
		w.waitedFor = pt.wait(pt.trouble.err)
	}
	w.outcome = l.removeIfUnsent(w)
	w.done <- struct{}{}
}

func (l *loop) removeIfUnsent(w *waiter) machine.Outcome {
	if w.batch == nil {
		return machine.Unknown
	}
	if r := l.inFlight.containing(&w.batch.m); r != nil && l.revoke(r) {
		l.stepNow() // the machine puts the batch back into the queue. It may also split or fail it
	}
	b := w.batch
	if b == nil {
		return machine.Unknown
	}
	pt := b.part
	pt.mu.Lock()
	ours := pt.open == b || slices.Contains(pt.sealed, b) // not yet passed to the machine
	if ours {
		empty := l.removeUngathered(b, w)
		pt.mu.Unlock()
		if empty {
			l.discard(b)
			l.gather(pt, false, &l.events)
		}
		return machine.NotWritten
	}
	pt.mu.Unlock()
	if !b.m.Withdrawable() {
		return machine.Unknown // in flight, possibly written, or being compressed for sending
	}
	at := b.entryOf(w)
	others := b.Entries.Len() - 1
	refusedOthers := len(b.Refused)
	if b.IsRefused(at) {
		refusedOthers--
	}
	if others > 0 && others == refusedOthers {
		return machine.Unknown // the errors of the others need a batch that has a record
	}
	l.event(l.replaceRecords(b, l.dropEntries(b, func(i int) bool { return i != at })))
	return machine.NotWritten
}

func (b *batch) entryOf(w *waiter) int {
	return b.Waiters[slices.IndexFunc(b.Waiters, func(x waitingSend) bool { return x.Send == w })].At
}

// removeUngathered removes w's record from a batch that the machine does not have yet, and may take more records. If it
// was the only one, the batch leaves its partition. The caller holds the partition's lock.
func (l *loop) removeUngathered(b *batch, w *waiter) (empty bool) {
	pt, at := b.part, b.entryOf(w)
	records := l.dropEntries(b, func(i int) bool { return i != at })
	if records.Count() == 0 {
		if pt.open == b {
			pt.dropOpen()
		}
		pt.sealed = slices.DeleteFunc(pt.sealed, func(x *batch) bool { return x == b })
		return true
	}
	chunk := b.b.Release()
	if records.Size() > cap(chunk) { // the timestamps are relative to another record now
		l.p.mem.Put(chunk)
		chunk = l.p.mem.Force(records.Size())
	}
	b.cap = cap(chunk)
	b.b.Reset(chunk[:0])
	l.p.recoder.Copy(&b.b, records.Seal(record.NoProducer()), func(int) bool { return true })
	b.describe(b.b.Count(), b.b.Size(), b.b.BaseTimestamp())
	return false
}
