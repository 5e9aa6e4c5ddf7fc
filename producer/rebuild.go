package producer

import (
	"slices"

	"github.com/ottla-kafka/ottla/producer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file rebuilds batches that are too large for the broker, or that lose a record because its Send was cancelled.
// Both are rare, so the batch is simply decoded and encoded again.

// divide splits a batch that the broker rejected as too large into two with half of the records each. The pieces take
// over the callbacks.
func (l *loop) divide(b *batch) machine.Event {
	half := int(b.m.Count) / 2
	e := machine.Event{Kind: machine.Divided, Batch: &b.m}
	for _, r := range [][2]int{{0, half}, {half, int(b.m.Count)}} {
		x := l.rewrite(b, func(i int) bool { return i >= r[0] && i < r[1] })
		for _, w := range b.waiters {
			if w.at >= r[0] && w.at < r[1] {
				w.batch, w.at = x, w.at-r[0]
				x.waiters = append(x.waiters, w)
			}
		}
		if len(b.intercepted) > 0 {
			x.intercepted = append(x.intercepted, b.intercepted[r[0]:r[1]]...)
		}
		x.async = -len(x.waiters)
		for i := range x.entries.Runs() {
			if run := x.entries.Run(i); run.Done != nil { // records without a callback are counted by losses
				x.async += run.End - run.First
			}
		}
		e.Batches = append(e.Batches, &x.m)
	}
	last := e.Batches[1].Owner.(*batch)
	for _, f := range b.flushes { // the second piece completes last, so flushes wait for that one
		f.left.Add(1)
		last.flushes = append(last.flushes, f)
	}
	return e
}

// rewrite returns a new batch with the records of b for which keep returns true. The caller sets its waiters.
func (l *loop) rewrite(b *batch, keep func(i int) bool) *batch {
	p := l.p
	it, err := record.Open(b.plain(), record.ReadOptions{Decompressor: p.decompressor, Limit: 1 << 30})
	if err != nil {
		panic("producer: a batch of ours cannot be read back: " + err.Error())
	}
	x := p.newBatch(b.part, nil, b.opened)
	x.entries = b.entries.Filter(keep)
	var headers []record.Header
	n := 0
	for i := 0; ; i++ {
		r, ok := it.Next()
		if !ok {
			break
		}
		if keep(i) {
			headers = r.Headers.AppendTo(headers[:0])
			x.b.Append(r.Timestamp, r.Key, r.Value, headers)
			n++
		}
	}
	x.setPlainSize(x.b.Size())
	var encoded []byte
	if b.encoded != nil {
		encoded = x.b.SealCompressed(nil, record.NoProducer(), p.compressPool.c)
	} else {
		encoded = x.b.Seal(record.NoProducer())
	}
	// Copy the bytes into memory that counts against buffer.memory, and drop the builder.
	x.encoded = append(p.mem.Force(len(encoded))[:0], encoded...)
	x.b.Release()
	x.m.Count, x.m.Size = int32(n), len(encoded)
	return x
}

// withdraw handles a Send whose context has ended. It removes the record if it cannot have reached a broker, and wakes
// the Send in any case.
func (l *loop) withdraw(w *waiter) {
	if w.finished.Swap(true) { // the record has already completed
		return
	}
	w.withdrawn = true
	w.outcome = l.removeIfUnsent(w)
	w.done <- struct{}{}
}

func (l *loop) removeIfUnsent(w *waiter) machine.Outcome {
	if w.batch != nil {
		r := l.requestOf(&w.batch.m)
		if r != nil && l.revoke(r) {
			l.stepNow() // the machine puts the batch back into the queue, unless it has expired
		}
	}
	b := w.batch
	if b == nil {
		return machine.Unknown // completed, and its result is on the way to the callbacks
	}
	pt := b.part
	pt.mu.Lock()
	ours := pt.open == b || slices.Contains(pt.sealed, b) // not yet passed to the machine
	if !ours && !b.m.Withdrawable() {
		pt.mu.Unlock()
		return machine.Unknown // in flight, possibly written, or being compressed for sending
	}
	l.removeRecord(b, w)
	empty := b.entries.Len() == 0
	if ours && empty {
		if pt.open == b {
			pt.dropOpen()
		}
		pt.sealed = slices.DeleteFunc(pt.sealed, func(x *batch) bool { return x == b })
	}
	pt.mu.Unlock()
	switch {
	case !ours:
		b.m.Count, b.m.Size = int32(b.entries.Len()), b.size()
		l.event(machine.Event{Kind: machine.Withdrawn, Batch: &b.m, Partition: pt.m})
	case empty:
		l.discard(b)
		l.gather(pt, false, &l.events)
	}
	return machine.NotWritten
}

// removeRecord removes w's record from a batch. The caller holds the partition's lock.
func (l *loop) removeRecord(b *batch, w *waiter) {
	at := w.at
	if len(b.intercepted) > 0 {
		b.intercepted = slices.Delete(b.intercepted, at, at+1)
	}
	if b.entries.Len() == 1 {
		b.entries.Reset()
		b.waiters = b.waiters[:0]
		return
	}
	x := l.rewrite(b, func(i int) bool { return i != at })
	// The machine refers to b, so keep b and replace its contents.
	if b.encoded != nil {
		b.dropBuffer(l.p.mem)
		b.encoded, x.encoded = x.encoded, nil
	} else {
		l.refill(b, x)
	}
	b.entries, x.entries = x.entries, b.entries
	b.waiters = slices.DeleteFunc(b.waiters, func(o *waiter) bool { return o == w })
	for _, o := range b.waiters {
		if o.at > at {
			o.at--
		}
	}
	l.p.unref(x)
	l.p.unref(x)
}

// refill replaces the records in b's builder with those of x, so that b can take more records.
func (l *loop) refill(b, x *batch) {
	chunk := b.b.Release()
	b.b.Reset(chunk[:0])
	it, err := record.Open(x.encoded, record.ReadOptions{})
	if err != nil {
		panic("producer: a batch of ours cannot be read back: " + err.Error())
	}
	var headers []record.Header
	for {
		r, ok := it.Next()
		if !ok {
			break
		}
		headers = r.Headers.AppendTo(headers[:0])
		b.b.Append(r.Timestamp, r.Key, r.Value, headers)
	}
	l.p.mem.Put(x.encoded)
	x.encoded = nil
}
