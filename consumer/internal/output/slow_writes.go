package output

import (
	"cmp"
	"slices"
	"time"
)

// slowWrites finds the latency of a broker that is slow only for records, as one on object storage or with a slow
// follower is. Two transactions of different sizes show what one without bytes would take.
//
// One pair is not enough. The records of a transaction may go in one Produce request or in two, as the goroutines happen
// to run, so a larger transaction can take twice as long by chance. Too low a latency then keeps the window small and
// costs most of the rate, while too high a one only adds some seconds to a commit. So the highest of the recent pairs counts.
type slowWrites struct {
	recent  []sample      // the latest ones since the last quick or throttled transaction
	latency time.Duration // what writing takes for any size. It stays while the recent sizes are all alike
}

type sample struct {
	bytes   int64
	writing time.Duration
}

const (
	keptSamples = 8
	// clearLatency is more than the timing of a slow link alone would suggest.
	clearLatency = time.Second
)

// isLarger reports whether the sizes differ enough for a comparison.
func (s sample) isLarger(than int64) bool { return float64(s.bytes) >= maxGrowth*float64(max(than, 1)) }

func (s *slowWrites) add(now sample) {
	s.recent = append(s.recent, now)
	if len(s.recent) > keptSamples {
		s.recent = slices.Delete(s.recent, 0, 1)
	}

	var found []time.Duration
	for _, small := range s.recent {
		for _, large := range s.recent {
			if large.isLarger(small.bytes) {
				found = append(found, s.latencyOf(small, large))
			}
		}
	}
	if len(found) > 0 {
		s.latency = slices.Max(found)
	}
}

func (s *slowWrites) latencyOf(small, large sample) time.Duration {
	if large.writing < small.writing { // the small one may have waited for something else, such as a new leader
		return slices.MinFunc(s.recent, func(a, b sample) int { return cmp.Compare(a.writing, b.writing) }).writing
	}
	sizes := float64(large.bytes) / float64(max(small.bytes, 1))
	ofSmall := time.Duration(float64(large.writing-small.writing) / (sizes - 1)) // what its bytes have cost
	return max(small.writing-ofSmall, 0)
}

// needsLarger reports whether a transaction above that size should be tried, because no recent one was. A slow link
// without latency gets only one such try, because it makes a stop longer.
func (s *slowWrites) needsLarger(bytes int64) bool {
	if len(s.recent) == 0 || slices.ContainsFunc(s.recent, func(x sample) bool { return x.isLarger(bytes) }) {
		return false
	}
	return len(s.recent) < keptSamples || s.latency >= clearLatency
}
