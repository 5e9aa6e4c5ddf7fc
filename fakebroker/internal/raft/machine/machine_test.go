package machine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Whole quorums are in sim/quorum. Here is what one replica shows.

var at = time.UnixMilli(1_796_000_000_000)

// alone is a replica that is the only voter, and what its first step gave.
func alone(log History) (*Machine, Effects) {
	o := DefaultOptions()
	o.ClusterID, o.Rand = "c", func(int64) int64 { return 0 }
	o.Self = Voter{ID: 1, DirectoryID: wire.UUID{1}, MaxKRaftVersion: 1, Endpoints: []Endpoint{{"CONTROLLER", "here", 1}}}
	if len(log.Voters) == 0 {
		log.Voters = []VotersAt{{-1, Voters{o.Self}}}
	}
	return New(at, o, nil, log)
}

func TestAVoterAloneLeadsWhenItsFirstRecordIsWritten(t *testing.T) {
	m, e := alone(History{})
	require.Equal(t, &Election{1, 1, noVote}, e.Election, "one write for the epoch, the vote and the leadership")
	require.NotEmpty(t, e.Append)
	require.True(t, e.Flush)
	require.Nil(t, e.Watermark)
	require.Empty(t, e.Calls)
	require.False(t, m.Leads())
	require.Panics(t, func() { m.Step(at, Woke{}) }, "nothing may come between an append and its outcome")

	e = m.Step(at, Written{})
	require.EqualValues(t, 3, *e.Watermark, "LeaderChange, KRaftVersion, KRaftVoters")
	require.True(t, m.Leads())
	require.Zero(t, m.Deadline(), "it has nothing to wait for")
}

func TestAFullDiskTakesNothingBackButTheRecords(t *testing.T) {
	m, _ := alone(History{})
	m.Step(at, Written{})
	last, _, err := m.Append(at, 1, [][]byte{{1}, {2}})
	require.NoError(t, err)
	require.EqualValues(t, 4, last)
	require.Nil(t, m.Step(at, Written{Full: true}).Watermark)
	require.EqualValues(t, 3, m.Log().End)
	last, _, err = m.Append(at, 1, [][]byte{{3}})
	require.NoError(t, err)
	require.EqualValues(t, 3, last)
	require.EqualValues(t, 4, *m.Step(at, Written{}).Watermark)
	_, _, err = m.Append(at, 2, [][]byte{{4}})
	require.ErrorIs(t, err, ErrNotLeader)
}

func TestFetchSnapshotResponses(t *testing.T) {
	id := CheckpointID{9, 1}
	m, _ := alone(History{Start: 9, End: 9, Checkpoints: []Checkpoint{{id, 500}}})
	m.Step(at, Written{})
	epoch := m.Election().Epoch
	fetchSnapshot := func(change func(r *message.FetchSnapshotRequest, p *message.FetchSnapshotRequestPartitionSnapshot)) (errcode.Code, *Read) {
		r := message.NewFetchSnapshotRequest()
		r.ReplicaId, r.MaxBytes = 2, 100
		r.Topics = []message.FetchSnapshotRequestTopicSnapshot{{Name: topic, Partitions: []message.FetchSnapshotRequestPartitionSnapshot{{CurrentLeaderEpoch: epoch,
			SnapshotId: message.FetchSnapshotRequestSnapshotId{EndOffset: id.Offset, Epoch: id.Epoch}}}}}
		change(r, &r.Topics[0].Partitions[0])
		e := m.Step(at, Requested{7, r})
		require.Len(t, e.Replies, 1)
		require.EqualValues(t, 7, e.Replies[0].Ticket)
		resp := e.Replies[0].Response.(*message.FetchSnapshotResponse)
		if len(resp.Topics) == 0 {
			return errcode.Code(resp.ErrorCode), nil
		}
		return errcode.Code(resp.Topics[0].Partitions[0].ErrorCode), e.Replies[0].Read
	}
	type request = message.FetchSnapshotRequest
	type part = message.FetchSnapshotRequestPartitionSnapshot
	for _, c := range []struct {
		name   string
		change func(*request, *part)
		code   errcode.Code
		read   *Read
	}{
		{"the beginning", func(*request, *part) {}, errcode.None, &Read{0, 100, &id}},
		{"the rest", func(_ *request, p *part) { p.Position = 450 }, errcode.None, &Read{450, 100, &id}},
		{"behind the end", func(_ *request, p *part) { p.Position = 500 }, errcode.PositionOutOfRange, nil},
		{"one that is gone", func(_ *request, p *part) { p.SnapshotId.EndOffset = 4 }, errcode.SnapshotNotFound, nil},
		{"what the directory was formatted with", func(_ *request, p *part) { p.SnapshotId = message.FetchSnapshotRequestSnapshotId{} }, errcode.SnapshotNotFound, nil},
		{"an old epoch", func(_ *request, p *part) { p.CurrentLeaderEpoch-- }, errcode.FencedLeaderEpoch, nil},
		{"a new epoch", func(_ *request, p *part) { p.CurrentLeaderEpoch++ }, errcode.UnknownLeaderEpoch, nil},
		{"another topic", func(r *request, _ *part) { r.Topics[0].Name = "orders" }, errcode.UnknownTopicOrPartition, nil},
		{"another cluster", func(r *request, _ *part) { r.ClusterId = new("d") }, errcode.InconsistentClusterId, nil},
	} {
		code, read := fetchSnapshot(c.change)
		require.Equal(t, c.code, code, c.name)
		require.Equal(t, c.read, read, c.name)
	}
}

func TestAWarningThatRepeatsComesOnceASecond(t *testing.T) {
	m, _ := alone(History{})
	m.Step(at, Written{})
	for i, want := range []int{1, 0, 0, 1} {
		m.now = at.Add(time.Duration(i) * 400 * time.Millisecond)
		m.warn("number %d", i)
		require.Len(t, m.finish().Notes, want)
	}
}

// A checkpoint can be older than the log: the process ended while a fetched one replaced it, or it was being written meanwhile.
func TestACheckpointBelowTheLogSaysNothingOfItsStart(t *testing.T) {
	h := History{Start: 50, End: 60, Epochs: []EpochStart{{4, 50}}, Checkpoints: []Checkpoint{{ID: CheckpointID{20, 1}}, {ID: CheckpointID{50, 3}}}}
	got, _ := h.compare(50, 3)
	require.Equal(t, matches, got, "a follower that has the checkpoint would fetch it for ever")
	for _, end := range []CheckpointID{{50, 1}, {55, 2}} {
		got, _ = h.compare(end.Offset, end.Epoch)
		require.Equal(t, lacks, got, "a follower at %s has records that were never committed", end)
	}
}
