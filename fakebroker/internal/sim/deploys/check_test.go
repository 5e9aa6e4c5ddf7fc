//go:build explore

package deploys

import (
	"context"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// settled reports whether a commit may pass the record. world.mu is held.
func (in *record) settled() bool { return !in.owed || in.done || in.retryTopic != "" }

// checkDelivery checks a record that a handler gets.
func (w *world) checkDelivery(m *member, in *record, attempt int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	warned := func(text string) bool { return len(w.trace.Lines("WARN", text)) > 0 }
	expectWarning := func(text, finding string) {
		time.AfterFunc(time.Millisecond, func() {
			if !warned(text) {
				w.locked(func() { w.failLocked(finding, "%s: %v", m.name, in.TopicPartition) })
			}
		})
	}
	reads := func(o *member) bool {
		return slices.Contains(o.topics, in.Topic) && !o.stopping.Load() && time.Since(o.began) > settleTime
	}

	switch foreign := !slices.Contains(m.topics, in.Topic); {
	case foreign && attempt == 1:
		w.failLocked("a handler gets a topic that it has not asked for", "%s: %v", m.name, in.TopicPartition)
	case foreign && slices.ContainsFunc(w.members, reads) && !w.replaced:
		w.failLocked("a retry goes to the handler of another topic", "%s: %v", m.name, in.TopicPartition)
	case foreign && !warned("no member"):
		// Of several retries that are due at once, one worker writes the line, and the others do not wait for it.
		expectWarning("no member", "a retry of a dropped topic has no warning")
	case w.Latest && in.history && !(w.Migrated && in.Partition != 1):
		w.noteOldRecord(m, in)
	case time.Now().Before(in.notBefore):
		w.failLocked("a retry is early", "%v@%d by %v", in.TopicPartition, in.offset, time.Until(in.notBefore))
	case w.Latest && in.history && !warned("older than"):
		// The consumer counts such records with a request of its own, so the warning may follow the first of them.
		expectWarning("older than", "Latest reads old records without a warning")
	}
}

func (w *world) checkCommit(e consumer.CommitEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, in := range w.records {
		passed := e.Err == nil && e.Offsets[in.TopicPartition].At > in.offset
		passed = passed || (e.Err == nil && w.listsAsFinished(e.Offsets[in.TopicPartition], in))
		if passed && !in.settled() && !in.replayed {
			w.failLocked("a commit passes an unfinished record", "%v@%d", in.TopicPartition, in.offset)
		}
	}
}

// checkNoOffsets checks that no offset of a deleted topic was committed for its empty successor.
func (w *world) checkNoOffsets(topic string) {
	groups, err := w.k.Groups(w.t.Context())
	require.NoError(w.t, err)
	if !slices.Contains(groups, group) { // a consumer with Assign has not committed yet
		return
	}

	g, err := w.k.Group(w.t.Context(), group)
	require.NoError(w.t, err)
	for _, o := range g.Offsets {
		if o.Topic == topic && o.Offset > 0 {
			w.fail("a commit passes an unfinished record", "%v has the offset %d of the old topic", o.TopicPartition, o.Offset)
		}
	}
}

// checkJob checks a call that has returned nil. began is when it was made.
func (w *world) checkJob(m *member, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !m.release.has("UntilEnd") {
		w.failLocked("reading ends without an error", "%s, %s", m.name, m.release.Way)
	}
	// A static member that a release has dropped keeps its partitions for its session.
	dropped := w.Static && slices.ContainsFunc(w.Releases, func(r release) bool { return r.Subscribe == "split" })
	alone := w.Pods == 1 && !dropped
	for _, in := range w.records {
		its := alone && slices.Contains(m.topics, in.Topic) && in.written.Before(began)
		if its && !in.settled() && !w.replaced {
			w.failLocked("a job ends before its records are done", "%s: %v@%d", m.name, in.TopicPartition, in.offset)
		}
	}
}

// missing returns a record that the last release has yet to process, or nil.
func (w *world) missing() *record {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, in := range w.records {
		stranded := in.retryTopic != "" && w.last().Retry == "" && !w.shares() // the last RetryTopic was removed
		if in.owed && (!in.done || in.overwritten) && !stranded && slices.Contains(w.last().Topics, in.Topic) {
			return in
		}
	}
	return nil
}

func (w *world) checkProgress() {
	for end := time.Now().Add(progressLimit); w.missing() != nil && time.Now().Before(end) && sleep(w.ctx, sec); {
	}
	switch in := w.missing(); {
	case in == nil:
	case in.done:
		w.fail("a record is repeated, and a later one of its key is not", "%v@%d", in.TopicPartition, in.offset)
	case in.replayed:
		w.fail("a replay is cancelled", "%v@%d", in.TopicPartition, in.offset)
	default:
		w.fail("a record is never processed", "%v@%d, retry topic %q", in.TopicPartition, in.offset, in.retryTopic)
	}

	r := w.last()
	byHand := r.InHandler == "CommitRecords" && r.runs() && r.Retry == ""
	if w.shares() || (r.has("ManualCommit") && !byHand) || w.Latest {
		return
	}
	if r.leavesLastRecord() {
		w.checkAllButLastCommitted(r.Topics)
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, 2*time.Minute)
	defer cancel()
	for _, topic := range r.Topics {
		if err := w.k.AwaitCommitted(ctx, group, topic); err != nil {
			w.fail("the lag stays", "%v", err)
		}
	}
}

// checkAllButLastCommitted checks that each partition has a lag of at most one record.
func (w *world) checkAllButLastCommitted(topics []string) {
	sleep(w.ctx, 2*time.Minute)
	g, err := w.k.Group(w.ctx, group)
	require.NoError(w.t, err)
	committed := map[consumer.TopicPartition]int64{}
	for _, o := range g.Offsets {
		committed[consumer.TopicPartition(o.TopicPartition)] = o.Offset
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, in := range w.records {
		if at := committed[in.TopicPartition]; in.owed && in.offset > at && slices.Contains(topics, in.Topic) {
			w.failLocked("the lag stays", "%v has the offset %d, and a record at %d", in.TopicPartition, at, in.offset)
		}
	}
}
