package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// following is what a follower knows of its leader.
type following struct {
	fetched    bool // a fetch from this leader has succeeded
	over       bool // the leader has resigned
	grace      time.Duration
	checkpoint *Checkpoint // the snapshot being fetched; Size counts the bytes so far
	storing    bool        // the driver is verifying that snapshot
	retryAt    time.Time   // end of the backoff after a full disk
	reviewAt   time.Time   // when to check whether this replica's voter record is up to date
	introduced bool        // the leader knows this replica's endpoints, under kraft.version 0
}

func (m *Machine) pollUnattached() {
	if m.isVoter() && !m.stopping && m.due(m.timeout) {
		m.prospective()
		return
	}
	m.fetchFromAny()
}

func (m *Machine) pollFollower() {
	switch {
	case m.stopping || m.following.storing || m.writing != nil:
	case m.isVoter() && m.due(m.timeout):
		if !m.following.over {
			m.note("no response from leader %d in time", m.election.Leader)
		}
		m.prospective()
	case m.isVoter() && m.due(m.following.reviewAt) && m.introduce():
	case m.wantsToJoin() && m.due(m.following.reviewAt) && m.join():
	case m.due(m.following.retryAt):
		m.fetchFromBest()
	}
}

// fetchFromBest fetches from the leader. While the leader does not respond, it tries other nodes, which may know a new
// one.
func (m *Machine) fetchFromBest() {
	to := Node{m.election.Leader, m.leaderAt[0]}
	c := m.calls.of(to.ID)
	switch {
	case c != nil && !m.now.Before(m.ends(c)) && c.id != 0:
		m.calls.drop(to.ID)
		m.fetchFromAny()
	case c != nil && c.id == 0 && m.now.Before(m.ends(c)):
		m.wakeAt(m.ends(c))
		m.fetchFromAny()
	case m.busy():
	case m.following.checkpoint != nil:
		m.call(to, m.pieceRequest())
	default:
		m.call(to, m.fetchRequest())
	}
}

// fetchFromAny sends a Fetch to a random node that may know the leader. Only one is in flight at a time.
func (m *Machine) fetchFromAny() {
	nodes := m.known()
	if m.busy() || len(nodes) == 0 || m.stopping {
		return
	}
	first := int(m.o.Rand(int64(len(nodes))))
	for i := range nodes {
		if n := nodes[(first+i)%len(nodes)]; m.free(n.ID) {
			m.call(n, m.fetchRequest())
			return
		}
	}
}

// known returns the nodes that can be queried for the leader.
func (m *Machine) known() (nodes []Node) {
	for i, e := range m.o.Bootstrap {
		if len(m.o.Self.Endpoints) == 0 || e.Host != m.o.Self.Endpoints[0].Host || e.Port != m.o.Self.Endpoints[0].Port {
			nodes = append(nodes, Node{int32(-2 - i), e})
		}
	}
	if len(nodes) > 0 { // the first voter's bootstrap list may have only its own address
		return nodes
	}
	for _, v := range m.others() {
		nodes = append(nodes, v.node())
	}
	return nodes
}

func (m *Machine) fetchRequest() *message.FetchRequest {
	req := message.NewFetchRequest()
	req.ClusterId, req.ReplicaState.ReplicaId = &m.o.ClusterID, m.o.Self.ID
	req.MaxWaitMs, req.MaxBytes = int32(fetchWait.Milliseconds()), m.o.FetchMaxBytes
	t := message.FetchRequestFetchTopic{Topic: topic, TopicId: topicID, Partitions: make([]message.FetchRequestFetchPartition, 1)}
	p := &t.Partitions[0]
	p.SetDefaults()
	p.CurrentLeaderEpoch = m.election.Epoch
	p.FetchOffset = m.log.End
	p.LastFetchedEpoch = m.log.lastEpoch()
	p.ReplicaDirectoryId = m.o.Self.DirectoryID
	p.HighWatermark = m.high
	p.PartitionMaxBytes = m.o.FetchMaxBytes
	req.Topics = []message.FetchRequestFetchTopic{t}
	return req
}

// handleFetchResponse handles records, a diverging epoch or a snapshot id from the leader.
func (m *Machine) handleFetchResponse(resp *message.FetchResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Responses) != 1 || len(resp.Responses[0].Partitions) != 1 {
		m.refused("Fetch", resp.ErrorCode)
		return false
	}
	p := &resp.Responses[0].Partitions[0]
	a := leaderHint{code: errcode.Code(p.ErrorCode), leader: p.CurrentLeader.LeaderId, epoch: p.CurrentLeader.LeaderEpoch}
	for _, e := range resp.NodeEndpoints {
		a.at = append(a.at, Endpoint{Host: e.Host, Port: uint16(e.Port)})
	}
	if done, progress := m.learnLeader(a); done {
		return progress
	}
	if m.role != Follower {
		return false
	}
	switch {
	case p.DivergingEpoch.Epoch >= 0:
		if !m.truncateToLeader(CheckpointID{p.DivergingEpoch.EndOffset, p.DivergingEpoch.Epoch}) {
			return false
		}
	case p.SnapshotId.Epoch >= 0 && p.SnapshotId.EndOffset >= 0:
		id := CheckpointID{p.SnapshotId.EndOffset, p.SnapshotId.Epoch}
		if id.Offset < m.high {
			m.warn("leader %d of epoch %d lacks committed records: it offers checkpoint %s, committed are %d", m.election.Leader, m.election.Epoch, id, m.high)
			return false
		}
		m.note("fetching checkpoint %s from leader %d", id, m.election.Leader)
		m.following.checkpoint = &Checkpoint{ID: id}
	default:
		if m.appendFetched(p.Records) {
			m.writing.high = p.HighWatermark
		} else {
			m.commitTo(m.upTo(p.HighWatermark))
			m.reached(p.HighWatermark)
		}
	}
	m.resetFetchTimeout()
	return true
}

// upTo limits the leader's high watermark to this log's end.
func (m *Machine) upTo(high int64) int64 {
	return min(high, m.log.End)
}

func (m *Machine) resetFetchTimeout() {
	m.following.fetched, m.timeout = true, m.now.Add(m.o.FetchTimeout+m.following.grace)
}

// truncateToLeader truncates the records that the leader does not have. It refuses to truncate committed records.
func (m *Machine) truncateToLeader(end CheckpointID) bool {
	to := end.Offset
	if mine := m.log.endOf(end.Epoch); mine.Epoch != end.Epoch || mine.Offset < to {
		to = mine.Offset
	}
	if to < m.high {
		m.warn("leader %d of epoch %d lacks committed records: its log agrees up to %d, committed are %d", m.election.Leader, m.election.Epoch, to, m.high)
		return false
	}
	m.note("log truncated from %d to %d, to agree with leader %d", m.log.End, to, m.election.Leader)
	m.log.truncate(to)
	m.out.Truncate = &to
	return true
}

// appendFetched appends the whole, valid batches that continue the log. It reports whether there were any.
func (m *Machine) appendFetched(batches []byte) bool {
	end, from := 0, m.log.End
	for rest := batches; len(rest) > 0; {
		one, after, err := record.Next(rest)
		if err != nil {
			break // a partial batch at the size limit
		}
		h, err := record.ParseHeader(one)
		if err == nil {
			err = record.Validate(one)
		}
		continuesLog := err == nil && h.BaseOffset == m.log.End && h.PartitionLeaderEpoch >= m.log.lastEpoch() &&
			h.PartitionLeaderEpoch <= m.election.Epoch
		if continuesLog {
			err = m.log.Note(one, &h)
		} else if err == nil {
			m.warn("leader %d sent offset %d of epoch %d, the log ends at %d in epoch %d",
				m.election.Leader, h.BaseOffset, h.PartitionLeaderEpoch, m.log.End, m.log.lastEpoch())
			break
		}
		if err != nil {
			m.warn("leader %d sent a damaged batch: %v", m.election.Leader, err)
			break
		}
		end, rest = end+len(one), after
	}
	if end > 0 {
		m.out.Append, m.out.Flush = batches[:end:end], true
		m.writing = &writing{from: from}
	}
	return end > 0
}
