package facts

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
)

// Range is the offsets of a partition from Start up to End, which is not included. With an error both are -1.
type Range struct {
	admin.TopicPartition
	Start, End int64
	Err        error
}

// Size returns the number of offsets, or -1 if it is unknown. Markers and compacted records count, too.
func (r Range) Size() int64 {
	if r.Err != nil {
		return -1
	}
	return r.End - r.Start
}

// Partitions returns all partitions of topics.
func Partitions(topics ...admin.Topic) (all []admin.TopicPartition) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			all = append(all, admin.TopicPartition{Topic: t.Name, Partition: p.ID})
		}
	}
	return all
}

// Ranges returns a range for each partition, from its log start offset up to end. The error joins those of the rows.
func Ranges(ctx context.Context, adm *admin.Admin, end admin.Where, in []admin.TopicPartition) ([]Range, error) {
	var starts []admin.Offset
	var noStart error
	var listing sync.WaitGroup
	listing.Go(func() { starts, noStart = adm.ListOffsets(ctx, admin.Earliest, in...) })
	ends, noEnd := adm.ListOffsets(ctx, end, in...)
	listing.Wait()

	all := make([]Range, len(ends))
	for i, start := range starts {
		// The start may have been read later than the end, after a deletion.
		all[i] = Range{start.TopicPartition, start.Offset, max(start.Offset, ends[i].Offset), nil}
		if err := cmp.Or(start.Err, ends[i].Err); err != nil {
			all[i] = Range{start.TopicPartition, -1, -1, err}
		}
	}
	return all, cmp.Or(noStart, noEnd)
}

// Before returns ranges that end before their first record at t or later. As the ranges were read first, a record
// that arrives in between does not count as old.
func Before(ctx context.Context, adm *admin.Admin, t time.Time, ranges []Range) ([]Range, error) {
	var in []admin.TopicPartition
	for _, r := range ranges {
		in = append(in, r.TopicPartition)
	}
	found, err := adm.ListOffsets(ctx, admin.At(t), in...)

	older := slices.Clone(ranges)
	for i, first := range found {
		if r := &older[i]; first.Offset >= 0 { // otherwise every record is older
			r.End = max(r.Start, min(r.End, first.Offset))
		}
	}
	return older, err
}

// Total adds up the sizes of ranges.
func Total(ranges []Range) (sum Count) {
	for _, r := range ranges {
		sum.Add(r.Size())
	}
	return sum
}
