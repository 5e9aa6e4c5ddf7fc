package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// state is the fetch state of one partition. The transitions:
//
//	from                 event                                                   to
//	new, or after a seek the target is an offset                                 fetching
//	                     the target is an offset with a leader epoch             validating
//	                     the target is Earliest, Latest or a time                resolving
//	resolving            ListOffsets has responded                               fetching
//	fetching             the leader epoch has changed                            validating
//	validating           the log agrees, or diverges at a known offset           fetching
//	validating, fetching the position is not in the log: apply the reset policy  resolving
//	any                  that policy is Fail, the topic was replaced, a batch    halted
//	                     is corrupt twice, or an error is not retriable
//
// A seek leaves halted. So does a corrupt batch that was buffered before the halt, because it is fetched again. A
// partition is busy while a lookup for it is in flight, and waits until retryAt after a failure. A pause or a full
// buffer only keeps it out of fetches; they are not states.
type state uint8

const (
	resolving state = iota
	validating
	fetching
	halted
)

// partition is the fetcher's state of one partition. These rules hold between two steps:
//
//   - The fetcher's partitionList has it at slot. It is quiet, or else in the activeList.
//   - It is busy only while resolving or validating. A fetch in flight does not make it busy.
//   - bufferedBytes and bufferedChunks count only chunks of the current generation, so they are never negative. With no
//     chunks there are no bytes.
//   - If attempts is above zero, failing is set. If failing is set, so is lastErr. A halted partition has no attempts.
//   - standing is set exactly if 0 <= lastStable < highWatermark. standingReported is true only while it is set.
//   - If fetchedAt is set, so is fetchedBy.
//
// checkPartitions in the tests checks them after each step.
type partition struct {
	TopicPartition
	slot    int       // its index in partitionList
	topicID wire.UUID // zero until metadata has it; a later change is reported
	state   state
	paused  bool
	busy    bool

	quietAt *broker       // nil while it is active; see quietSet
	listed  bool          // it is in the fetcher's activeList
	entry   *sessionEntry // of its last fetch; nil if there was none

	// generation is incremented when buffered and in-flight data becomes obsolete: after a seek, a truncation or
	// corruption.
	generation uint32
	// next is the fetch position. The application's position is at or before it.
	next Position
	// foundIn is the epoch of the leader whose ListOffsets returned next, until a record provides next.Epoch; otherwise
	// -1. A later leader validates next against that epoch, but need not have a record from it.
	foundIn int32
	// where is what a resolving partition looks up, and why is the reason for its notice. For Nearest, nearest is set
	// and nearFrom is the offset that was out of range.
	where    Where
	why      string
	nearest  bool
	nearFrom int64
	started  bool // it has had a position, so a new one is reported as a reset

	leader          int32 // -1 unknown
	leaderEpoch     int32
	preferred       int32 // the preferred read replica; -1 for the leader
	preferredTill   time.Time
	replicaFailures int       // consecutive failures of the preferred replica
	leaderOnlyUntil time.Time // until then, fetch from the leader and omit the rack
	noRack          bool      // the last fetch omitted the rack

	// These count what was delivered to the driver and is not drained yet.
	bufferedBytes  int
	bufferedChunks int
	servedAt       uint64    // Fetcher.served when it last returned data
	leftOut        time.Time // when it was last paused, or else when its buffer filled up; zero while it may be fetched
	awaitsTurn     time.Time // since when Rationed has kept it out of fetches, or zero

	limit    int32 // of its last fetch, in bytes
	appetite int   // what limit may grow to; see appetiteStep
	batch    int   // size of the largest recent batch; zero if unknown, or on a fast link

	end         int64     // offset after the last readable record; -1 if unknown
	endAt       time.Time // when end was last requested from the leader
	endInFlight bool      // a ListOffsets request for end is in flight
	fetchedBy   *broker   // the leader that got its last fetch; nil if none

	watermark   int64     // the leader's high watermark, or a follower's if that is higher; -1 if unknown
	watermarkAt time.Time // see confirmedAt
	fetchedAt   time.Time // when it was last fetched from fetchedBy; zero after an error

	highWatermark, lastStable, logStart int64     // -1 unknown
	standing                            time.Time // since when an open transaction has blocked lastStable, or zero
	standingReported                    bool

	delayedUntil time.Time // see Delayed; zero once it has passed

	retryAt      time.Time
	attempts     int       // consecutive failures
	failing      time.Time // time of the first of them; zero if none
	reported     time.Time // when they were last reported to the application
	missingSince time.Time // since when the leader lacks the position; see awaitNewerLeader
	lastErr      error
	brokenAt     int64 // offset of a batch that was corrupt once; -1 if none
	lastFetch    int32 // the broker that got its last fetch; -1 if none
}

func newPartition(tp TopicPartition) *partition {
	return &partition{TopicPartition: tp, leader: -1, leaderEpoch: -1, preferred: -1, next: nowhere, foundIn: -1,
		end: -1, watermark: -1, highWatermark: -1, lastStable: -1, logStart: -1, brokenAt: -1, lastFetch: -1}
}

// renew resets the partition for a new topic of the same name. It keeps only its slot, the pause, the generation and
// what concerns its buffer.
func (p *partition) renew(id wire.UUID) {
	old := *p
	*p = *newPartition(p.TopicPartition)
	p.topicID = id
	p.paused = old.paused
	p.started = old.started
	p.generation = old.generation
	p.slot, p.appetite = old.slot, old.appetite
	p.listed = old.listed
	p.bufferedBytes = old.bufferedBytes
	p.bufferedChunks = old.bufferedChunks
	p.endAt = old.endAt
}

// checkedEpoch returns the leader epoch against which the position is validated, or -1 if it cannot be validated.
func (p *partition) checkedEpoch() int32 { return max(p.next.Epoch, p.foundIn) }

// void starts a new generation. Buffered data, fetches in flight and lookups become obsolete.
func (p *partition) void(eff *Effects) {
	p.generation++
	p.busy = false
	p.bufferedBytes, p.bufferedChunks = 0, 0
	eff.Voided = append(eff.Voided, Voided{p.TopicPartition, p.generation})
}

// notify reports an event of the partition.
func (p *partition) notify(n Notice, eff *Effects) {
	n.TopicPartition = p.TopicPartition
	eff.Notices = append(eff.Notices, n)
}

// deliver queues something for the application, in the partition's current generation.
func (p *partition) deliver(d Delivery, eff *Effects) {
	d.TopicPartition, d.Generation = p.TopicPartition, p.generation
	eff.Deliver = append(eff.Deliver, d)
}

// clearFailures clears the partition's failure state after a success.
func (p *partition) clearFailures() {
	p.attempts = 0
	p.lastErr = nil
	p.missingSince = time.Time{}
	p.retryAt = time.Time{}
	p.failing = time.Time{}
	p.reported = time.Time{}
}

// resolve starts looking up a position.
func (p *partition) resolve(w Where, why string) {
	p.state = resolving
	p.where = w
	p.why = why
	p.nearest, p.nearFrom = w == Nearest, p.next.Offset
	p.busy = false
}

// moveTo sets the fetch position, and reports it to the application in order with the data.
func (p *partition) moveTo(pos Position, eff *Effects) {
	p.next, p.foundIn = pos, -1
	p.state = fetching
	p.started = true
	p.preferred = -1
	p.deliver(Delivery{Moved: &pos, TopicID: p.topicID}, eff)
}

// How long to look for a newer leader before a position counts as invalid.
const (
	waitOlderLeader = 30 * time.Second // the position has a newer epoch than the leader, or is from another cluster
	waitOutOfRange  = 2 * time.Second  // the leader seems current, so retention has probably removed the position
)

// awaitNewerLeader delays an offset reset while it refreshes metadata, and returns false once limit has passed. A
// leader behind a network partition may not know that it was replaced, and then lacks the newest offsets. A reset on
// its word would repeat or skip the whole log.
func (f *Fetcher) awaitNewerLeader(p *partition, now time.Time, limit time.Duration, err error, eff *Effects) bool {
	if p.missingSince.IsZero() {
		p.missingSince = now
	}
	if !f.view.Leader(p.TopicPartition).Replicated || now.Sub(p.missingSince) >= limit {
		return false
	}
	f.retry(p, now, p.leader, err, false, eff)
	eff.Refresh = true
	return true
}

// reset replaces an invalid position. One below the log moves to its start, and any other follows auto.offset.reset. If
// that is Fail, it halts the partition with err. Buffered data stays valid and is delivered first.
func (f *Fetcher) reset(p *partition, why string, err error, eff *Effects) {
	if f.cfg.Reset == Fail {
		f.halt(p, err, eff)
		return
	}
	to := f.cfg.Reset
	// If retention has overtaken the position, all records of the log are unread, and no policy may skip them.
	if p.next.Offset >= 0 && (to != Earliest || f.cfg.Stored) {
		to = Nearest
	}
	p.resolve(to, why)
	eff.Wake = true
}

// halt stops a partition until the application seeks, and reports err.
func (f *Fetcher) halt(p *partition, err error, eff *Effects) {
	p.state = halted
	p.busy = false
	p.lastErr = err
	p.deliver(Delivery{Failure: &Failure{Broker: p.lastFetch, Attempts: p.attempts + 1, Halted: true, Err: err}}, eff)
	reason := "waits for a seek"
	if TooLarge(err) {
		reason = "waits for " + HaltedUntil(err)
	}
	p.notify(Notice{Kind: NoticeHalted, Broker: p.lastFetch, Old: p.next, New: nowhere, Reason: reason, Err: err}, eff)
	p.attempts = 0
	p.failing = time.Time{}
}

// retry records a retriable failure and starts a backoff. With reportNow, the application gets the error at once.
// Otherwise it does when the failures have lasted for default.api.timeout.ms.
func (f *Fetcher) retry(p *partition, now time.Time, broker int32, err error, reportNow bool, eff *Effects) {
	p.busy = false
	if p.failing.IsZero() {
		p.failing = now
	}
	p.retryAt = now.Add(f.backoff.After(p.attempts+1, &f.rand))
	p.attempts++
	p.lastErr = err
	p.notify(Notice{Kind: NoticeRetrying, Broker: broker,
		Old: p.next, New: nowhere, Reason: "will be tried again", Err: err}, eff)
	if reportNow && p.reported.IsZero() {
		f.report(p, now, broker, eff)
	}
}

// report passes a lasting failure to the application. The partition is still retried.
func (f *Fetcher) report(p *partition, now time.Time, broker int32, eff *Effects) {
	p.reported = now
	p.deliver(Delivery{Failure: &Failure{Broker: broker, Attempts: p.attempts, Elapsed: now.Sub(p.failing),
		Err: p.lastErr}}, eff)
}

// reportAt returns when to report p's failures to the application, or zero if it is not failing.
func (f *Fetcher) reportAt(p *partition) time.Time {
	idle := p.state == halted || p.paused
	switch {
	case p.failing.IsZero() || idle || f.receiving(p):
		return time.Time{}
	case p.reported.IsZero():
		return p.failing.Add(f.cfg.APITimeout)
	}
	return p.reported.Add(f.cfg.APITimeout)
}
