package sending

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// A unit that Kafka rejects is held, and so is each later one that shares a key with a held unit. Ordinary reads skip
// them. A sweep walks through the held units in their order, and sends those whose cause is gone. It changes no row
// whose reason stays, so a long wait costs the database no writes.

// These are the reasons of units that Kafka has not rejected.
const (
	Behind  = "an earlier row with the same key is held"
	Suspect = "Kafka rejects other records of its topic, so the row waits for an attempt of its own"
)

func isCause(reason string) bool { return reason != "" && reason != Behind && reason != Suspect }

// sweeps begin early, because a topic that its first use creates is there soon.
var sweeps = backoff.Exponential{First: 100 * time.Millisecond, Most: time.Second}

const (
	// The pause after a sweep grows with what it has read in vain, so that sweeps take about a tenth of the time.
	pausePerRow, pausePerByte = 50 * time.Microsecond, 50 * time.Nanosecond
	// patience is how long a reason must last to be reported.
	patience = 2 * time.Second
)

type holds struct {
	keys   keySet            // of all held units, and of those that the running sweep has sent
	causes map[string]*cause // by reason
	topics topics            // that have rejected a record
	sweep  *sweep            // nil between two sweeps
	due    time.Time         // of the next sweep; zero if nothing is held
	inVain int               // sweeps in a row that have sent nothing
}

// cause is what is known of one reason. Each sweep tries one of its units, the probe, and the others follow its result.
// Every other probe is the smallest unit, which a raised limit frees first. The rest take the units in turn.
type cause struct {
	since  time.Time
	probed int64 // the latest probe in turn that failed
	aim    int64 // the smallest unit of the previous sweep, if this sweep is to try it; otherwise Bottom

	// These are of the running sweep.
	result   result
	last     int64 // unit that it has kept for this reason; Bottom if there is none
	smallest int64 // of those
	bytes    int   // of that one
}

func (c *cause) isProbe(u *Unit) bool {
	if c.aim != Bottom {
		return c.result == untried && u.N >= c.aim
	}
	return c.result == untried && u.N > c.probed
}

// endSweep prepares the next one.
func (c *cause) endSweep() {
	if c.probed >= c.last {
		c.probed = Bottom
	}
	if c.aim != Bottom {
		c.smallest = Bottom
	}
	*c = cause{since: c.since, probed: c.probed, aim: c.smallest, last: Bottom}
}

// result is that of a cause's probe in the running sweep.
type result int

const (
	untried result = iota
	gone
	stays
)

type sweep struct {
	after int64         // it has passed the units up to this one
	keys  keySet        // of the units that it has kept
	kept  bool          // any unit
	cost  time.Duration // the pause that those add
}

// newHolds begins with a sweep, which learns the causes.
func newHolds() holds {
	return holds{causes: map[string]*cause{}, topics: topics{}, sweep: newSweep(1)}
}

func newSweep(salt uint64) *sweep { return &sweep{after: Bottom, keys: keySet{salt: salt}} }

func (h *holds) isSweeping() bool { return h.sweep != nil }

// nextPage reports whether the next read is one of held units. They take turns with the others.
func (h *holds) nextPage(now time.Time, othersHadTurn bool) (after int64, due bool) {
	if !h.due.IsZero() && !now.Before(h.due) {
		h.sweep, h.due = newSweep(h.keys.salt+1), time.Time{}
	}
	if h.sweep == nil {
		return 0, false
	}
	return h.sweep.after, othersHadTurn
}

// judge returns why a unit must stay, or "". A probe is sent alone. kept has the keys of earlier units of its plan.
func (h *holds) judge(u *Unit, inSweep bool, kept *keySet, absent Absent) (reason string, isProbe bool) {
	earlier := &h.keys
	if inSweep {
		earlier = &h.sweep.keys
	}
	if earlier.blocks(u.Keys) || kept.blocks(u.Keys) {
		return Behind, false
	}
	if u.Flaw != "" {
		return u.Flaw, false
	}
	for i := range u.Records {
		if reason := absent(&u.Records[i]); reason != "" {
			return reason, false
		}
	}

	if isCause(u.Held) {
		switch c := h.cause(u.Held); {
		case c.isProbe(u):
			return "", true
		case c.result != gone:
			return u.Held, false
		}
	}
	return h.topics.foretell(u), false
}

func (h *holds) cause(reason string) *cause {
	if h.causes[reason] == nil {
		h.causes[reason] = &cause{probed: Bottom, aim: Bottom, last: Bottom}
	}
	return h.causes[reason]
}

// rejected notes that Kafka has rejected a unit that was sent alone.
func (h *holds) rejected(u *Unit) {
	switch {
	case !isCause(u.Held):
	case u.Held == u.Flaw:
		c := h.cause(u.Held)
		c.result = stays
		if c.aim == Bottom {
			c.probed = u.N
		}
	default:
		h.cause(u.Held).result = gone
	}
}

func (h *holds) sent(u *Unit) {
	h.topics.sent(u)
	if u.Held == "" {
		return
	}
	h.inVain = 0
	if isCause(u.Held) {
		c := h.cause(u.Held)
		c.result, c.probed = gone, Bottom
	}
}

// keep notes a unit that the table has marked as held.
func (h *holds) keep(now time.Time, u *Unit, reason string, inSweep bool) {
	h.keys.add(u.Keys)
	if isCause(reason) {
		c := h.cause(reason)
		if c.last == Bottom || u.Bytes < c.bytes {
			c.smallest, c.bytes = u.N, u.Bytes
		}
		c.last = max(c.last, u.N)
		if c.since.IsZero() {
			c.since = now
		}
	}

	switch s := h.sweep; {
	case s == nil && h.due.IsZero():
		h.due = now.Add(sweeps.First)
	case s == nil:
	case inSweep || u.N <= s.after: // otherwise the sweep is yet to meet it
		s.keys.add(u.Keys)
		s.kept = true
		s.cost += time.Duration(len(u.IDs))*pausePerRow + time.Duration(u.Bytes)*pausePerByte
	}
}

// endSweep follows when the last held unit is sent or kept.
func (h *holds) endSweep(now time.Time) {
	s := h.sweep
	h.keys, h.sweep = s.keys, nil
	maps.DeleteFunc(h.causes, func(_ string, c *cause) bool { return c.last == Bottom })
	h.topics.keepOnly(func(reason string) bool { return h.causes[reason] != nil })
	for _, c := range h.causes {
		c.endSweep()
	}
	if !s.kept {
		h.inVain = 0
		return
	}
	h.inVain++
	h.due = now.Add(sweeps.Exact(h.inVain) + s.cost)
}

func (h *holds) lasting(now time.Time) (reasons []string) {
	for reason, c := range h.causes {
		if !c.since.IsZero() && now.Sub(c.since) >= patience {
			reasons = append(reasons, reason)
		}
	}
	slices.Sort(reasons)
	return reasons
}
