package run

import (
	"context"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// checkExpiry fails if the group has no offsets, and a changelog has rows. Each task checks that too, after its restore.
// By then, a task without rows would have processed its input again.
func checkExpiry(ctx context.Context, cl *client.Client, l *machine.Layout, found map[string]admin.Topic,
	offsets []admin.GroupOffset) error {
	if len(offsets) > 0 || l.Tasks == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peekLimit)
	defer cancel()
	hasState := func(s *machine.Store) bool {
		t, exists := found[s.Topic]
		return exists && endsWithRows(ctx, cl, t)
	}
	if !slices.ContainsFunc(l.Plan.Stores, hasState) {
		return nil
	}

	// Another instance may just have made the first commit. This request waits for its offsets.
	offsets, err := admin.New(cl).ListGroupOffsets(ctx, l.Plan.App)
	if err != nil || len(offsets) > 0 { // the tasks decide
		return nil
	}
	return l.Plan.ExpiryError("some")
}

// endsWithRows reports whether the last records of a changelog are known to leave a row.
func endsWithRows(ctx context.Context, cl *client.Client, t admin.Topic) bool {
	alive := map[string]bool{}
	whole, _ := newest(ctx, cl, t.Name, int32(len(t.Partitions)), sampledRecords, func(r *consumer.Record) {
		alive[string(r.Key)] = r.Value != nil
	})
	return whole && slices.Contains(slices.Collect(maps.Values(alive)), true)
}

// warnOfForgottenRepartitions logs if a task with state will read records of a repartition topic that it may have processed.
func (w *worker) warnOfForgottenRepartitions(ctx context.Context, t *task) {
	if rows, _ := t.state.Size(); rows == 0 {
		return
	}
	var from []consumer.Assignment
	for _, tp := range w.layout.ForgottenRepartitions(t.number, t.committed) {
		from = append(from, consumer.Assignment{TopicPartition: tp, Start: consumer.Earliest})
	}
	_ = peek(ctx, w.cl, from, func(r *consumer.Record) bool { // the worker reports what is wrong
		if machine.IsMark(r) {
			return true
		}
		w.log.Warn("kafka streams: the group's offsets were set for the inputs, but not for a repartition topic. Its "+
			"records may count twice in state. To build the state again, reset the application with "+
			w.layout.Plan.ResetCommand(), "task", t.number, "topic", r.Topic)
		return false
	})
}
