package retry

import (
	"slices"
	"sort"
	"time"
)

// An error without a mark does not say whether the record is bad, or another system is down. Other records do: if they
// succeed between the attempts of a record that keeps failing, the fault is its own.
//
// The driver numbers the successes of each topic. A record may use those between its first failure and the start of its
// last attempt, and each success serves only one record:
//
//	successes    0         10        20        30        40
//	             ├─────────┼─────────┼─────────┼─────────┼──►
//	record a         From [==========            ) To          uses the first ten
//	record b              From [.....==========       ) To     skips those of a
//	record c                           From [..======)  To     has too few, and is tried again
//
// A batch that fails as a whole has a bad record, but may have only one. So its records may use only the last few
// successes from before they fail alone. Those are usually the good parts of the batch.
//
// The rule has these consequences:
//
//   - If at most one record in twelve is bad, there is evidence against every bad record. If more records are bad, or
//     hardly any other records arrive, the bad records without evidence wait and block their keys.
//   - A record has no evidence at its first failure. With Attempts(1), it therefore gets a second attempt once
//     Limit.Records is used up.
//   - A record that returns from a retry topic may use the successes since its first failure, as far as this process
//     has seen them.
//   - A record keeps its evidence when its partition gets another owner; see CountProven.
//   - In a pipe or a stream task, later records wait for the failed record. No evidence can arise there, so only
//     Limit.Records applies.

const (
	// successesPerRecord is the evidence for giving up one record. One would not do, because a handler also succeeds in
	// an outage, with the records that it ignores.
	successesPerRecord = 10
	// inherited is how many successes a record keeps from the time in which it failed with its batch. If an outage begins
	// meanwhile, they give up ten good records. With fewer, bad records that are close together would wait.
	inherited = 10 * successesPerRecord
	// patience is for how long records may wait although others succeed. That is either an outage of a handler that
	// ignores some records, or a topic of which over an eleventh is bad, and no client can tell which. But an outage
	// ends by itself, and bad records would stop their partitions for hours.
	patience = 10 * time.Minute
	// shortageEnds is after how long without such a record the next one begins a new shortage.
	shortageEnds = time.Minute
	// maxUsed bounds Evidence.used. It is reached with some fifty full buffers of which a twelfth is bad.
	maxUsed = 4096
	// maxFailures bounds Evidence.failures. Thinning leaves under 3,000 for any count.
	maxFailures = 4096
	// precision says that thinning may cost a record one in so many of its successes.
	precision = 32
)

// A Doubt belongs to a record that has failed, and may not be at fault. It has the successes that can speak against the
// record.
type Doubt struct {
	// Since is when the record first failed, perhaps in another process. A failure of its whole batch only counts
	// until the next failure.
	Since time.Time
	// To is the count of successes when its latest attempt began. The driver sets it.
	To int64

	from       int64
	in         *Evidence // nil before Open
	together   bool      // it has failed only with its whole batch so far
	handedOver bool      // see Inherit
}

// Evidence says which successes of one topic have served to give a record up. The zero value is ready to use.
type Evidence struct {
	used     []span    // sorted, without overlaps
	failures []failure // sorted by both fields

	shortSince, shortUntil time.Time // of the latest shortage; see Doubt.outlasts
}

// span is the successes from one number up to, and without, another.
type span struct{ from, to int64 }

// failure is the count of successes at the time of a failure. A record that returns from a retry topic has only a time.
type failure struct {
	at    time.Time
	count int64
}

// Open returns the doubt of a record that has just failed. d is its doubt so far, or nil. count is the number of
// successes, plus the records that are in other calls: those began before this failure, so they prove nothing.
func (e *Evidence) Open(now time.Time, d *Doubt, count int64) *Doubt {
	if d != nil && d.together {
		d.Since, d.together = now, false
		d.from = max(d.from, d.To-inherited)
		e.noteFailure(now, count)
	}
	if d != nil && d.in == e {
		return d
	}
	e.noteFailure(now, count)
	if d == nil {
		return &Doubt{Since: now, from: count, in: e}
	}

	if d.in != nil { // the driver has forgotten the topic meanwhile, and counts from zero again
		d.To = 0
	}
	d.from, d.in = count, e
	first := sort.Search(len(e.failures), func(i int) bool { return !e.failures[i].at.Before(d.Since) })
	if first < len(e.failures) { // otherwise the clock of its first process is ahead
		d.from = e.failures[first].count
	}
	return d
}

// OpenTogether is Open for a record whose batch has failed as a whole.
func (e *Evidence) OpenTogether(now time.Time, d *Doubt, count int64) *Doubt {
	neverAlone := d == nil || d.together
	d = e.Open(now, d, count)
	d.together = neverAlone
	return d
}

func (e *Evidence) noteFailure(now time.Time, count int64) {
	if n := len(e.failures); n > 0 && count <= e.failures[n-1].count {
		e.failures[n-1].at = now
		return
	}
	if len(e.failures) >= maxFailures {
		e.thin(count)
	}
	e.failures = append(e.failures, failure{now, count})
}

// thin drops failures whose neighbours are close, compared with the successes since. Open then takes the next one.
func (e *Evidence) thin(count int64) {
	all := e.failures
	kept := all[:1]
	for i := 1; i < len(all)-1; i++ {
		before, after := kept[len(kept)-1].count, all[i+1].count
		if after-before > (count-after)/precision {
			kept = append(kept, all[i])
		}
	}
	e.failures = append(kept, all[len(all)-1])
}

// prove uses up the evidence for giving a record up, and reports whether there is enough. It takes the earliest
// successes, because records that have failed later can use only later ones. d may be nil.
func (d *Doubt) prove() bool {
	if d == nil || d.in == nil {
		return false
	}
	if d.handedOver {
		return true
	}
	e, taken := d.in, span{d.from, d.from + successesPerRecord}
	first := sort.Search(len(e.used), func(i int) bool { return e.used[i].to >= d.from })
	next := first
	for ; next < len(e.used) && e.used[next].from < taken.to; next++ {
		u := e.used[next]
		taken.to += u.to - max(u.from, d.from)
		taken.from = min(taken.from, u.from)
	}
	if taken.to > d.To {
		return false
	}

	e.used = slices.Replace(e.used, first, next, taken)
	if len(e.used) > maxUsed { // the oldest unused successes count as used
		e.used[1].from = e.used[0].from
		e.used = e.used[1:]
	}
	return true
}

// outlasts takes a record that has to wait for lack of evidence. It reports whether the topic has been short of that for so
// long that a success may serve any number of records. Without successes, as in a total outage, it never does. d may be nil.
func (d *Doubt) outlasts(now time.Time) bool {
	if d == nil || d.in == nil || d.To-d.from < successesPerRecord {
		return false
	}
	e := d.in
	if now.Sub(e.shortUntil) > shortageEnds {
		e.shortSince = now
	}
	e.shortUntil = now
	return now.Sub(e.shortSince) > patience
}
