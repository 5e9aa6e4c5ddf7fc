//go:build explore

package sdk

import (
	"slices"
	"sort"
	"time"
)

// demand sums up some records of the output.
type demand struct {
	bytes   int
	carried int // of those, the bytes that have reached a broker, as far as the explorer can know
	invalid int // records
}

func (d demand) plus(other demand, sign int) demand {
	return demand{d.bytes + sign*other.bytes, d.carried + sign*other.carried, d.invalid + sign*other.invalid}
}

// demands finds the demand of any period quickly, because each of thousands of failed records has its own.
type demands struct{ begun, ended totals }

// totals are running sums, ordered by time.
type totals []total

type total struct {
	at time.Time
	demand
}

// newDemands takes the records of all processes. world.mu is held.
func (w *world) newDemands(output map[string][]int64) (all demands) {
	const overhead = 20 // of a record in a batch
	for _, s := range w.sent {
		one := demand{bytes: s.size + overhead}
		leavesNoTrace := s.transactional() || (s.outcome == unknown && s.life != w.output.life)
		if s.outcome == written || leavesNoTrace || len(output[s.text()]) > 0 {
			one.carried = one.bytes
		}
		if s.invalid != "" {
			one.invalid = 1
		}
		all.begun = append(all.begun, total{s.at, one})
		all.ended = append(all.ended, total{s.ended, one})
	}
	all.begun.sumUp()
	all.ended.sumUp()
	return all
}

// between returns the records that were without a result at some time from one instant to another.
func (d demands) between(from, to time.Time) demand {
	return d.begun.before(to.Add(1)).plus(d.ended.before(from), -1)
}

// waitAt reports whether an older record was still without a result.
func (d demands) waitAt(at time.Time) bool { return d.between(at, at.Add(-1)).bytes > 0 }

func (t totals) sumUp() {
	slices.SortStableFunc(t, func(a, b total) int { return a.at.Compare(b.at) })
	for i := 1; i < len(t); i++ {
		t[i].demand = t[i].plus(t[i-1].demand, 1)
	}
}

func (t totals) before(at time.Time) demand {
	n := sort.Search(len(t), func(i int) bool { return !t[i].at.Before(at) })
	if n == 0 {
		return demand{}
	}
	return t[n-1].demand
}
