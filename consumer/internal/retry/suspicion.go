package retry

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// OutageAfter only guesses an outage, from records that were given up in a row. This file keeps that guess honest:
// history leaves out the failures that prove nothing, and NextProbe looks for a record that can refute it.

const (
	// giveUpEvery is how often a suspected outage lets one record go. The records may all be bad, and then nothing else
	// would move their partition.
	giveUpEvery = 30 * time.Second
	// rememberFor is how long a subject is remembered after its last failure.
	rememberFor = 10 * time.Minute
	// maxSubjects limits history. A subject that finds no room counts as evidence.
	maxSubjects = 1 << 16
	// maxExcused is how many records of bad subjects may be given up in a row before they count as evidence again.
	maxExcused = 100
)

// Subject is what may be at fault when a record fails: its key, or the record itself if it has none.
type Subject struct {
	topic     string
	partition int32
	key       string
	offset    int64 // -1 with a key
}

// SubjectOf returns the subject of a record.
func SubjectOf(topic string, partition int32, key []byte, offset int64) Subject {
	if key != nil {
		offset = -1
	}
	return Subject{topic, partition, string(key), offset}
}

// history has the subjects that have failed since their last success. A subject is known to be bad if it fails again
// after a call has succeeded that began after its first failure. Failures are numbered, because times may be equal.
//
// A success may prove little: its record may not need the system that is down. So each success excuses only one record
// that is given up, of a subject that had failed before it.
type history struct {
	subjects map[Subject]failing
	failures uint64 // the number of the last failure
	refuted  uint64 // a call has begun after this failure, and succeeded
	credit   int64  // successes, less the records that they have excused
	sweepAt  time.Time
}

type failing struct {
	first  uint64 // the number of its first failure
	credit int64  // history.credit at that time
	last   time.Time
}

// failed notes a failure, and reports whether the subject is known to be bad, with a success left to excuse it.
func (h *history) failed(now time.Time, r Record) (bad bool) {
	h.failures++
	f, known := h.subjects[r.Subject]
	if !known {
		f.first, f.credit = h.failures, h.credit-max(r.earned, 0)
	}
	if r.overtaken {
		f.first = 0
	}
	if h.subjects == nil {
		h.subjects = map[Subject]failing{}
	}
	if known || len(h.subjects) < maxSubjects {
		h.subjects[r.Subject] = failing{f.first, f.credit, now}
	}
	return f.first <= h.refuted && h.credit > f.credit
}

// sweep forgets the subjects that have not failed for a long time.
func (h *history) sweep(now time.Time) {
	if now.After(h.sweepAt) {
		h.sweepAt = now.Add(time.Minute)
		maps.DeleteFunc(h.subjects, func(_ Subject, f failing) bool { return now.Sub(f.last) > rememberFor })
	}
}

// excuse forgets the failures that an outage may explain.
func (h *history) excuse() {
	maps.DeleteFunc(h.subjects, func(_ Subject, f failing) bool { return f.first > h.refuted })
}

// Suspect is the state of a record that may probe a suspected outage.
type Suspect struct {
	// Turn is higher for records that were read later.
	Turn uint64
	// Scout is as in Record, for the record's last probe.
	Scout  bool
	probed bool
}

// NextProbe chooses the record that probes a suspected outage. list has one or more, all with different keys.
//
// If a record is due to be given up, it is the oldest, so that its partition moves. Otherwise it is the one that is
// least like those that have failed. Bad records come in bursts, so that is the newest one, and then the one in the
// middle of the longest run that has not probed.
func NextProbe(list []*Suspect, due bool) *Suspect {
	slices.SortFunc(list, func(a, b *Suspect) int { return cmp.Compare(a.Turn, b.Turn) })
	if !slices.ContainsFunc(list, func(s *Suspect) bool { return !s.probed }) {
		for _, s := range list {
			s.probed = false
		}
	}
	at := len(list) - 1
	if due {
		at = 0
	} else if list[at].probed {
		at = middleOfLongestRun(list)
	}
	list[at].probed, list[at].Scout = true, !due
	return list[at]
}

func middleOfLongestRun(list []*Suspect) (at int) {
	run, longest := 0, 0
	for i, s := range list {
		run++
		if s.probed {
			run = 0
		} else if run >= longest {
			longest, at = run, i-run/2
		}
	}
	return at
}
