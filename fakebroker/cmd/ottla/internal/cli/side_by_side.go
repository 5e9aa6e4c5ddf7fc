package cli

import (
	"cmp"
	"context"
	"sync"

	"github.com/ottla-kafka/ottla/admin"
)

// maxSideBySide is how many calls SideBySide has in progress.
const maxSideBySide = 128

// SideBySide calls f for each element concurrently, and returns the results in order. It is for requests without a
// batched form, which then share their round trips.
func SideBySide[T, R any](list []T, f func(T) (R, error)) ([]R, []error) {
	results, errs := make([]R, len(list)), make([]error, len(list))
	slots := make(chan struct{}, maxSideBySide)
	var wg sync.WaitGroup
	for i, x := range list {
		slots <- struct{}{}
		wg.Go(func() { // ends with its requests
			defer func() { <-slots }()
			results[i], errs[i] = f(x)
		})
	}
	wg.Wait()
	return results, errs
}

// StartsAndEnds returns the first offsets of partitions and those at end, side by side. Both lists have a row for each
// partition, also with an error.
func (s *Session) StartsAndEnds(ctx context.Context, end admin.Where, list []admin.TopicPartition) (starts, ends []admin.Offset, err error) {
	rows, errs := SideBySide([]admin.Where{admin.Earliest, end}, func(at admin.Where) ([]admin.Offset, error) {
		return s.Admin.ListOffsets(ctx, at, list...)
	})
	starts, ends = rows[0], rows[1]
	for i := range ends {
		if ends[i].Err == nil {
			ends[i].Offset = max(ends[i].Offset, starts[i].Offset) // the start may have been read later, after a deletion
		}
	}
	return starts, ends, cmp.Or(errs...)
}
