package invariants

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// elected checks R2 and R10.
func (ck *Checker) elected(who machine.Replica, c *replicaLog, ev machine.Event, e machine.Election) {
	old := c.election
	c.election = e
	wonOwnVote := e.Leader == who.ID && old.Voted == who
	switch {
	case e.Epoch < old.Epoch:
		ck.fail(2, "replica %d goes back from epoch %d to %d", who.ID, old.Epoch, e.Epoch)
	case e.Epoch > old.Epoch:
	case old.Leader != machine.NoLeader && e.Leader != old.Leader:
		ck.fail(2, "replica %d follows %d and then %d in epoch %d", who.ID, old.Leader, e.Leader, e.Epoch)
	case old.Voted.ID != machine.NoVote && e.Voted != old.Voted && !wonOwnVote:
		ck.fail(2, "replica %d votes for %d and then for %d in epoch %d", who.ID, old.Voted.ID, e.Voted.ID, e.Epoch)
	}
	request, _ := ev.(machine.Requested)
	req, ok := request.Request.(*message.VoteRequest)
	if !ok || !req.Topics[0].Partitions[0].PreVote {
		return
	}
	// The replica's own timeout may have expired in the same step. Then it begins the next epoch, perhaps with its own
	// vote.
	r := &req.Topics[0].Partitions[0]
	votedForOther := e.Voted.ID != machine.NoVote && e.Voted != who && e.Voted != old.Voted
	if e.Epoch > max(old.Epoch+1, r.ReplicaEpoch) || votedForOther {
		ck.fail(10, "replica %d was asked whether it would vote for %d in epoch %d, and wrote %+v", who.ID, r.ReplicaId, r.ReplicaEpoch, e)
	}
}

// Left records a replica's outgoing messages, for drivers that send them before Stepped.
func (ck *Checker) Left(who machine.Replica, m *machine.Machine, ev machine.Event, e *machine.Effects) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	ck.voted(who, m, ev, e)
}

// voted checks R2 for the votes themselves: a candidate's own, and those in Vote responses.
func (ck *Checker) voted(who machine.Replica, m *machine.Machine, ev machine.Event, e *machine.Effects) {
	if m.Role() == machine.Candidate {
		ck.vote(who, m.Election().Epoch, who)
	}
	request, _ := ev.(machine.Requested)
	req, ok := request.Request.(*message.VoteRequest)
	if !ok {
		return
	}
	for _, a := range e.Replies {
		resp, ok := a.Response.(*message.VoteResponse)
		r := &req.Topics[0].Partitions[0]
		realVote := ok && !r.PreVote
		if realVote && len(resp.Topics) > 0 && resp.Topics[0].Partitions[0].VoteGranted {
			ck.vote(who, r.ReplicaEpoch, machine.Replica{ID: r.ReplicaId, DirectoryID: r.ReplicaDirectoryId})
		}
	}
}

func (ck *Checker) vote(who machine.Replica, epoch int32, candidate machine.Replica) {
	b := ballot{who, epoch}
	if before, ok := ck.votes[b]; ok && before != candidate {
		ck.fail(2, "replica %d votes for %d in epoch %d, and has voted for %d", who.ID, candidate.ID, epoch, before.ID)
	}
	ck.votes[b] = candidate
}

// leads checks R1, and R5 when the leader is new.
func (ck *Checker) leads(who machine.Replica, c *replicaLog, m *machine.Machine) {
	epoch := m.Election().Epoch
	now := leadership{who, c.life}
	before, known := ck.leaders[epoch]
	if known && before != now {
		ck.fail(1, "replica %d leads epoch %d, and %d did", who.ID, epoch, before.who.ID)
	}
	if known {
		return
	}
	ck.leaders[epoch] = now
	// Count only earlier epochs: a later leader may have committed more already, unknown to this one.
	high := int64(0)
	for e, h := range ck.highs {
		if e < epoch {
			high = max(high, h)
		}
	}
	if sum, ok := ck.sumAt(c, high); !ok || sum != ck.committed[high] {
		ck.fail(5, "replica %d leads epoch %d without all of the %d committed offsets; its log ends at %d", who.ID, epoch, high, c.end())
	}
}

// moved checks R4 and R6.
func (ck *Checker) moved(who machine.Replica, c *replicaLog, m *machine.Machine, high int64) {
	if high < c.high {
		ck.fail(6, "the high watermark of replica %d goes back from %d to %d", who.ID, c.high, high)
	}
	c.high = high
	if high > c.end() {
		ck.fail(6, "the high watermark of replica %d is %d, its log ends at %d", who.ID, high, c.end())
		return
	}
	if m.Role() == machine.Leader {
		ck.committedBy(who, c, m, high)
	}
	for i := c.find(c.counted); i < len(c.batches) && c.batches[i].end <= high; i++ {
		b := &c.batches[i]
		if sum, ok := ck.committed[b.end]; ok && sum != b.sum {
			ck.fail(4, "replica %d has committed offset %d of epoch %d, and others have committed another", who.ID, b.base, b.epoch)
		}
		ck.committed[b.end] = b.sum
		c.counted = b.end
	}
	ck.high = max(ck.high, high)
}

// committedBy checks that a leader may move its high watermark to high.
func (ck *Checker) committedBy(who machine.Replica, c *replicaLog, m *machine.Machine, high int64) {
	i := c.find(high - 1)
	if i == len(c.batches) || c.batches[i].end != high || c.batches[i].epoch != m.Election().Epoch {
		ck.fail(6, "leader %d of epoch %d moves the high watermark to %d, where no record of its own ends", who.ID, m.Election().Epoch, high)
		return
	}
	have := 0
	voters := m.Voters()
	for _, v := range voters {
		for r, o := range ck.copies {
			if voters.Has(r) && r.ID == v.ID && ck.holds(o, high, c.batches[i].sum) {
				have++
				break
			}
		}
	}
	ck.highs[m.Election().Epoch] = high
	if have <= len(voters)/2 {
		ck.fail(6, "leader %d of epoch %d moves the high watermark to %d, which %d of the voters %v have on their disks",
			who.ID, m.Election().Epoch, high, have, voters.IDs())
	}
}

func (ck *Checker) holds(c *replicaLog, end int64, sum uint64) bool {
	if end <= c.start {
		return true
	}
	i := c.find(end - 1)
	return i < len(c.batches) && c.batches[i].sum == sum && c.batches[i].durable
}
