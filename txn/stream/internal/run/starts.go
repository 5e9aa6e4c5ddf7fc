package run

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// findStarts gives a restored task the offsets of StartAt, as if they were committed. So an abort goes back to them,
// and not to a later end. The task's first transaction commits all offsets.
func (w *worker) findStarts(ctx context.Context, t *task, m machine.Metadata) error {
	if rows, _ := t.state.Size(); rows > 0 && len(t.committed) == 0 {
		return nil // NewTask refuses that
	}

	for topic, where := range w.layout.Plan.Starts {
		partitions := w.layout.Unstarted(t.number, topic, t.committed, m)
		timestamp, moves := where.Moves(time.Now())
		if len(partitions) == 0 || !moves {
			continue
		}
		var offsets map[client.TopicPartition]int64
		err := w.fetch(ctx, "the offsets for StartAt", func() (err error) {
			offsets, err = w.offsetsAt(ctx, timestamp, partitions)
			return err
		})
		if err != nil {
			return err
		}
		for tp, offset := range offsets {
			t.committed[tp] = groupmember.Offset{At: offset}
		}
		w.log.Info("kafka streams: a task begins to read an input", "task", t.number, "at", where, "offsets", offsets)
	}
	return nil
}

// offsetsAt returns the first offsets from a time on. A negative one is the end.
func (w *worker) offsetsAt(ctx context.Context, timestamp int64,
	partitions []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	offsets, err := w.consumer.EndOffsets(ctx, partitions...) // first, so that no record slips in between
	if err != nil || timestamp < 0 {
		return offsets, err
	}
	times := map[client.TopicPartition]time.Time{}
	for _, tp := range partitions {
		times[tp] = time.UnixMilli(timestamp)
	}
	found, err := w.consumer.OffsetsForTimes(ctx, times)
	for tp, first := range found {
		offsets[tp] = first.Offset
	}
	return offsets, err
}
