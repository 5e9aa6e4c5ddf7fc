//go:build explore

package sdk

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// lateCommit is how long a worker takes to confirm a record. An automatic commit comes in between.
const lateCommit = 1500 * ms

// commitAfter commits as a step says, once a record is handled. Automatic commits may run beside it.
func (r *reader) commitAfter(ctx context.Context, s step, rec consumer.Record) (err error) {
	w := r.w
	if s.Commit == "" || !w.commits() {
		return nil
	}
	w.reach("commit by", s.Commit)
	switch s.Commit {
	case "Commit":
		err = r.c.Commit(ctx)
	case "Confirm":
		err = r.c.Confirm(ctx)
	case "CommitAsync":
		r.c.CommitAsync(nil)
	case "CommitRecords":
		err = r.c.CommitRecords(ctx, rec)
	case "late":
		select {
		case r.toConfirm <- rec:
		default: // the worker is busy, and a later record will do
		}
	}
	w.locked(func() { r.commitErr = err })
	return err
}

// confirmLate is a worker that commits records after their loop or handler has gone on, as ports from sarama do.
func (r *reader) confirmLate(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case rec := <-r.toConfirm:
			if wait(ctx, lateCommit) {
				r.confirm(ctx, rec)
			}
		}
	}
}

// confirm checks that the log names ManualCommit, if an automatic commit has overtaken this one.
func (r *reader) confirm(ctx context.Context, rec consumer.Record) {
	w := r.w
	var overtaken bool
	w.locked(func() {
		forwardOnly := !r.sub.rewound && w.input.life == 0 && !r.sub.hasFailed(idOf(rec.Value))
		overtaken = !w.Manual && forwardOnly && r.committedTo[rec.Partition] > rec.Offset+1
	})
	if r.c.CommitRecords(ctx, rec) != nil || !overtaken {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.result.reached["check: an overtaken commit has a warning"]++
	if !slices.ContainsFunc(r.p.notices, func(n notice) bool { return strings.Contains(n.text, "ManualCommit") }) {
		w.failLocked("silence: an automatic commit overtakes the program's", "",
			"%v@%d was committed before the program had confirmed it", rec.TopicPartition(), rec.Offset)
	}
}

// commitAtLast does for a program with ManualCommit what automatic commits do for others.
func (r *reader) commitAtLast() {
	ctx, cancel := context.WithTimeout(r.w.ctx, sec)
	defer cancel()
	_ = r.c.Commit(ctx) // the group's offsets show whether it worked
}

// watchRebalance checks that members without unfinished records do not keep a new member waiting.
func (w *world) watchRebalance(r *reader, states []consumer.PartitionState) {
	members := w.readersOf(r.sub)
	if !w.joins() || w.shares() || w.UntilEnd || len(members) > w.input.partitions || !w.settled() {
		return
	}
	for _, m := range members {
		var free bool
		w.locked(func() {
			idle := time.Since(m.active)
			// The interval counts from the last Poll, which was before its records were handled.
			stalls := m.resting && (idle >= maxPollInterval || m.p.notified(m.active, "max.poll.interval.ms"))
			free = m.handlers == 0 && m.lastErr == nil && idle >= rebalanceLimit && !stalls
		})
		if !free || !m.reading() || strings.Contains(m.way.How, "Pipe") {
			return
		}
	}
	w.reach("check: each member has a partition")
	if len(states) == 0 {
		w.fail("progress: finished records hold up a rebalance", "", "%s has had no partition for %v",
			clientID(r.p.who), rebalanceLimit)
	}
}
