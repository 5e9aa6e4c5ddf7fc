// Package commits decides which offsets a consumer commits by itself, and when. It has no goroutine, lock or clock:
// package claims keeps a Partition for each partition that it owns, and sends the commits.
//
// This file has all eight reasons for such a commit. partition.go has the state, and the events that change it.
package commits

import (
	"time"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/wire"
)

// A Reason says why the consumer commits an offset that the application has not passed to it.
type Reason string

const (
	// None means that there is nothing to commit.
	None Reason = ""

	// Start is the first offset of a partition for which the group has none. It is committed before the first fetch,
	// if From depends on the time of the lookup. Otherwise a restart would look up a later offset, and skip records.
	Start Reason = "start"

	// Pending is the offset -1, with the time of the subscription as its metadata. A member commits it when that lookup
	// has failed. Otherwise the next member would take the partition for an added one, and read it from its beginning.
	Pending Reason = "pending"

	// Automatic is the offset below which all records are done. With enable.auto.commit, it is committed every
	// auto.commit.interval.ms if it has changed, unless transactions or a loop commit the offsets. Its metadata is the
	// list of SetAside, if there is one, and a change of that list alone is committed too.
	Automatic Reason = "automatic"

	// Rest is what CommitRecords could not commit at once, because Run had earlier records in progress. Without
	// automatic commits, it follows within RestEvery after those have finished.
	Rest Reason = "rest"

	// Final is the last commit before a partition is given up, and when Run or Serve returns. It has the offset of
	// Automatic, or without automatic commits that of Rest. If a loop has ended them, it repeats the loop's last Commit,
	// unless that has succeeded. There is none while transactions commit the offsets.
	Final Reason = "final"

	// Repeat is the offset that the broker already holds, with its metadata. It is committed when the partition starts,
	// and every RepeatEvery while it has no records or commits. Brokers delete an offset offsets.retention.minutes
	// after its commit, once the group is empty. So a quiet partition would lose its offset in the next short stop.
	Repeat Reason = "repeat"

	// Restore is the offset of the last transaction. It is committed if the lookup for a Repeat, or one before the
	// partition is given up, finds that an earlier request of this consumer has arrived late and has overwritten it.
	Restore Reason = "restore"

	// Replaced is offset 0 of a topic that was deleted and created again. It is committed when the partition halts for
	// that, if From depends on the time. The brokers have deleted the old offsets, so a restart would skip records.
	Replaced Reason = "replaced"
)

const (
	// RestEvery is how often the driver calls Partition.Rest while one is owed.
	RestEvery = 100 * time.Millisecond
	// RepeatEvery is the interval of the lookups: half of the shortest retention that a broker accepts.
	RepeatEvery = 30 * time.Second
)

// A Commit is an offset to commit, unless its Reason is None.
type Commit struct {
	Reason Reason
	Offset Offset
}

// Settings are the consumer's options that matter here.
type Settings struct {
	Member     bool // it joins its group; otherwise the application assigns the partitions
	AutoCommit bool
	ReadOnly   bool // it must not keep the group's offsets alive
	StartMoves bool // From is Latest or a time, so a later lookup finds a later offset
}

// CommitsStart reports whether there are commits for Start. With manual assignment and manual commits, the application
// may not want to write to the group at all.
func (s Settings) CommitsStart() bool { return s.StartMoves && (s.Member || s.AutoCommit) }

// AtStart returns Start, Pending or None for a partition without an offset, after the lookup of From.
func (s Settings) AtStart(found bool) Reason {
	switch {
	case found && s.CommitsStart():
		return Start
	case !found && s.StartMoves && s.Member:
		return Pending
	}
	return None
}

// Progress is how far the application has got in a partition. An offset is -1 if it is unknown.
type Progress struct {
	Done            Position // all records below it are done
	DoneOrConfirmed Position // all below it are done, or their handler has passed them to CommitRecords
	Read            Position // of the next record that the consumer reads
	ByHand          bool     // a loop collects records and commits them itself, so Done may be too high

	List     *aside.List // which records after Done are unfinished; may be nil
	ListRoom int
}

// Automatic returns that commit. It goes backwards after a seek or an offset reset. But it never undoes the
// application's own commit of a record that is still in progress.
func (p *Partition) Automatic(now Progress) Commit {
	to := now.Done
	if confirmed := p.confirmedUpTo(now); confirmed.Offset > to.Offset {
		to = confirmed
	}
	// A seek has dropped the list, and its own offset is not known yet. A transactional list stays until then: a crash
	// would undo the seek, and repeat output.
	if to.Offset < 0 && now.List == nil && !aside.IsTransactional(p.list) {
		to = p.committed
	}
	return p.moveTo(Automatic, now.listed(to), p.mayGoBack(now))
}

func (p *Partition) mayGoBack(now Progress) bool {
	return p.replays || now.Read.Offset < p.committed.Offset
}

// Rest returns that commit.
func (p *Partition) Rest(now Progress) Commit {
	return p.moveTo(Rest, now.listed(p.confirmedUpTo(now)), p.replays)
}

// Final returns that commit.
func (p *Partition) Final(now Progress) Commit {
	c := p.Rest(now)
	switch {
	case !p.settings.AutoCommit:
	case !now.ByHand:
		c = p.Automatic(now)
	case p.requested != nil && p.requested.Offset <= now.Done.Offset: // an offset reset can have moved Done back
		c = p.moveTo(Final, now.listed(*p.requested), p.mayGoBack(now))
	}
	if c.Reason != None {
		c.Reason = Final
	}
	return c
}

// Taken describes the output of a partition that a transaction of Transform has taken.
type Taken struct {
	Next     Position    // of the last output; its offset is -1 if there is none
	List     *aside.List // of the last output; may be nil
	UpToDone bool        // it is all output that Progress.Done and Progress.List call committed, and no other
}

// InTransaction returns the offset for a transaction of Transform. Those make the commits for Automatic, Final, Repeat
// and Restore, also without enable.auto.commit. Start, Pending and Replaced pass no record, and stay plain commits. There
// is no Rest.
//
// Output always gets an offset, even the committed one: without any, the coordinator would not check the generation. If a
// seek has moved Done below the output, the next transaction takes the offset back.
func (p *Partition) InTransaction(now Progress, t Taken) Commit {
	switch {
	case t.Next.Offset >= 0 && t.UpToDone && now.Done.Offset > t.Next.Offset:
		return Commit{Automatic, WithRemainder(now.Done, now.List)}
	case t.Next.Offset >= 0:
		return Commit{Automatic, WithRemainder(t.Next, t.List)}
	case !t.UpToDone:
		return Commit{}
	}

	now.DoneOrConfirmed = now.Done
	c := p.Automatic(now)
	if c.Reason == None && p.repeat != nil {
		return Commit{Repeat, *p.repeat}
	}
	return c
}

// listed returns the offset to commit for a position, with its list.
func (now Progress) listed(at Position) Offset {
	list := now.List
	if list != nil && list.Transactional {
		return WithRemainder(at, list)
	}
	if list != nil && list.Start == now.Done.Offset && 0 <= at.Offset {
		longer := *list
		longer.Start = min(at.Offset, list.Start) // a confirmed offset can be lower, and the records between are done
		list = &longer
	}
	o := OffsetOf(at)
	o.Metadata, _ = list.From(at.Offset).Text(now.ListRoom)
	return o
}

func (p *Partition) moveTo(why Reason, to Offset, mayGoBack bool) Commit {
	from := p.committed.Offset
	back := to.At < from && mayGoBack
	newList := to.At == from && to.Metadata != p.list
	if changes := to.At > from || back || newList; changes && to.At >= 0 {
		return Commit{why, to}
	}
	return Commit{}
}

// A Lookup is the offset that the broker holds, and the state of the partition when that response came.
type Lookup struct {
	Found         Offset
	Reading       bool // the partition has started, and is not being revoked
	Owned         bool // it is not lost, and its topic was not replaced
	InTransaction bool // transactions commit the offsets
}

// AfterLookup returns Restore, Repeat or None.
//
// A repeat must not race with a commit that is under way, whoever makes it. So the offset must have stood still from one
// lookup to the next, and this consumer must have left the partition alone meanwhile.
func (p *Partition) AfterLookup(now time.Time, l Lookup) Commit {
	if p.active {
		return Commit{}
	}
	if last := p.UndoneBy(now, l.Found); last != nil && l.Owned {
		p.seen, p.repeat = last.At, nil
		return Commit{Restore, *last}
	}

	switch {
	case l.Found.At < 0 || !l.Reading:
	case l.Found.At != p.seen:
		p.noteChange(now, l.Found)
	case p.settings.ReadOnly:
	case l.InTransaction && p.repeat == nil:
		// A transaction fences a zombie, and a plain commit does not. So the next transaction makes the repeat. If
		// none takes it, as in a loop that calls SendOffsets, the next lookup sends it.
		p.repeat = &l.Found
	default:
		p.repeat = nil
		return Commit{Repeat, l.Found}
	}
	return Commit{}
}

// Replaced returns that commit for the id of the new topic, once. needed stays true while it is in flight or done.
func (p *Partition) Replaced(topic wire.UUID) (c Commit, needed bool) {
	hadOffset := p.committed.Offset >= 0 && !p.settings.ReadOnly
	needed = p.settings.StartMoves && (hadOffset || p.settings.CommitsStart())
	if !needed || p.replacedBy == topic {
		return Commit{}, needed
	}
	p.replacedBy, p.seen = topic, 0
	return Commit{Replaced, Offset{}.WithTopicID(topic)}, true
}
