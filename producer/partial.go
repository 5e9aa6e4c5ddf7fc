package producer

import (
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// failRecords carries out a partial result, and returns the event for the machine's next step. now is the time of the
// step that made it.
func (l *loop) failRecords(v *machine.Verdict, now time.Time) machine.Event {
	if v.Expired {
		return l.expireRecords(v, now)
	}
	return l.refuseRecords(v)
}

// expireRecords fails the records of a batch that have had their delivery.timeout.ms.
func (l *loop) expireRecords(v *machine.Verdict, now time.Time) machine.Event {
	b := batchOf(v.Batch)
	young := b.FirstAddedAfter(now.Add(-l.p.cfg.DeliveryTimeout))

	old := l.takeEntries(b, func(i int) bool { return i < young }) // only for the callbacks
	old.m.Attempts = b.m.Attempts
	encoded := young - len(old.Refused)
	l.p.unref(old)              // it has no buffer to release
	if old.Entries.Len() == 0 { // their calls of Send have given up already
		l.p.unfinished.remove(&old.place)
		l.p.unref(old)
	} else {
		result := *v
		result.Batch = &old.m
		l.completeBatch(&result)
	}

	if v.Outcome == machine.NotWritten {
		for entry := range young {
			b.Drop(entry)
		}
		b.opened = b.AddedAt(young, b.opened)
		return l.afterDrop(b)
	}

	// The batch may be in the log, so it must be sent again as it is.
	rest := b.Subset(b.opened, func(i int) bool { return i >= young })
	rest.Silent = b.Silent + encoded
	b.setLedger(rest)
	b.describeAges()
	return machine.Event{Kind: machine.Tick}
}

// refuseRecords takes the records that the broker has named out of a batch. Their entries stay. The next attempt
// follows at once, so the batch is rebuilt now.
func (l *loop) refuseRecords(v *machine.Verdict) machine.Event {
	b := batchOf(v.Batch)
	errs, _ := l.p.buildErrors(b, v)
	entries := b.EntryOfEachRecord()
	isNamed := func(i int) bool { return errs[int32(i)] != nil }
	var named ledger
	for i, entry := range entries {
		if isNamed(i) && entry != noEntry {
			named.Refuse(entry, errs[int32(i)])
			b.Refuse(entry, errs[int32(i)])
		}
	}
	if len(named.Refused) > 0 {
		failed := b.Subset(b.opened, named.IsRefused)
		l.noteFailure(b.part, &failed, v, failed.Refused[0])
	}
	b.Silent -= countKept(b.Silent, isNamed)

	records := l.p.recoder.Filter(b.plain(), func(i int) bool { return !isNamed(i) })
	b.dropBuffer(l.p.mem)
	l.store(b, records)
	return machine.Event{Kind: machine.Withdrawn, Batch: &b.m}
}
