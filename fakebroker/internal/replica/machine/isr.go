package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Alteration is an ISR change that a leader proposes to the controller. At most one is pending.
//
//	none ──Fetched, Tick──► sent ──applied, INELIGIBLE_REPLICA, Become──► none
//	                         │ ▲
//	                         └─┴── any other result: the change may or may not have been applied
//
// While a change is pending, the high watermark waits for every replica that may be in the ISR: Kafka's maximal ISR. A
// joining replica counts at once, and a leaving one counts until the change is confirmed.
type Alteration struct {
	ID             uint64 // is passed back to Altered
	LeaderEpoch    int32
	PartitionEpoch int32 // on which it is based
	ISR            []Member
	joins          int32 // NoBroker if replicas leave
}

// Member is one replica of a proposed ISR.
type Member struct {
	ID          int32
	BrokerEpoch int64 // from its last fetch; AnyEpoch if it has not fetched yet
}

// AlterResult is the controller's result for one partition, or for a whole AlterPartition request.
type AlterResult struct {
	Code           errcode.Code
	LeaderEpoch    int32
	PartitionEpoch int32
	ISR            []int32
}

// eligible reports whether a replica may be in the ISR at all (KIP-841, KIP-903).
func (p *Partition) eligible(f *follower) bool {
	b := p.o.Broker(f.id)
	return b.Known && !b.Fenced && !b.Stopping && f.fetched &&
		(f.brokerEpoch == AnyEpoch || f.brokerEpoch == b.Epoch)
}

// expand proposes to add a follower to the ISR if it has every committed record. A new leader's high watermark may
// still be too low, so the follower must also have everything from before the leader's epoch.
func (p *Partition) expand(f *follower, e *Effects) {
	switch {
	case p.sent != nil || f.inSync || !p.eligible(f):
		return
	case f.end < p.log.HighWatermark():
		return
	case f.end < p.epochStart():
		return
	}
	e.Note = fmt.Sprintf("broker %d has caught up at offset %d: it joins the in-sync replicas %v", f.id, f.end, p.reg.ISR)
	p.propose(append(slices.Clone(p.reg.ISR), f.id), f.id, e)
}

// Tick proposes to remove the replicas from the ISR that have not caught up for replica.lag.time.max.ms. Call it at
// least twice in that time.
func (p *Partition) Tick(now time.Time) (e Effects) {
	if p.role != Leader || p.sent != nil || len(p.followers) == 0 {
		return e
	}
	end, stays := p.log.LogEndOffset(), slices.Clone(p.reg.ISR)
	for i := range p.followers {
		f := &p.followers[i]
		if !f.inSync || f.caughtUp(now, end, p.o.LagTimeMax) {
			continue
		}
		e.Note += fmt.Sprintf("broker %d is behind for more than %s (it has %d of %d offsets): it leaves the in-sync replicas %v. ",
			f.id, p.o.LagTimeMax, f.end, end, p.reg.ISR)
		stays = slices.DeleteFunc(stays, func(id int32) bool { return id == f.id })
	}
	if len(stays) < len(p.reg.ISR) {
		p.propose(stays, NoBroker, &e)
	}
	return e
}

func (p *Partition) propose(isr []int32, joins int32, e *Effects) {
	p.sentID++
	a := &Alteration{ID: p.sentID, LeaderEpoch: p.reg.LeaderEpoch, PartitionEpoch: p.reg.PartitionEpoch, joins: joins}
	for _, id := range isr {
		m := Member{ID: id, BrokerEpoch: AnyEpoch}
		if f := p.follower(id); id == p.o.ID {
			m.BrokerEpoch = p.o.BrokerEpoch()
		} else if f != nil && f.fetched {
			m.BrokerEpoch = f.brokerEpoch
		}
		a.ISR = append(a.ISR, m)
	}
	p.sent, e.Alter = a, a
}

// Altered applies the controller's result for a proposal. It ignores results for any but the latest proposal.
func (p *Partition) Altered(now time.Time, id uint64, a AlterResult) (e Effects) {
	if p.role != Leader || p.sent == nil || p.sent.ID != id {
		return e
	}
	switch a.Code {
	case errcode.None:
		if a.LeaderEpoch != p.reg.LeaderEpoch || a.PartitionEpoch < p.reg.PartitionEpoch {
			return e // stale; the metadata will bring the current state
		}
		p.sent = nil
		p.reg.ISR = a.ISR
		p.reg.PartitionEpoch = a.PartitionEpoch
		for i := range p.followers {
			p.followers[i].inSync = slices.Contains(a.ISR, p.followers[i].id)
		}
		e.Note = fmt.Sprintf("in-sync replicas are %v", a.ISR)
		p.commitAll(now, &e)
	case errcode.IneligibleReplica, errcode.OperationNotAttempted:
		p.sent = nil // certainly not applied, by any controller
		e.Note = fmt.Sprintf("the controller refuses a change of the in-sync replicas %v: %s", p.reg.ISR, a.Code.Name())
		p.commitAll(now, &e)
	case errcode.FencedLeaderEpoch, errcode.InvalidUpdateVersion, errcode.InvalidRequest, errcode.UnknownTopicOrPartition,
		errcode.UnknownTopicId, errcode.NewLeaderElected:
		// The controller has a newer state, which may include this proposal. The metadata will bring it.
	default:
		e.Alter = p.sent
	}
	return e
}

// Replicated raises a follower's high watermark to the leader's, at most to its own log end. epoch is the leader epoch
// of the response.
func (p *Partition) Replicated(epoch int32, leaderHigh int64) (e Effects) {
	if high := min(leaderHigh, p.log.LogEndOffset()); p.role == Follower && epoch == p.reg.LeaderEpoch && high > p.log.HighWatermark() {
		e.Watermark = high
	}
	return e
}
