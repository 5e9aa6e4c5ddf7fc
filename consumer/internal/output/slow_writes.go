package output

import (
	"slices"
	"time"
)

// slowWrites describes the slow transactions since the last quick or throttled one. It finds the latency of a broker that
// is slow only for records, as one on object storage or with a slow follower is.
type slowWrites struct {
	reference sample        // to which the next one of another size is compared
	compared  time.Duration // the latency by the last comparison
	recent    []sample      // the latest ones, up to keptSamples
	largest   int64         // of all
}

type sample struct {
	bytes   int64
	writing time.Duration
}

const (
	keptSamples = 8
	// A plateau is so many transactions whose times are within a fiftieth, although one has twice the size of another.
	plateauSamples = 3
	plateauShare   = 50
	plateauSizes   = 2
)

func (s *slowWrites) add(now sample) {
	s.compare(now)
	s.largest = max(s.largest, now.bytes)
	s.recent = append(s.recent, now)
	if len(s.recent) > keptSamples {
		s.recent = slices.Delete(s.recent, 0, 1)
	}
}

// latency returns what writing takes for any size, or zero if nothing has shown that.
func (s *slowWrites) latency() time.Duration { return max(s.compared, s.plateau()) }

// compare derives from two transactions of different sizes what one without bytes would take.
func (s *slowWrites) compare(now sample) {
	s.compared = min(s.compared, now.writing)
	if s.reference.bytes == 0 {
		s.reference = now
		return
	}

	small, large := s.reference, now
	if small.bytes > large.bytes {
		small, large = large, small
	}
	sizes := float64(large.bytes) / float64(max(small.bytes, 1))
	if sizes < maxGrowth {
		return
	}
	s.reference = now
	ofSmall := time.Duration(float64(large.writing-small.writing) / (sizes - 1)) // what its bytes have cost
	s.compared = max(min(small.writing-ofSmall, large.writing), 0)
}

// plateau returns the longest time that several recent transactions have taken whatever their size, or zero.
//
// The last comparison alone can mislead. The records of a transaction may go in one Produce request or in two, as the
// goroutines happen to run, so a larger transaction can take twice as long by chance. But the best of several pairs would
// mislead too: if the bandwidth of a link varies, some pair always looks like latency, and the stops then take too long.
func (s *slowWrites) plateau() (longest time.Duration) {
	for _, first := range s.recent {
		count := 0
		least, most := first.bytes, first.bytes
		for _, x := range s.recent {
			if x.writing >= first.writing && x.writing <= first.writing+first.writing/plateauShare {
				count++
				least, most = min(least, x.bytes), max(most, x.bytes)
			}
		}
		if count >= plateauSamples && most >= plateauSizes*least {
			longest = max(longest, first.writing)
		}
	}
	return longest
}

// lacksLarger reports whether there are slow transactions, and none was large enough to compare with that size.
func (s *slowWrites) lacksLarger(bytes int64) bool {
	return s.largest > 0 && float64(s.largest) < maxGrowth*float64(bytes)
}

// haveOneSize reports whether there are slow transactions, and none of the recent ones has half or twice the size of the last.
func (s *slowWrites) haveOneSize() bool {
	if len(s.recent) == 0 {
		return false
	}
	last := s.recent[len(s.recent)-1]
	differs := func(x sample) bool { return 2*x.bytes <= last.bytes || x.bytes >= 2*last.bytes }
	return !slices.ContainsFunc(s.recent, differs)
}
