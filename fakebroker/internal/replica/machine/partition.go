package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Role is what a broker does for a partition.
type Role int8

// Roles of a replica. Every transition is legal.
const (
	Offline  Role = iota // the metadata has not assigned a role yet, or the disk has failed
	Follower             // fetches from the leader, if there is one
	Leader               // accepts writes, and decides what is committed
)

// String returns the name of the role.
func (r Role) String() string { return [...]string{"Offline", "Follower", "Leader"}[r] }

// Registration is a partition's state in the controller: its PartitionRecord with all later changes.
type Registration struct {
	Leader         int32 // NoBroker while it has none
	LeaderEpoch    int32
	PartitionEpoch int32   // grows with every change
	Replicas       []int32 // with those that a reassignment adds or removes
	ISR            []int32
}

// Partition is one broker's replica of a partition. As the leader it decides what is committed and which replicas are
// in sync. In every role it decides who may read and write. It is not safe for concurrent use. Apply the Effects of one
// method before calling the next.
type Partition struct {
	o      *Options
	log    Log
	minISR int // min.insync.replicas

	role Role
	reg  Registration

	// Only a leader uses these:
	since     int32       // leader epoch since which this broker leads without a break
	followers []follower  // the other replicas
	sent      *Alteration // the pending ISR change, whose outcome is unknown; or nil
	sentID    uint64
}

// NewPartition makes a replica that waits for Become.
func NewPartition(o *Options, log Log, minInSync int) *Partition {
	return &Partition{o: o, log: log, minISR: minInSync, reg: Registration{Leader: NoBroker, LeaderEpoch: -1, PartitionEpoch: -1}}
}

// Role returns what this broker does for the partition.
func (p *Partition) Role() Role { return p.role }

// Registration returns the latest known state from the controller. The caller must not change it.
func (p *Partition) Registration() *Registration { return &p.reg }

// Become applies the partition's state from a new metadata image. It ignores a state older than the known one.
//
// Remove the partition from its fetcher before it becomes a leader, so that nothing is appended as a follower
// afterwards.
func (p *Partition) Become(now time.Time, r Registration) (e Effects) {
	old, was := p.reg, p.role
	if r.PartitionEpoch < old.PartitionEpoch {
		return e
	}
	if r.PartitionEpoch > old.PartitionEpoch {
		p.sent = nil // the new state shows whether the change was applied
	}
	p.reg = r
	began := r.LeaderEpoch > old.LeaderEpoch || was == Offline
	e.Recheck = began || !slices.Equal(r.ISR, old.ISR)
	if r.Leader != p.o.ID {
		p.role = Follower
		p.followers = nil
		p.sent = nil
		return e
	}
	// If epochs were skipped, they may have had another leader, and the followers may have truncated to its log.
	led := was == Leader && r.LeaderEpoch <= old.LeaderEpoch+1
	p.role = Leader
	if !led {
		p.since = r.LeaderEpoch
	}
	e.EpochBegan = began
	p.resetFollowers(now, led, began)
	if began && len(p.followers) > 0 {
		e.Note = fmt.Sprintf("leads in epoch %d, in-sync replicas are %v", r.LeaderEpoch, r.ISR)
	}
	p.commitAll(now, &e)
	return e
}

// Offline takes the replica offline until the next Become, because its log is unusable.
func (p *Partition) Offline() Effects {
	p.role = Offline
	p.followers = nil
	p.sent = nil
	return Effects{Recheck: true}
}

// SetMinInSync sets min.insync.replicas.
func (p *Partition) SetMinInSync(now time.Time, n int) (e Effects) {
	p.minISR = n
	if p.role == Leader {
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

// MayWrite validates a write before it is appended. The driver must keep the role from changing until the append is
// done.
func (p *Partition) MayWrite(acksAll bool) errcode.Code {
	switch {
	case p.role != Leader:
		return errcode.NotLeaderOrFollower
	case acksAll && len(p.reg.ISR) < p.minimum():
		return errcode.NotEnoughReplicas
	}
	return errcode.None
}

// Acknowledged reports whether a produce with acks=all is complete, and its error code. epoch is the leader epoch of
// the append, and end the offset after its records. Call it again after every Effects.Watermark and Effects.Recheck.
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

// joining reports whether a pending addition brings the maximal ISR up to min.insync.replicas.
func (p *Partition) joining() bool {
	return p.sent != nil && p.sent.joins != NoBroker && len(p.reg.ISR)+1 >= p.minimum()
}

// MayRead validates a consumer's fetch. A follower may serve it too (KIP-392), unless leaderOnly says that the client
// does not support that. A replica serves only records below its own high watermark: storage.BoundHighWatermark or
// BoundStable.
func (p *Partition) MayRead(epoch int32, leaderOnly bool) errcode.Code {
	if code := p.checkEpoch(epoch); code != errcode.None {
		return code
	}
	if p.role == Offline || (leaderOnly && p.role != Leader) {
		return errcode.NotLeaderOrFollower
	}
	return errcode.None
}

// Settled is false while a new leader's high watermark is below the start of its epoch. Later records may be committed
// already, so ListOffsets for the latest offset must return OFFSET_NOT_AVAILABLE.
func (p *Partition) Settled() bool {
	return p.role != Leader || len(p.followers) == 0 || p.log.HighWatermark() >= p.epochStart()
}

// epochStart is the log end offset when the leader epoch began.
func (p *Partition) epochStart() int64 {
	return max(p.log.EndOffsetForEpoch(p.reg.LeaderEpoch-1).EndOffset, 0)
}

// LowWatermark returns the lowest log start offset of all replicas that are alive or could be elected. While the ISR is
// below min.insync.replicas, any replica may be an eligible leader replica. DeleteRecords completes when this reaches
// its offset. Call it again after every Effects.Recheck.
func (p *Partition) LowWatermark() int64 {
	low := p.log.LogStartOffset()
	for i := range p.followers {
		f := &p.followers[i]
		b := p.o.Broker(f.id)
		alive := b.Known && !b.Fenced
		if alive || f.inSync || len(p.reg.ISR) < p.minimum() {
			low = min(low, f.start)
		}
	}
	return low
}

// ReadReplica returns the preferred read replica for a consumer in a rack (KIP-392), or NoBroker for the leader. It
// picks the in-sync replica in that rack that has the offset and the longest log.
func (p *Partition) ReadReplica(rack string, offset int64) int32 {
	if p.role != Leader || rack == "" || p.o.Broker(p.o.ID).Rack == rack {
		return NoBroker
	}
	var best *follower
	for i := range p.followers {
		f := &p.followers[i]
		hasOffset := f.start <= offset && offset <= f.end
		suitable := f.inSync && hasOffset && p.o.Broker(f.id).Rack == rack
		if suitable && (best == nil || f.isAheadOf(best)) {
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
