package run

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/placement"
)

// sampleBytes limits a fetch for a sample, which needs few records.
const sampleBytes = 64 << 10

// span is a range of offsets of a partition.
type span struct {
	client.TopicPartition
	from, to int64
}

// partitionsOf lists the partitions of a topic.
func partitionsOf(topic string, partitions int32) (list []client.TopicPartition) {
	for p := range partitions {
		list = append(list, client.TopicPartition{Topic: topic, Partition: p})
	}
	return list
}

// spansOf returns the stable offsets of partitions from a place on. It leaves out empty partitions, and those that
// the error is about.
func spansOf(ctx context.Context, cl *client.Client, from admin.Where, list []client.TopicPartition) (spans []span, err error) {
	if len(list) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peekLimit)
	defer cancel()
	var starts []admin.Offset
	var request sync.WaitGroup // side by side, or a partition without a leader would leave no time for the ends
	request.Go(func() { starts, err = admin.New(cl).ListOffsets(ctx, from, list...) })
	ends, failed := admin.New(cl).ListOffsets(ctx, admin.LastStable, list...)
	request.Wait()

	for n := range min(len(starts), len(ends)) {
		start, end := starts[n], ends[n]
		isKnown := start.Err == nil && end.Err == nil && start.Offset >= 0
		if isKnown && start.Offset < end.Offset {
			spans = append(spans, span{end.TopicPartition, start.Offset, end.Offset})
		}
	}
	return spans, cmp.Or(err, failed)
}

// firstKeys samples the start of the first few spans. A sample is short if its partition cannot be read.
func firstKeys(ctx context.Context, cl *client.Client, spans []span) []placement.Sample {
	samples := make([]placement.Sample, min(len(spans), sampledPartitions))
	var readers sync.WaitGroup
	for n := range samples {
		readers.Go(func() { samples[n] = spans[n].sample(ctx, cl) }) // ends within peekLimit
	}
	readers.Wait()
	return samples
}

// lastKeys is firstKeys for the ends of the spans.
func lastKeys(ctx context.Context, cl *client.Client, spans []span) []placement.Sample {
	spans = slices.Clone(spans)
	for n, s := range spans {
		spans[n].from = max(s.from, s.to-sampledRecords)
	}
	return firstKeys(ctx, cl, spans)
}

// sample reads on if keys repeat, as when each has a burst of records.
func (s span) sample(ctx context.Context, cl *client.Client) placement.Sample {
	found, left := placement.Sample{Partition: s.Partition}, 20*sampledRecords
	from := []consumer.Assignment{{TopicPartition: s.TopicPartition, Start: consumer.AtOffset(s.from)}}
	_ = peek(ctx, cl, from, func(r *consumer.Record) bool { // the workers report what is wrong
		if key := string(r.Key); key != "" && !slices.Contains(found.Keys, key) {
			found.Keys = append(found.Keys, key)
		}
		left--
		return left > 0 && len(found.Keys) < sampledRecords
	}, consumer.MaxPartitionBytes(sampleBytes))
	return found
}
