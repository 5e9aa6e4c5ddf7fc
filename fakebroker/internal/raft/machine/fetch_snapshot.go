package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// FetchSnapshot transfers a snapshot to a replica whose log ends before the leader's log starts.

func (m *Machine) fetchSnapshot(ticket uint64, req *message.FetchSnapshotRequest) {
	if !m.sameCluster(req.ClusterId) {
		m.reply(ticket, &message.FetchSnapshotResponse{ErrorCode: int16(errcode.InconsistentClusterId)})
		return
	}
	if len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1 {
		m.reply(ticket, &message.FetchSnapshotResponse{ErrorCode: int16(errcode.InvalidRequest)})
		return
	}
	r := &req.Topics[0].Partitions[0]
	resp := &message.FetchSnapshotResponse{Topics: []message.FetchSnapshotResponseTopicSnapshot{{Name: req.Topics[0].Name,
		Partitions: []message.FetchSnapshotResponsePartitionSnapshot{{Index: r.Partition}}}}}
	p := &resp.Topics[0].Partitions[0]
	nameLeader(m, &resp.NodeEndpoints)
	a := Reply{Ticket: ticket, Response: resp}
	if req.Topics[0].Name != topic || r.Partition != 0 {
		p.ErrorCode = int16(errcode.UnknownTopicOrPartition)
	} else {
		p.CurrentLeader.LeaderId, p.CurrentLeader.LeaderEpoch = m.election.Leader, m.election.Epoch
		var code errcode.Code
		code, a.Read = m.piece(req, r, p)
		p.ErrorCode = int16(code)
	}
	m.out.Replies = append(m.out.Replies, a)
}

func (m *Machine) piece(req *message.FetchSnapshotRequest, r *message.FetchSnapshotRequestPartitionSnapshot,
	p *message.FetchSnapshotResponsePartitionSnapshot) (errcode.Code, *Read) {
	if code := m.checkLeader(r.CurrentLeaderEpoch); code != errcode.None {
		return code, nil
	}
	id := CheckpointID{r.SnapshotId.EndOffset, r.SnapshotId.Epoch}
	for _, c := range m.log.Checkpoints {
		if c.ID != id || id == (CheckpointID{}) {
			continue
		}
		if r.Position < 0 || r.Position >= c.Size {
			return errcode.PositionOutOfRange, nil
		}
		m.quorumFetched(Replica{req.ReplicaId, r.ReplicaDirectoryId})
		p.SnapshotId.EndOffset = id.Offset
		p.SnapshotId.Epoch = id.Epoch
		p.Size = c.Size
		p.Position = r.Position
		return errcode.None, &Read{r.Position, req.MaxBytes, &id}
	}
	return errcode.SnapshotNotFound, nil
}

func (m *Machine) pieceRequest() *message.FetchSnapshotRequest {
	req := message.NewFetchSnapshotRequest()
	req.ClusterId = &m.o.ClusterID
	req.ReplicaId = m.o.Self.ID
	req.MaxBytes = m.o.SnapshotMaxBytes
	c := m.following.checkpoint
	req.Topics = []message.FetchSnapshotRequestTopicSnapshot{{Name: topic, Partitions: []message.FetchSnapshotRequestPartitionSnapshot{{
		CurrentLeaderEpoch: m.election.Epoch, SnapshotId: message.FetchSnapshotRequestSnapshotId{EndOffset: c.ID.Offset, Epoch: c.ID.Epoch},
		Position: c.Size, ReplicaDirectoryId: m.o.Self.DirectoryID}}}}
	return req
}

func (m *Machine) handleSnapshotResponse(resp *message.FetchSnapshotResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		m.refused("FetchSnapshot", resp.ErrorCode)
		m.following.checkpoint = nil // Apache Kafka 4.4.0 responds like this after it has deleted the snapshot
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	a := hintOf(p.ErrorCode, p.CurrentLeader.LeaderId, p.CurrentLeader.LeaderEpoch, resp.NodeEndpoints)
	if done, progress := m.learnLeader(a); done {
		return progress
	}
	c := m.following.checkpoint
	if m.role != Follower || c == nil {
		return false
	}
	if a.code == errcode.SnapshotNotFound {
		m.following.checkpoint = nil // the leader has removed it; the next Fetch names another
		m.resetFetchTimeout()
		return true
	}
	if (CheckpointID{p.SnapshotId.EndOffset, p.SnapshotId.Epoch}) != c.ID || p.Position != c.Size || len(p.UnalignedRecords) == 0 {
		m.warn("leader %d sent position %d of checkpoint %d-%d, expected position %d of %s", m.election.Leader,
			p.Position, p.SnapshotId.EndOffset, p.SnapshotId.Epoch, c.Size, c.ID)
		return false
	}
	c.Size += int64(len(p.UnalignedRecords))
	m.following.storing = c.Size >= p.Size
	m.out.Piece = &Piece{c.ID, p.Position, p.UnalignedRecords, m.following.storing}
	m.resetFetchTimeout()
	return true
}

// fetchedCheckpoint replaces the whole log with a fetched snapshot, unless that is damaged.
func (m *Machine) fetchedCheckpoint(ev Fetched) {
	c := m.following.checkpoint
	m.following.checkpoint, m.following.storing = nil, false
	if !ev.Whole {
		m.warn("checkpoint %s from leader %d is damaged, fetching it again", ev.ID, m.election.Leader)
		return
	}
	m.log.restart(Checkpoint{ev.ID, c.Size}, ev.Voters)
	m.commitTo(ev.ID.Offset)
	m.note("the log begins after checkpoint %s", ev.ID)
}
