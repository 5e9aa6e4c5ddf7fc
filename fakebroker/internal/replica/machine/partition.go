package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Role is what a broker does for a partition.
type Role int8

// Roles of a replica. Each may follow each.
const (
	Offline  Role = iota // nothing: the metadata has not said yet, or the disk has failed
	Follower             // copies from the leader, if there is one
	Leader               // takes writes, and decides what is committed
)

// String returns the name of the role.
func (r Role) String() string { return [...]string{"Offline", "Follower", "Leader"}[r] }

// Registration is what the controller has decided about a partition: PartitionRecord with all its changes.
type Registration struct {
	Leader         int32 // NoBroker while it has none
	LeaderEpoch    int32
	PartitionEpoch int32   // grows with every change
	Replicas       []int32 // with those that a reassignment adds or removes
	ISR            []int32
}

// Partition is one broker's replica of a partition. It decides for the leader what is committed and who is in sync, and for
// every role who may read and write. It must not be used from two goroutines at a time. Every method that returns Effects has
// to be followed by them before the next one is called.
type Partition struct {
	o      *Options
	log    Log
	minISR int // min.insync.replicas

	role Role
	reg  Registration

	// Of a leader:
	since     int32       // leader epoch since which this broker leads without a break
	followers []follower  // the other replicas
	sent      *Alteration // what the controller has not answered, or not in a way that says what holds
	sentID    uint64
}

// NewPartition makes a replica that waits for Become.
func NewPartition(o *Options, log Log, minInSync int) *Partition {
	return &Partition{o: o, log: log, minISR: minInSync, reg: Registration{Leader: NoBroker, LeaderEpoch: -1, PartitionEpoch: -1}}
}

// Role returns what this broker does for the partition.
func (p *Partition) Role() Role { return p.role }

// Registration returns the newest decision of the controller that is known. It must not be changed.
func (p *Partition) Registration() *Registration { return &p.reg }

// Become takes what a new metadata image says. Something older than what is known changes nothing.
//
// Before a replica begins to lead, its fetcher must have let go of it: nothing may be appended as a follower any more.
func (p *Partition) Become(now time.Time, r Registration) (e Effects) {
	old, was := p.reg, p.role
	if r.PartitionEpoch < old.PartitionEpoch {
		return e
	}
	if r.PartitionEpoch > old.PartitionEpoch {
		p.sent = nil // applied, or refused: this says which
	}
	p.reg = r
	began := r.LeaderEpoch > old.LeaderEpoch || was == Offline
	e.Recheck = began || !slices.Equal(r.ISR, old.ISR)
	if r.Leader != p.o.ID {
		p.role, p.followers, p.sent = Follower, nil, nil
		return e
	}
	// Epochs that this broker has not heard of had another leader, and followers that agreed with it.
	led := was == Leader && r.LeaderEpoch <= old.LeaderEpoch+1
	if p.role = Leader; !led {
		p.since = r.LeaderEpoch
	}
	e.EpochBegan = began
	p.seat(now, led, began)
	if began && len(p.followers) > 0 {
		e.Note = fmt.Sprintf("leads in epoch %d, in-sync replicas are %v", r.LeaderEpoch, r.ISR)
	}
	p.commitAll(now, &e)
	return e
}

// Offline ends the replica until the next Become: its log cannot be used any more.
func (p *Partition) Offline() Effects {
	p.role, p.followers, p.sent = Offline, nil, nil
	return Effects{Recheck: true}
}

// SetMinInSync takes a new min.insync.replicas.
func (p *Partition) SetMinInSync(now time.Time, n int) (e Effects) {
	if p.minISR = n; p.role == Leader {
		p.commitAll(now, &e)
	}
	e.Recheck = true
	return e
}

// minimum is the effective min.insync.replicas: never more than there are replicas.
func (p *Partition) minimum() int { return min(p.minISR, len(p.reg.Replicas)) }

// checkEpoch compares the leader epoch that a request names with the known one; -1 names none.
func (p *Partition) checkEpoch(claimed int32) errcode.Code {
	switch {
	case claimed < 0 || claimed == p.reg.LeaderEpoch:
		return errcode.None
	case claimed < p.reg.LeaderEpoch:
		return errcode.FencedLeaderEpoch
	}
	return errcode.UnknownLeaderEpoch
}

// MayWrite judges a write before it is appended, with the log's writing slot held: the role cannot change under it then.
func (p *Partition) MayWrite(acksAll bool) errcode.Code {
	switch {
	case p.role != Leader:
		return errcode.NotLeaderOrFollower
	case acksAll && len(p.reg.ISR) < p.minimum():
		return errcode.NotEnoughReplicas
	}
	return errcode.None
}

// Acknowledged tells whether a producer that wants all in-sync replicas to have its records can be answered, and how. The
// records were appended in a leader epoch and end before an offset. Ask again after every effect Watermark and Recheck.
func (p *Partition) Acknowledged(epoch int32, end int64) (bool, errcode.Code) {
	switch {
	case p.role != Leader || epoch < p.since:
		return true, errcode.NotLeaderOrFollower
	case p.log.HighWatermark() < end:
		return false, errcode.None
	case len(p.reg.ISR) < p.minimum() && !p.joining():
		return true, errcode.NotEnoughReplicasAfterAppend
	}
	return true, errcode.None
}

// joining tells whether the maximal ISR is large enough because of the replica that is about to join.
func (p *Partition) joining() bool {
	return p.sent != nil && p.sent.joins != NoBroker && len(p.reg.ISR)+1 >= p.minimum()
}

// MayRead judges a consumer's request. Since KIP-392 a follower answers, too, if the client can handle that; leaderOnly says
// that it cannot. A replica serves only what is below its own high watermark: storage.BoundHighWatermark, BoundStable.
func (p *Partition) MayRead(epoch int32, leaderOnly bool) errcode.Code {
	if code := p.checkEpoch(epoch); code != errcode.None {
		return code
	}
	if p.role == Offline || leaderOnly && p.role != Leader {
		return errcode.NotLeaderOrFollower
	}
	return errcode.None
}

// Settled is false while a new leader's high watermark is below the start of its epoch. Records above may be committed already,
// so ListOffsets has no answer for the latest offset yet: OFFSET_NOT_AVAILABLE.
func (p *Partition) Settled() bool {
	return p.role != Leader || len(p.followers) == 0 || p.log.HighWatermark() >= p.epochStart()
}

// epochStart is the log end offset when the leader epoch began.
func (p *Partition) epochStart() int64 {
	return max(p.log.EndOffsetForEpoch(p.reg.LeaderEpoch-1).EndOffset, 0)
}

// LowWatermark is the lowest log start offset of all replicas that are alive or may be elected. With fewer in sync than
// min.insync.replicas, any may be an eligible leader replica. DeleteRecords is answered when it has come far enough; ask again after
// every effect Recheck.
func (p *Partition) LowWatermark() int64 {
	low := p.log.LogStartOffset()
	for i := range p.followers {
		f := &p.followers[i]
		if b := p.o.Broker(f.id); b.Known && !b.Fenced || f.inSync || len(p.reg.ISR) < p.minimum() {
			low = min(low, f.start)
		}
	}
	return low
}

// ReadReplica is the replica that a consumer in a rack had better read from (KIP-392), NoBroker for the leader. Candidates are
// in sync and have the offset. Of several in the rack it is the one that has most.
func (p *Partition) ReadReplica(rack string, offset int64) int32 {
	if p.role != Leader || rack == "" || p.o.Broker(p.o.ID).Rack == rack {
		return NoBroker
	}
	var best *follower
	for i := range p.followers {
		f := &p.followers[i]
		if f.inSync && f.start <= offset && offset <= f.end && p.o.Broker(f.id).Rack == rack && (best == nil || f.ahead(best)) {
			best = f
		}
	}
	if best == nil {
		return NoBroker
	}
	return best.id
}

func (p *Partition) follower(id int32) *follower {
	if i := slices.IndexFunc(p.followers, func(f follower) bool { return f.id == id }); i >= 0 {
		return &p.followers[i]
	}
	return nil
}
