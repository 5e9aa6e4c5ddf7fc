package topics

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A Span is a range of offsets. To is the first one after it.
type Span struct{ From, To int64 }

// Spans has a span that is not empty for each of some partitions. Warnings use it to count records.
type Spans map[topicPartition]Span

// Between returns the spans of the partitions that are in both maps.
func Between(from, to map[topicPartition]int64) Spans {
	spans := Spans{}
	for tp, first := range from {
		if end, known := to[tp]; known && end > first {
			spans[tp] = Span{first, end}
		}
	}
	return spans
}

// Partitions returns the partitions, sorted.
func (s Spans) Partitions() []topicPartition {
	return slices.SortedFunc(maps.Keys(s), topicPartition.Compare)
}

// Offsets counts the offsets. Markers, aborted records and the gaps of compaction have offsets too.
func (s Spans) Offsets() (n int64) {
	for _, span := range s {
		n += span.To - span.From
	}
	return n
}

// OffsetsAt makes one attempt to look up a timestamp. A time after the last record gives the end offset. The error is about
// the partitions that the result lacks.
func OffsetsAt(ctx context.Context, cl *client.Client, timestamp int64, parts []topicPartition) (map[topicPartition]int64, error) {
	found := map[topicPartition]int64{}
	if len(parts) == 0 {
		return found, nil
	}

	var ended []topicPartition
	err := ListOnce(ctx, cl, false, At(timestamp, parts), func(listed Listed) {
		for tp, o := range listed {
			if o.Offset >= 0 {
				found[tp] = o.Offset
			} else if timestamp >= 0 {
				ended = append(ended, tp)
			}
		}
	})

	ends, endErr := OffsetsAt(ctx, cl, offsets.Latest, ended)
	maps.Copy(found, ends)
	return found, cmp.Or(err, endErr)
}

// HaveRecords reports whether a consumer would get any record from the spans. That usually takes one small fetch. stable is
// for a consumer with read_committed. After an error, false means that it is not known.
func (s Spans) HaveRecords(ctx context.Context, cl *client.Client, stable bool) (some bool, failed error) {
	for _, tp := range s.Partitions() {
		some, err := hasRecord(ctx, cl, tp, s[tp], stable)
		if some {
			return true, nil
		}
		failed = cmp.Or(failed, err)
	}
	return false, failed
}

// probeFetches limits the search in one partition. A span that is longer is taken to have a record.
const probeFetches = 16

func hasRecord(ctx context.Context, cl *client.Client, tp topicPartition, span Span, stable bool) (bool, error) {
	next := span.From
	for range probeFetches {
		data, err := fetchPartition(ctx, cl, cl.Topology(), tp, next, stable)
		if err != nil {
			return false, err
		}
		var aborted []machine.Aborted
		for _, a := range data.AbortedTransactions {
			aborted = append(aborted, machine.Aborted{ProducerID: a.ProducerId, FirstOffset: a.FirstOffset})
		}

		first, after := firstRecord(data.Records, machine.NewAbortedFilter(aborted))
		if first >= 0 {
			return first < span.To, nil
		}
		if after == 0 && len(data.Records) > 0 { // a message format from before transactions
			return true, nil
		}
		if after <= next || after >= span.To { // an open transaction, or the end of the span
			return false, nil
		}
		next = after
	}
	return true, nil
}

// firstRecord returns the offset of the first batch with records for the application. If there is none, first is -1, and
// after is the offset after the last whole batch.
func firstRecord(batches []byte, aborted machine.AbortedFilter) (first, after int64) {
	for {
		h, err := record.ParseHeader(batches)
		if err != nil || h.Size() > len(batches) {
			return -1, after
		}
		batches, after = batches[h.Size():], h.NextOffset()

		if h.Control() {
			aborted.Marker(h.ProducerID, h.BaseOffset, true) // a commit marker cannot be inside an aborted transaction
		} else if !aborted.Batch(h.ProducerID, h.LastOffset(), h.Transactional()) && h.Count > 0 {
			return h.BaseOffset, after
		}
	}
}
