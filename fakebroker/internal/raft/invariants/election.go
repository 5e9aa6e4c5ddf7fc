package invariants

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// elected checks R2 and R10.
func (l *Ledger) elected(who machine.Replica, c *replicaLog, ev machine.Event, e machine.Election) {
	old := c.election
	c.election = e
	switch {
	case e.Epoch < old.Epoch:
		l.fail(2, "replica %d goes back from epoch %d to %d", who.ID, old.Epoch, e.Epoch)
	case e.Epoch > old.Epoch:
	case old.Leader != machine.NoLeader && e.Leader != old.Leader:
		l.fail(2, "replica %d follows %d and then %d in epoch %d", who.ID, old.Leader, e.Leader, e.Epoch)
	case old.Voted.ID != machine.NoVote && e.Voted != old.Voted && (e.Leader != who.ID || old.Voted != who):
		l.fail(2, "replica %d votes for %d and then for %d in epoch %d", who.ID, old.Voted.ID, e.Voted.ID, e.Epoch)
	}
	request, ok := ev.(machine.Requested)
	if !ok {
		return
	}
	req, ok := request.Request.(*message.VoteRequest)
	if !ok || !req.Topics[0].Partitions[0].PreVote {
		return
	}
	// The replica's own timeout may have expired in the same step. Then it begins the next epoch, perhaps with its own
	// vote.
	r := &req.Topics[0].Partitions[0]
	if e.Epoch > max(old.Epoch+1, r.ReplicaEpoch) || e.Voted.ID != machine.NoVote && e.Voted != who && e.Voted != old.Voted {
		l.fail(10, "replica %d was asked whether it would vote for %d in epoch %d, and wrote %+v", who.ID, r.ReplicaId, r.ReplicaEpoch, e)
	}
}

// Left records a replica's outgoing messages, for drivers that send them before Stepped.
func (l *Ledger) Left(who machine.Replica, m *machine.Machine, ev machine.Event, e *machine.Effects) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.voted(who, m, ev, e)
}

// voted checks R2 for the votes themselves: a candidate's own, and those in Vote responses.
func (l *Ledger) voted(who machine.Replica, m *machine.Machine, ev machine.Event, e *machine.Effects) {
	if m.Role() == machine.Candidate {
		l.vote(who, m.Election().Epoch, who)
	}
	request, ok := ev.(machine.Requested)
	if !ok {
		return
	}
	req, ok := request.Request.(*message.VoteRequest)
	if !ok {
		return
	}
	for _, a := range e.Replies {
		resp, ok := a.Response.(*message.VoteResponse)
		if r := &req.Topics[0].Partitions[0]; ok && !r.PreVote && len(resp.Topics) > 0 && resp.Topics[0].Partitions[0].VoteGranted {
			l.vote(who, r.ReplicaEpoch, machine.Replica{ID: r.ReplicaId, DirectoryID: r.ReplicaDirectoryId})
		}
	}
}

func (l *Ledger) vote(who machine.Replica, epoch int32, candidate machine.Replica) {
	b := ballot{who, epoch}
	if before, ok := l.votes[b]; ok && before != candidate {
		l.fail(2, "replica %d votes for %d in epoch %d, and has voted for %d", who.ID, candidate.ID, epoch, before.ID)
	}
	l.votes[b] = candidate
}

// leads checks R1, and R5 when the leader is new.
func (l *Ledger) leads(who machine.Replica, c *replicaLog, m *machine.Machine) {
	epoch := m.Election().Epoch
	now := leadership{who, c.life}
	before, known := l.leaders[epoch]
	if known && before != now {
		l.fail(1, "replica %d leads epoch %d, and %d did", who.ID, epoch, before.who.ID)
	}
	if known {
		return
	}
	l.leaders[epoch] = now
	// Count only earlier epochs: a later leader may have committed more already, unknown to this one.
	high := int64(0)
	for e, h := range l.highs {
		if e < epoch {
			high = max(high, h)
		}
	}
	if sum, ok := l.sumAt(c, high); !ok || sum != l.committed[high] {
		l.fail(5, "replica %d leads epoch %d without all of the %d committed offsets; its log ends at %d", who.ID, epoch, high, c.end())
	}
}

// moved checks R4 and R6.
func (l *Ledger) moved(who machine.Replica, c *replicaLog, m *machine.Machine, high int64) {
	if high < c.high {
		l.fail(6, "the high watermark of replica %d goes back from %d to %d", who.ID, c.high, high)
	}
	c.high = high
	if high > c.end() {
		l.fail(6, "the high watermark of replica %d is %d, its log ends at %d", who.ID, high, c.end())
		return
	}
	if m.Role() == machine.Leader {
		l.committedBy(who, c, m, high)
	}
	for i := c.find(c.counted); i < len(c.batches) && c.batches[i].end <= high; i++ {
		b := &c.batches[i]
		if sum, ok := l.committed[b.end]; ok && sum != b.sum {
			l.fail(4, "replica %d has committed offset %d of epoch %d, and others have committed another", who.ID, b.base, b.epoch)
		}
		l.committed[b.end] = b.sum
		c.counted = b.end
	}
	l.high = max(l.high, high)
}

// committedBy checks that a leader may move its high watermark to high.
func (l *Ledger) committedBy(who machine.Replica, c *replicaLog, m *machine.Machine, high int64) {
	i := c.find(high - 1)
	if i == len(c.batches) || c.batches[i].end != high || c.batches[i].epoch != m.Election().Epoch {
		l.fail(6, "leader %d of epoch %d moves the high watermark to %d, where no record of its own ends", who.ID, m.Election().Epoch, high)
		return
	}
	have := 0
	voters := m.Voters()
	for _, v := range voters {
		for r, o := range l.copies {
			if voters.Has(r) && r.ID == v.ID && l.holds(o, high, c.batches[i].sum) {
				have++
				break
			}
		}
	}
	l.highs[m.Election().Epoch] = high
	if have <= len(voters)/2 {
		l.fail(6, "leader %d of epoch %d moves the high watermark to %d, which %d of the voters %v have on their disks", who.ID, m.Election().Epoch, high, have, voters.IDs())
	}
}

func (l *Ledger) holds(c *replicaLog, end int64, sum uint64) bool {
	if end <= c.start {
		return true
	}
	i := c.find(end - 1)
	return i < len(c.batches) && c.batches[i].sum == sum && c.batches[i].durable
}
