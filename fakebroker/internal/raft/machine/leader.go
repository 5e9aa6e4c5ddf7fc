package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// leading is what a leader knows about the replicas that fetch from it.
type leading struct {
	began     int64          // offset of the epoch's first record
	high      int64          // unknown (-1) until a record of this epoch is committed
	voters    []*progress    // by rising id
	observers []*progress    // in the order in which they came
	waiting   []delayedFetch // delayed fetches, the oldest first

	remindAt time.Time // when to send BeginQuorumEpoch to voters that do not fetch
	quorumBy time.Time // check quorum: a majority must fetch before this time
	fetched  []int32   // voters that have fetched since quorumBy was set
	change   *change   // the voter change in progress
	resign   bool      // a committed change has removed this replica from the voters

	introduced Voters // what static voters have said about themselves, for Upgrade
}

// progress is one replica's log, as its leader sees it.
type progress struct {
	Replica
	end       int64 // its log end offset; -1 if unknown
	fetchedAt time.Time
	caughtUp  time.Time // when it had everything that the leader had
	leaderEnd int64     // the leader's log end offset at this replica's last fetch
}

// lead becomes the leader, and appends the epoch's LeaderChange record. Nothing is committed until that record is: a
// record of an older epoch can still be truncated even if a majority has it.
func (m *Machine) lead() {
	grants := m.tally
	m.election.Leader, m.election.Voted = m.o.Self.ID, noVote
	m.become(Leader)
	m.caughtUp() // all voters have confirmed that their logs are no longer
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
	// The log must also hold the voters of the bootstrap snapshot, and a changed endpoint of this voter.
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
	if (m.stopping && !m.alone()) || l.resign {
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
	l.waiting = slices.DeleteFunc(l.waiting, func(h delayedFetch) bool {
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
	alone := len(l.voters) == 0 || (len(l.voters) == 1 && m.isVoter())
	if alone || !m.due(l.remindAt) {
		return
	}
	for _, v := range m.others() {
		if c := l.voter(v.ID); c != nil && m.now.Sub(c.fetchedAt) >= pause && m.free(v.ID) {
			m.call(v.node(), m.beginRequest(&v))
		}
	}
	l.remindAt = m.now.Add(pause)
	m.wakeAt(l.remindAt)
}

func (l *leading) voter(id int32) *progress {
	for _, c := range l.voters {
		if c.ID == id {
			return c
		}
	}
	return nil
}

// progressOf returns the progress of a replica. It adds an unknown replica as an observer.
func (m *Machine) progressOf(r Replica) (c *progress, voter bool) {
	if v := m.leading.voter(r.ID); v != nil && v.matches(r) {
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

// syncVoters brings the leader's lists in line with the current voter set. A replica keeps its progress when it becomes
// a voter or an observer.
func (m *Machine) syncVoters() {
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

// commit advances the high watermark to the offset that a majority of the voters has on disk.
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
	m.releaseAll() // delayed fetches carry the new high watermark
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
	slices.SortStableFunc(list, func(a, b *progress) int { return cmp.Compare(b.end, a.end) })
	var out []Replica
	for _, c := range list {
		if c.ID != m.o.Self.ID {
			out = append(out, c.Replica)
		}
	}
	return out
}

// endLeadership fails the voter change in progress and all delayed fetches.
func (m *Machine) endLeadership() {
	m.endChange(errcode.NotLeaderOrFollower, "")
	for _, h := range m.leading.waiting {
		m.reply(h.ticket, m.fetchResponse(errcode.NotLeaderOrFollower))
	}
}

// quorumFetched records a fetch. Once a majority has fetched, counting the leader, the leader knows that it is not
// partitioned. It counts again at every fetch, also an observer's, because the voters change. So a leader that was the
// only voter has a recent deadline when that observer joins.
func (m *Machine) quorumFetched(r Replica) {
	l := m.leading
	v := l.voter(r.ID)
	isVoter := v != nil && v.matches(r)
	if isVoter && !slices.Contains(l.fetched, r.ID) {
		l.fetched = append(l.fetched, r.ID)
	}
	heard := 0
	for _, v := range l.voters {
		if v.ID == m.o.Self.ID || slices.Contains(l.fetched, v.ID) {
			heard++
		}
	}
	if heard > len(l.voters)/2 {
		l.fetched, l.quorumBy = nil, m.now.Add(m.quorumTimeout())
	}
}

// Append appends values atomically as one batch in the given epoch, and returns the offset of the last. They are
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
		panic("raft: " + err.Error()) // these records always encode
	}
	m.appended(batches)
}

// appended replaces m.out.Append with batches, which extends it, and records the new batches.
func (m *Machine) appended(batches []byte) {
	if m.out.Append == nil {
		m.writing = &writing{from: m.log.End}
	}
	if err := m.log.grow(batches[len(m.out.Append):]); err != nil {
		panic("raft: " + err.Error())
	}
	m.out.Append = batches
	m.out.Flush = true
	m.spare = batches
	m.syncVoters()
}

// countOwn counts the leader's own copy towards the majority, once it is on disk.
func (m *Machine) countOwn() {
	me, _ := m.progressOf(m.o.key())
	me.end = m.log.End
	m.commit()
	m.releaseAll()
}

// batches returns the buffer for the next batch. It reuses the memory of the previous step, whose batches are on disk.
func (m *Machine) batches() []byte {
	if m.out.Append == nil {
		return m.spare[:0]
	}
	return m.out.Append
}
