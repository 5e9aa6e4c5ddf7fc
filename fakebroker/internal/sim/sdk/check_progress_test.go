//go:build explore

package sdk

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/producer"
)

// checkProgress waits until the old work is done. Then each consumer and producer has to do new work on each partition.
func (w *world) checkProgress() {
	deadline := time.Now().Add(progressLimit + w.timeForPoison())
	w.await(deadline, w.unplaced, w.unread, w.unredriven, w.unsought)
	if w.ok() && len(w.readers()) > 0 && !w.stalled {
		w.write(step{How: "plain", All: true, N: 1})
	}
	for _, p := range w.processes {
		if p != nil {
			w.probeSenders(p)
		}
	}
	if !w.stalled {
		w.await(time.Now().Add(progressLimit), w.unread, w.unsent)
	}
	if w.stalled {
		w.await(time.Now().Add(progressLimit), w.unsent)
		return
	}
	w.await(time.Now().Add(commitLimit), w.uncommitted)
}

// timeForPoison is the backoffs of PipeBatches, which aborts several transactions to find each bad record.
func (w *world) timeForPoison() (d time.Duration) {
	if !w.pipeLetters() || !w.program.reads("PipeBatches") {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, in := range w.records {
		if in.poison {
			d += 2 * sec
		}
	}
	return d
}

// await fails with the finding of the first condition that is still not met at the deadline.
func (w *world) await(deadline time.Time, conditions ...func() *finding) {
	for pause := 20 * ms; w.ok(); pause = min(2*pause, sec) {
		var f *finding
		for _, unmet := range conditions {
			if f == nil {
				f = unmet()
			}
		}
		if f == nil {
			return
		}
		if time.Now().After(deadline) {
			w.failAtDeadline(*f)
			return
		}
		w.sleep(pause)
	}
}

// failAtDeadline ends the run, unless f is a known stall. The checks that need a working consumer are then left out.
func (w *world) failAtDeadline(f finding) {
	readers := w.readers()
	w.mu.Lock()
	defer w.mu.Unlock()
	count := 0
	for _, log := range w.input.logs {
		for _, in := range log {
			if slices.ContainsFunc(readers, func(r *reader) bool { return w.awaits(r.sub, in) }) {
				count++
			}
		}
	}
	w.failUnlessKnownLocked(f, known.UnhandledRecords, float64(count))
	w.stalled = true
}

// unplaced finds a partition in which no member of a subscription has a position.
func (w *world) unplaced() *finding {
	for _, r := range w.readers() {
		for partition := int32(0); w.positions() && partition < int32(w.input.partitions); partition++ {
			placed := false
			for _, member := range w.readersOf(r.sub) {
				if at, ok := member.c.Position(w.input.partition(partition)); ok {
					placed = true
					w.locked(func() { w.startsAt(r.sub, w.input.life, partition, at.Offset) })
				}
			}
			if !placed {
				return r.stalled(partition, "has no position")
			}
		}
	}
	return nil
}

func (r *reader) stalled(partition int32, what string) *finding {
	f := &finding{"progress: stalled", "without an error",
		fmt.Sprintf("in partition %d, %s %s", partition, r.sub.group, what)}
	for _, member := range r.w.readersOf(r.sub) {
		for _, state := range member.c.Partitions() {
			if state.Partition == partition {
				f.detail += fmt.Sprintf("; %s has %v", clientID(member.p.who), state)
			}
		}
		r.w.locked(func() {
			if member.lastErr != nil {
				f.cause, f.detail = errorKind(member.lastErr), fmt.Sprintf("%s: %v", f.detail, member.lastErr)
			}
		})
	}
	return f
}

// unread finds a record that a consumer has yet to handle. The record is lost if the consumer is past it.
func (w *world) unread() *finding {
	w.readDeadLetters()
	for _, r := range w.readers() {
		for partition := range int32(w.input.partitions) {
			var in *input
			if w.locked(func() { in = w.waiting(r.sub, partition) }); in == nil {
				continue
			}
			f := r.stalled(partition, fmt.Sprintf("has not handled offset %d", in.offset))
			for _, member := range w.readersOf(r.sub) {
				if at, ok := member.c.Position(w.input.partition(partition)); ok && at.Offset > in.offset && member.idle() {
					f.check = "safety: skipped"
				}
			}
			return f
		}
	}
	return nil
}

// uncommitted finds a partition whose last record is handled and not committed.
func (w *world) uncommitted() *finding {
	for _, r := range w.readers() {
		if !w.commits() {
			break
		}
		if w.Manual {
			for _, member := range w.readersOf(r.sub) {
				member.commitAtLast()
			}
		}
		g, err := w.k.Group(w.ctx, r.sub.group)
		if err != nil {
			return &finding{"explorer: describe a group", errorKind(err), err.Error()}
		}
		for partition := range int32(w.input.partitions) {
			log, owed := w.input.logs[partition], false
			if w.locked(func() { owed = len(log) > 0 && w.owes(r.sub, log[len(log)-1]) }); !owed {
				continue
			}
			if last := log[len(log)-1]; !fakebroker.GroupCommitted(inputTopic, partition, last.offset+1)(g) {
				return &finding{"progress: not committed", "", fmt.Sprintf("%s has handled %v", r.sub.group, last)}
			}
		}
	}
	return nil
}

// unsent finds a record without a result, a row of the journal, or an open transaction.
func (w *world) unsent() (f *finding) {
	w.locked(func() {
		if i := slices.IndexFunc(w.sent, func(s *sent) bool { return s.outcome == pending }); i >= 0 {
			f = &finding{"progress: a record has no result", w.sent[i].how, w.sent[i].text()}
		} else if w.transactions > 0 {
			f = &finding{"progress: a transaction has no result", "", fmt.Sprintf("%d are under way", w.transactions)}
		}
	})
	if rows := w.database.Waiting(); f == nil && rows > 0 {
		_, _ = w.process(0).openJournal(w.ctx) // it sends what a closed process has left; the rows show whether that works
		f = &finding{"progress: rows stay in the journal", "", fmt.Sprintf("%d rows", rows)}
	}
	for i := int32(0); f == nil && i < int32(w.output.partitions); i++ {
		if o, err := w.k.Offsets(outputTopic, i); err != nil || o.LastStable < o.LogEnd {
			f = &finding{"progress: a transaction stays open", "", fmt.Sprintf("%v: %+v, %v", w.output.partition(i), o, err)}
		}
	}
	return f
}

// probeSenders checks that the producer and the session of a process work again. Their first attempts may still fail.
func (w *world) probeSenders(p *process) {
	var plain *producer.Producer
	var transacts bool
	w.locked(func() { plain, transacts = p.producer, p.sessions["do"] != nil })
	probe := func(what string, send func(context.Context) error) {
		w.await(time.Now().Add(progressLimit), func() *finding {
			ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
			defer cancel()
			if err := send(ctx); err != nil {
				return &finding{"progress: " + what + " keeps failing", errorKind(err), err.Error()}
			}
			return nil
		})
	}
	for i := int32(0); plain != nil && i < int32(w.output.partitions); i++ {
		probe("Send", func(ctx context.Context) error { return p.sendOne(ctx, i) })
	}
	if transacts {
		probe("Do", func(ctx context.Context) error { return p.transact(ctx, step{How: "commit", N: 2}) })
	}
}
