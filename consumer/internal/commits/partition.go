package commits

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
)

type (
	// Position is an offset, with the leader epoch of the record before it.
	Position = machine.Position
	// Offset is a position as the group stores it.
	Offset = groupmember.Offset
)

var nowhere = Position{Offset: -1, Epoch: -1}

// OffsetOf converts a position.
func OffsetOf(p Position) Offset { return Offset{At: p.Offset}.WithEpoch(p.Epoch) }

// PositionOf converts an offset.
func PositionOf(o Offset) Position { return Position{Offset: o.At, Epoch: o.Epoch()} }

// Partition is what the owner of a partition knows about the group's offset for it.
type Partition struct {
	settings Settings
	stored

	// replays is true if the application has got records below committed again, so that the next commit goes backwards.
	replays bool
	// confirmed is the position after the highest record of Run that was passed to CommitRecords, or nowhere.
	confirmed Position
	// leftAt is the first record that a call of Run has left unfinished when it returned, or nil.
	leftAt *Position
}

// stored is the part that the brokers delete with a topic.
type stored struct {
	// committed is the offset that the next commit is compared with, or nowhere. It does not follow the commits of
	// others, so that a consumer without new records undoes no reset.
	committed Position
	// list is the metadata of committed, if that is a list of SetAside.
	list string
	// seen is the offset that the broker held at the last lookup or commit.
	seen int64
	// active is true if a record was delivered, or a commit was queued, since the last lookup began.
	active bool
	// repeat is a Repeat that waits for the next transaction, or nil.
	repeat *Offset
	// replacedBy is the id of the recreated topic for which offset 0 was queued.
	replacedBy wire.UUID
	// ofTransaction is the last committed offset, if a transaction has committed it.
	ofTransaction *Offset
	// requested is the position of the application's last Commit until the broker has accepted it, or nil.
	requested *Position

	doubts  doubts
	refusal refusal
}

// refusal is the error with which the broker has refused the last commit for good.
type refusal struct {
	err   error
	since time.Time
	// onlyRepeats is true if every refused commit only renewed an unchanged offset.
	onlyRepeats bool
}

// New returns the state of a partition that was just assigned.
func New(s Settings) Partition {
	return Partition{settings: s, stored: stored{committed: nowhere}, confirmed: nowhere}
}

// Committed returns the group's offset, as far as it is known. That is -1 if there is none.
func (p *Partition) Committed() Position { return p.committed }

// Started takes the group's offset when fetching begins.
func (p *Partition) Started(o Offset) {
	p.committed, p.list = PositionOf(o), listOf(o)
	p.seen = o.At
}

// ForgetTopic is called when the consumer goes on with a new topic of the same name.
func (p *Partition) ForgetTopic() { p.stored = stored{committed: nowhere, seen: -1} }

// Delivered is called before the application gets records.
func (p *Partition) Delivered() {
	p.active, p.repeat = true, nil
	if p.refusal.onlyRepeats { // a busy partition gets no other repeat, and the application may commit elsewhere
		p.refusal.err = nil
	}
}

// Buffered is called when records from the offset first on enter the buffer of Run, Serve or Deliveries. The earlier ones
// ended at deliveredEnd. Those ways read ahead at once, so their position would not show that a seek, an offset reset
// or a truncation has moved it back.
func (p *Partition) Buffered(first, deliveredEnd int64) {
	if first < max(p.committed.Offset, deliveredEnd) {
		p.replays = true
	}
	if first < deliveredEnd {
		p.confirmed = nowhere
	}
}

// SoughtBack lets the next commit go backwards, although no record was delivered after the seek.
func (p *Partition) SoughtBack() { p.replays = true }

// Queued is called before a commit is queued, so that no repeat of an older offset follows it.
func (p *Partition) Queued() { p.active = true }

// Requested takes the position that the application's Commit is about to send. Final repeats it if that fails.
func (p *Partition) Requested(at Position) { p.requested = &at }

// ForgetRequested is called after a seek.
func (p *Partition) ForgetRequested() { p.requested = nil }

// Stored takes an offset that the broker has accepted. progress is only called after a seek.
func (p *Partition) Stored(o Offset, progress func() Progress) {
	p.committed, p.list = PositionOf(o), listOf(o)
	p.seen, p.repeat = o.At, nil
	if p.ofTransaction != nil && p.ofTransaction.At != o.At {
		p.ofTransaction = nil
	}
	if p.requested != nil && p.requested.Offset <= o.At {
		p.requested = nil
	}
	if p.replays { // this may be a commit from before the seek
		now := progress()
		p.replays = o.At > max(now.Done.Offset, p.confirmedUpTo(now).Offset)
	}
}

// Chosen follows Stored if the application has chosen the offset. An earlier seek then moves it back no more,
// and an earlier Commit is not repeated.
func (p *Partition) Chosen() { p.replays, p.requested = false, nil }

// Responded takes the outcome of a commit. refused is its error if that will not pass by itself, and otherwise nil.
func (p *Partition) Responded(now time.Time, refused error, isRepeat bool) {
	r := &p.refusal
	if r.err == nil {
		r.since = now
	}
	r.onlyRepeats = isRepeat && (r.err == nil || r.onlyRepeats)
	r.err = refused
}

// Refusal returns since when, and why, the broker refuses the commits. The error is nil if it does not.
func (p *Partition) Refusal() (time.Time, error) { return p.refusal.since, p.refusal.err }

// ReplacedFailed makes Replaced return its commit once more.
func (p *Partition) ReplacedFailed() { p.replacedBy = wire.UUID{} }

// BeginLookup reports whether the partition has had no record and no commit since the last call.
func (p *Partition) BeginLookup() (quiet bool) {
	quiet, p.active = !p.active, false
	return quiet
}

// noteChange takes an offset that has changed since the last lookup, without a commit of this consumer.
//
// Only its owner can commit for a member's partition, so the next commit puts it right. Without a membership, a change
// is a reset or another consumer's commit, unless a request with that very offset has had no response.
func (p *Partition) noteChange(now time.Time, found Offset) {
	if p.settings.Member || p.isLate(now, found.At) {
		p.committed, p.list = PositionOf(found), listOf(found)
	}
	p.seen, p.repeat = found.At, nil
}
