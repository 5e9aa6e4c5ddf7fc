package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Refresh decides when to request metadata. Calls of Want are coalesced: at most one attempt is in progress. Attempts
// back off while they fail or leave topics missing.
//
//	idle  --Want, WantNew, age-->  due  --Started-->  in flight  --Succeeded, Failed-->  idle
type Refresh struct {
	MaxAge  time.Duration
	Backoff backoff.Exponential
	// With Rebootstrap, the client goes back to the bootstrap servers after attempts have failed for Trigger
	// (KIP-1102).
	Rebootstrap bool
	Trigger     time.Duration

	Rand backoff.Rand

	wanted    bool
	fresh     bool // wanted for new topics, so no back-off applies
	inFlight  bool
	again     bool // wanted during an attempt, whose response may already be stale
	wasWanted bool // the last attempt was a Want for known topics
	ever      bool // an attempt has succeeded before
	last      time.Time
	next      time.Time // earliest time of the next attempt for Want
	success   time.Time
	failing   time.Time // since when attempts fail; zero when the last one did not
	over      bool      // a broker sent REBOOTSTRAP_REQUIRED
	rounds    int       // consecutive attempts that failed or were incomplete
}

// Want requests a refresh after the back-off.
func (r *Refresh) Want() {
	r.wanted = true
	r.again = r.again || r.inFlight
}

// WantNew requests a refresh at once, for topics that no attempt has included yet.
func (r *Refresh) WantNew() {
	r.Want()
	r.fresh = true
}

// WantFirst requests the client's first metadata at once, unless an attempt is already in progress.
func (r *Refresh) WantFirst() {
	if !r.inFlight {
		r.WantNew()
	}
}

// Wanted reports whether a requested refresh is outstanding.
func (r *Refresh) Wanted() bool { return r.wanted }

// Due returns when the next attempt must start. It is zero during an attempt, and before metadata was ever wanted.
func (r *Refresh) Due() time.Time {
	switch {
	case r.inFlight:
		return time.Time{}
	case r.wanted && r.fresh:
		return r.last // in the past: at once
	case r.wanted:
		return r.next
	case r.ever:
		return r.success.Add(r.MaxAge)
	}
	return time.Time{}
}

// IsDue reports whether an attempt must start now.
func (r *Refresh) IsDue(now time.Time) bool {
	if r.inFlight || (!r.wanted && !r.ever) {
		return false
	}
	return !now.Before(r.Due())
}

// Doubts reports whether the next attempt should use another broker, because the last response did not help or is old.
// A broker that is partitioned from the controller keeps serving stale metadata.
func (r *Refresh) Doubts() bool { return r.ever && !r.fresh && (r.wasWanted || !r.wanted) }

// Started records the start of an attempt.
func (r *Refresh) Started(now time.Time) {
	r.wasWanted = r.wanted && !r.fresh
	r.inFlight = true
	r.last = now
	r.fresh = false
	r.again = false
}

// Succeeded records a response. complete means that no wanted topic is missing. full means that the request covered all
// tracked topics; only then is the metadata's age reset.
func (r *Refresh) Succeeded(now time.Time, complete, full bool) {
	if full || !r.ever {
		r.success = now
	}
	r.inFlight = false
	r.ever = true
	r.failing = time.Time{}
	r.over = false
	if complete {
		r.rounds = 0
	} else {
		r.rounds++
	}
	r.wanted = !complete || r.again || r.fresh
	r.again = false
	r.next = now.Add(r.Backoff.After(max(r.rounds, 1), &r.Rand))
}

// Failed records an attempt in which no broker responded. A refresh stays wanted.
func (r *Refresh) Failed(now time.Time) {
	r.inFlight = false
	r.wanted = true
	r.fresh = false
	r.again = false
	if r.failing.IsZero() {
		r.failing = now
	}
	r.rounds++
	r.next = now.Add(r.Backoff.After(r.rounds, &r.Rand))
}

// Restart makes attempts use only the bootstrap servers until one succeeds. It follows REBOOTSTRAP_REQUIRED.
func (r *Refresh) Restart() {
	r.wanted, r.over = true, true
}

// StartOver reports whether the next attempt must use only the bootstrap servers.
func (r *Refresh) StartOver(now time.Time) bool {
	return r.over || (r.Rebootstrap && !r.failing.IsZero() && now.Sub(r.failing) >= r.Trigger)
}

// Age returns the time since the last full refresh, or zero before the first.
func (r *Refresh) Age(now time.Time) time.Duration {
	if !r.ever {
		return 0
	}
	return now.Sub(r.success)
}

// SeedID returns the negative id that stands for bootstrap server i until its broker id is known.
func SeedID(i int) int32 { return int32(-1 - i) }

// Brokers has the ids of the brokers that can serve a Metadata request.
type Brokers struct {
	Known     []int32 // listed in the latest metadata
	Connected []int32 // a metadata connection is open
	Silent    []int32 // a connection has timed out and is not up again
	Doubted   []int32 // sent a response that another broker should confirm
	Seeds     []int32
}

// maxDoubtConnections is how many metadata connections are opened to confirm doubted responses. With three, one is
// outside any partitioned pair of brokers.
const maxDoubtConnections = 3

// Candidates lists the brokers to try for metadata, in order: known brokers with a connection, other known ones,
// connected ones that have left the cluster, and the bootstrap servers. Each group is shuffled, to spread the load of
// many clients. Bootstrap servers are included only if no broker is known, or with rebootstrap (KIP-899). seedsOnly
// leaves out all others.
//
// If a broker is Doubted, another one goes first. Silent brokers go last: a frozen broker still accepts connections, so
// trying it would cost another timeout.
func (b Brokers) Candidates(rebootstrap, seedsOnly bool, r *backoff.Rand) []int32 {
	var out []int32
	add := func(ids []int32) { out = append(out, without(shuffled(ids, r), out)...) }
	if !seedsOnly {
		unconnected := without(b.Known, b.Connected)
		connected := without(b.Known, unconnected)
		if len(b.Doubted) > 0 {
			others := b.Known
			if len(connected) >= maxDoubtConnections {
				others = connected
			}
			add(without(without(others, b.Doubted), b.Silent))
			out = out[:min(len(out), 1)]
		}
		add(connected)
		add(unconnected)
		add(b.Connected)
	}
	if len(b.Known) == 0 || rebootstrap || seedsOnly {
		add(b.Seeds)
	}
	responsive := without(out, b.Silent)
	return append(responsive, without(out, responsive)...)
}

func without(ids, some []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(some, id) })
}

func shuffled(ids []int32, r *backoff.Rand) []int32 {
	ids = slices.Clone(ids)
	for i := len(ids) - 1; i > 0; i-- {
		j := r.Intn(i + 1)
		ids[i], ids[j] = ids[j], ids[i]
	}
	return ids
}
