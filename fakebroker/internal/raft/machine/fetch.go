package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This is the leader's side of Fetch. A fetch offset acknowledges that the replica has everything below it on disk.

// delayedFetch is a fetch that waits for new records or a new high watermark.
type delayedFetch struct {
	ticket   uint64
	until    time.Time
	offset   int64
	epoch    int32 // the last fetched epoch
	maxBytes int32
}

func (m *Machine) fetch(ticket uint64, req *message.FetchRequest) {
	if !m.sameCluster(req.ClusterId) {
		m.reply(ticket, &message.FetchResponse{ErrorCode: int16(errcode.InconsistentClusterId)})
		return
	}
	oneTopic := len(req.Topics) == 1 && (req.Topics[0].Topic == topic || req.Topics[0].TopicId == topicID)
	if !oneTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		m.reply(ticket, &message.FetchResponse{ErrorCode: int16(errcode.InvalidRequest)})
		return
	}
	r := &req.Topics[0].Partitions[0]
	who := Replica{max(req.ReplicaId, req.ReplicaState.ReplicaId), r.ReplicaDirectoryId}
	badPosition := r.FetchOffset < 0 || r.LastFetchedEpoch < 0 || r.LastFetchedEpoch > r.CurrentLeaderEpoch
	if req.MaxWaitMs < 0 || badPosition || who.ID == m.o.Self.ID {
		m.reply(ticket, m.fetchResponse(errcode.InvalidRequest))
		return
	}
	if code := m.checkLeader(r.CurrentLeaderEpoch); code != errcode.None {
		m.reply(ticket, m.fetchResponse(code))
		return
	}
	h := delayedFetch{ticket, m.now.Add(time.Duration(req.MaxWaitMs) * time.Millisecond), r.FetchOffset, r.LastFetchedEpoch, req.MaxBytes}
	how, _ := m.compare(&h)
	if how == matches {
		m.progressed(who, r.FetchOffset)
	}
	mustRespond := how != matches || r.FetchOffset < m.log.End || req.MaxWaitMs == 0
	if mustRespond || r.HighWatermark < m.leading.high {
		m.release(h)
		return
	}
	if len(m.leading.waiting) == maxWaiting {
		m.release(m.leading.waiting[0])
		m.leading.waiting = m.leading.waiting[1:]
	}
	m.leading.waiting = append(m.leading.waiting, h)
}

// progressed records a replica's log end offset from its fetch.
func (m *Machine) progressed(who Replica, end int64) {
	if who.ID < 0 {
		return // a reader that is no replica
	}
	l := m.leading
	me, _ := m.progressOf(m.o.key())
	p, voter := m.progressOf(who)
	switch {
	case end >= me.end:
		p.caughtUp = m.now
	case p.leaderEnd > 0 && end >= p.leaderEnd:
		p.caughtUp = p.fetchedAt // it has everything that existed at its previous fetch
	}
	p.leaderEnd = me.end
	p.fetchedAt = m.now
	p.end = end
	m.quorumFetched(who)
	if voter {
		m.commit()
	}
	l.observers = slices.DeleteFunc(l.observers, func(o *progress) bool {
		return o.Replica != m.o.key() && m.now.Sub(o.fetchedAt) >= observerSession
	})
}

func (m *Machine) compare(h *delayedFetch) (match, CheckpointID) {
	return m.log.compare(h.offset, h.epoch)
}

// release responds to a fetch with the current state. It compares the logs again, because the log start may have moved
// while the fetch waited.
func (m *Machine) release(h delayedFetch) {
	resp := m.fetchResponse(errcode.None)
	a, p := Reply{Ticket: h.ticket, Response: resp}, &resp.Responses[0].Partitions[0]
	switch how, id := m.compare(&h); {
	case how == diverges:
		p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = id.Epoch, id.Offset
	case how == lacks:
		p.SnapshotId.Epoch, p.SnapshotId.EndOffset = id.Epoch, id.Offset
	case h.offset < m.log.End:
		a.Read = &Read{From: h.offset, MaxBytes: h.maxBytes}
	}
	m.out.Replies = append(m.out.Replies, a)
}

func (m *Machine) releaseAll() {
	for _, h := range m.leading.waiting {
		m.release(h)
	}
	m.leading.waiting = nil
}

func (m *Machine) fetchResponse(code errcode.Code) *message.FetchResponse {
	t := message.FetchableTopicResponse{Topic: topic, TopicId: topicID, Partitions: make([]message.FetchResponsePartitionData, 1)}
	p := &t.Partitions[0]
	p.SetDefaults()
	p.ErrorCode = int16(code)
	p.HighWatermark = -1
	p.LogStartOffset = m.log.Start
	p.Records = []byte{}
	if code == errcode.None {
		p.HighWatermark = m.leading.high
	}
	p.CurrentLeader.LeaderId, p.CurrentLeader.LeaderEpoch = m.election.Leader, m.election.Epoch
	resp := &message.FetchResponse{Responses: []message.FetchableTopicResponse{t}}
	if e, ok := m.leaderEndpoint(); ok {
		resp.NodeEndpoints = []message.FetchResponseNodeEndpoint{{NodeId: m.election.Leader, Host: e.Host, Port: int32(e.Port)}}
	}
	return resp
}
