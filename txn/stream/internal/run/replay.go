package run

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Brokers delete a group together with its last offset, so an application without state that has lost its offsets
// looks like a new one. Only the age of its input hints at that. The worker reads those records anyway, so the warning
// needs no request.

// usualRetention is the default of offsets.retention.minutes. To read the real value needs a right on the cluster.
const usualRetention = 7 * 24 * time.Hour

// replay finds the old records at the start of an input. Its zero value finds none.
type replay struct {
	possible bool  // the input had no offset, and has neither had a young record nor caught up
	next     int64 // an abort reads the records before it again
}

// count returns how many of the next records of the input the application may have processed before.
func (r *replay) count(records []consumer.Record, now time.Time) (old int64) {
	for i := 0; r.possible && i < len(records); i++ {
		record := &records[i]
		hasTimestamp := record.Timestamp.UnixMilli() >= 0
		r.possible = hasTimestamp && now.Sub(record.Timestamp) > usualRetention
		if r.possible && record.Offset >= r.next {
			old, r.next = old+1, record.Offset+1
		}
	}
	return old
}

// reach takes the position of the input, and its end. Old records that are written after it has caught up are no replay.
func (r *replay) reach(position, end int64) {
	if end >= 0 && position >= end {
		r.possible = false
	}
}

// withoutOffset returns the partitions of a task's sources for which the group has no offset.
func (w *worker) withoutOffset(t *task) []client.TopicPartition {
	return slices.DeleteFunc(w.layout.Partitions(t.number), func(tp client.TopicPartition) bool {
		_, has := t.committed[tp]
		return has || !slices.Contains(w.layout.Plan.Sources, tp.Topic)
	})
}

// warnOfReplay logs the old records of one poll. Its words are those of a consumer with transactions.
func (w *worker) warnOfReplay(records []consumer.Record) {
	var old int64
	var partitions []client.TopicPartition
	now := time.Now()
	for tp, run := range byPartition(records) {
		if n := w.inputs[tp].replay.count(run, now); n > 0 {
			old, partitions = old+n, append(partitions, tp)
		}
	}

	if old > 0 {
		w.warn(old, "the group has no offset, and processes records that are over seven days old",
			"partitions", partitions, "hint", "the application or its input is new, or its offsets have expired; "+
				"if it has read these records before, their output is written again")
	}
}
