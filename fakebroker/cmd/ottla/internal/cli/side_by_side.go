package cli

import (
	"sync"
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
