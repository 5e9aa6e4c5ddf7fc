package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// leading is what a leader knows about the replicas that fetch from it.
type leading struct {
	began     int64       // offset of its first record
	high      int64       // unknown (-1) until a record of this epoch is committed
	voters    []*progress // by rising id
	observers []*progress // in the order in which they came
	waiting   []held      // fetches without news, the oldest first

	remindAt time.Time // BeginQuorumEpoch to whom does not fetch
	quorumBy time.Time // until then a majority has to fetch
	fetched  []int32   // voters that did
	change   *change   // of the voters, under way
	resign   bool      // a committed change has left this replica out

	introduced Voters // what static voters have said about themselves, for Upgrade
}

// progress is one replica's log, as its leader sees it.
type progress struct {
	Replica
	end       int64 // it has everything below; -1: nobody knows
	fetchedAt time.Time
	caughtUp  time.Time // when it had everything that the leader had
	leaderEnd int64     // of the leader, when it fetched last
}

// lead begins an epoch: the first record says who leads. Until it is committed, nothing else is: a record of an older epoch
// that is on a majority of disks can still be cut off.
func (m *Machine) lead() {
	grants := m.tally
	m.election.Leader, m.election.Voted = m.o.Self.ID, noVote
	m.become(Leader)
	m.caughtUp() // all voters have said that they have no more
	m.leaderAt = m.o.Self.Endpoints
	m.leading = &leading{began: m.log.End, high: -1, remindAt: m.now, quorumBy: m.now.Add(m.quorumTimeout())}

	change := &message.LeaderChangeMessage{LeaderId: m.o.Self.ID}
	for _, b := range grants.ballots {
		v := message.LeaderChangeMessageVoter{VoterId: b.voter.ID}
		change.Voters = append(change.Voters, v)
		if b.vote == granted {
			change.GrantingVoters = append(change.GrantingVoters, v)
		}
	}
	controls := []Control{{record.ControlLeaderChange, change}}
	// The voters of the first checkpoint have to stand in the log, too, and so does a new endpoint of this one.
	if at := m.log.latest(); at != nil {
		if old := at.Voters.find(m.o.Self.ID); at.Offset < 0 || !old.equal(&m.o.Self) {
			controls = append(controls, VotersControls(at.Voters.with(m.o.Self))...)
		}
	}
	m.appendControls(controls...)
}

func (m *Machine) quorumTimeout() time.Duration { return m.o.FetchTimeout * 3 / 2 }

func (m *Machine) pollLeader() {
	l := m.leading
	if m.stopping && !m.alone() || l.resign {
		m.resign()
		return
	}
	if len(l.voters) > 1 && m.due(l.quorumBy) {
		m.warn("no majority of the voters has fetched for %s", m.quorumTimeout())
		m.resign()
		return
	}
	if l.change != nil && m.due(l.change.until) {
		m.endChange(errcode.RequestTimedOut, "")
	}
	l.waiting = slices.DeleteFunc(l.waiting, func(h held) bool {
		over := m.due(h.until)
		if over {
			m.release(h)
		}
		return over
	})
	m.remind()
}

// remind sends BeginQuorumEpoch to the voters that have not fetched lately.
func (m *Machine) remind() {
	l, pause := m.leading, m.o.FetchTimeout/2
	if len(l.voters) == 0 || len(l.voters) == 1 && m.isVoter() || !m.due(l.remindAt) {
		return
	}
	for _, v := range m.others() {
		if c := l.voter(v.ID); c != nil && m.now.Sub(c.fetchedAt) >= pause && m.free(v.ID) {
			m.call(v.node(), m.beginRequest(&v))
		}
	}
	l.remindAt = m.now.Add(pause)
	m.at(l.remindAt)
}

func (l *leading) voter(id int32) *progress {
	for _, c := range l.voters {
		if c.ID == id {
			return c
		}
	}
	return nil
}

// progressOf finds what is known of a replica; observers are noted when they come.
func (m *Machine) progressOf(r Replica) (c *progress, voter bool) {
	if v := m.leading.voter(r.ID); v != nil && (v.DirectoryID.IsZero() || v.DirectoryID == r.DirectoryID) {
		return v, true
	}
	for _, c := range m.leading.observers {
		if c.Replica == r {
			return c, false
		}
	}
	c = &progress{Replica: r, end: -1}
	m.leading.observers = append(m.leading.observers, c)
	return c, false
}

// seat has the voters of the log take their places: what is known of a replica stays known when it becomes a voter, or is
// none any more.
func (m *Machine) seat() {
	l := m.leading
	var voters []*progress
	for _, v := range m.Voters() {
		r := Replica{v.ID, v.DirectoryID}
		var c *progress
		if old := l.voter(v.ID); old != nil && (old.Replica == r || old.DirectoryID.IsZero()) {
			c = old
			l.voters = slices.DeleteFunc(l.voters, func(o *progress) bool { return o == old })
		} else if i := slices.IndexFunc(l.observers, func(o *progress) bool { return o.Replica == r }); i >= 0 {
			c = l.observers[i]
			l.observers = slices.Delete(l.observers, i, i+1)
		} else {
			c = &progress{end: -1}
		}
		c.Replica = r
		voters = append(voters, c)
	}
	l.observers = append(l.observers, l.voters...)
	l.voters = voters
}

// commit moves the high watermark to what a majority of the voters has on its disks.
func (m *Machine) commit() {
	l := m.leading
	ends := make([]int64, len(l.voters))
	for i, voter := range l.voters {
		ends[i] = voter.end
	}
	slices.Sort(ends)
	high := ends[(len(ends)-1)/2] // a majority has at least that much
	if high <= l.high || high <= l.began {
		return
	}
	l.high = high
	m.commitTo(high)
	m.changeCommitted()
	m.releaseAll() // all want to know
}

func (m *Machine) commitTo(high int64) {
	if high > m.high {
		m.high = high
		m.out.Watermark = &high
	}
}

// successors are the other voters, the one with the longest log first.
func (m *Machine) successors() []Replica {
	list := slices.Clone(m.leading.voters)
	slices.SortStableFunc(list, func(a, b *progress) int { return sign(a.end > b.end) })
	var out []Replica
	for _, c := range list {
		if c.ID != m.o.Self.ID {
			out = append(out, c.Replica)
		}
	}
	return out
}

// endLeadership answers everybody who waits for this leader.
func (m *Machine) endLeadership() {
	m.endChange(errcode.NotLeaderOrFollower, "")
	for _, h := range m.leading.waiting {
		m.answer(h.ticket, m.fetchResponse(errcode.NotLeaderOrFollower))
	}
}

// quorumFetched notes that a voter fetched; a majority of them, with the leader, proves that it is not cut off.
func (m *Machine) quorumFetched(r Replica) {
	l := m.leading
	if v := l.voter(r.ID); v == nil || !v.DirectoryID.IsZero() && v.DirectoryID != r.DirectoryID || slices.Contains(l.fetched, r.ID) {
		return
	}
	l.fetched = append(l.fetched, r.ID)
	need := len(l.voters)/2 + 1
	if l.voter(m.o.Self.ID) != nil {
		need--
	}
	if len(l.fetched) >= need {
		l.fetched, l.quorumBy = nil, m.now.Add(m.quorumTimeout())
	}
}

// Append has a leader write values as one batch, all or none, in the given epoch, and returns the offset of the last. They are
// committed when the high watermark passes it. The values are not kept.
func (m *Machine) Append(now time.Time, epoch int32, values [][]byte) (last int64, eff Effects, err error) {
	if m.role != Leader || epoch != m.election.Epoch {
		return 0, Effects{}, fmt.Errorf("%w: append in epoch %d, this replica is %s in epoch %d", ErrNotLeader, epoch, m.role, m.election.Epoch)
	}
	m.now = now
	m.appended(appendData(m.batches(), m.log.End, epoch, now.UnixMilli(), values))
	last = m.log.End - 1
	return last, m.finish(), nil
}

func (m *Machine) appendControls(controls ...Control) {
	batches, err := AppendControls(m.batches(), m.log.End, m.election.Epoch, m.now.UnixMilli(), controls...)
	if err != nil {
		panic("raft: " + err.Error()) // structs that are ours
	}
	m.appended(batches)
}

// appended takes the batches that m.out.Append has grown by.
func (m *Machine) appended(batches []byte) {
	if m.out.Append == nil {
		m.writing = &writing{from: m.log.End}
	}
	if err := m.log.grow(batches[len(m.out.Append):]); err != nil {
		panic("raft: " + err.Error())
	}
	m.out.Append, m.out.Flush, m.spare = batches, true, batches
	m.seat()
}

// countOwn counts this replica's own copy: it is on the disk.
func (m *Machine) countOwn() {
	me, _ := m.progressOf(m.o.key())
	me.end = m.log.End
	m.commit()
	m.releaseAll()
}

// batches is where the next batch is appended to. The memory of the last ones is used again: they are on the disk.
func (m *Machine) batches() []byte {
	if m.out.Append == nil {
		return m.spare[:0]
	}
	return m.out.Append
}
