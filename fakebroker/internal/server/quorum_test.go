package server

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// replicaAlone is a replica of a metadata log that leads itself.
func replicaAlone(t *testing.T, a *admin) *raft.Node {
	const dir = "/quorum/__cluster_metadata-0"
	fs := vfs.NewMem()
	require.NoError(t, fs.MkdirAll(dir))
	self := raft.Voter{ID: 1, DirectoryID: wire.UUID{1}, Endpoints: []raft.Endpoint{{Name: "CONTROLLER", Host: "broker", Port: 9093}}}
	o := raft.Options{FS: fs, Dir: dir, ClusterID: a.broker.meta.ClusterID, Self: self, Dynamic: true, Retention: raft.Retention{Bytes: -1, Age: -1}}
	require.NoError(t, raft.Format(time.Now(), o, nil))
	log, err := driver.OpenLog(fs, dir, a.broker.Config(), slog.New(slog.DiscardHandler), time.Now())
	require.NoError(t, err)
	o.Log = log
	n, err := raft.Open(time.Now(), o)
	require.NoError(t, err)
	require.NoError(t, n.Start(time.Now()))
	t.Cleanup(func() { require.NoError(t, n.Close(time.Now())) })
	return n
}

// The Raft replica ignores versions, so its responses have fields that older versions cannot encode.
func TestTheQuorumAnswersInEveryVersion(t *testing.T) {
	a := startAdmin(t, oneReplica("1"))
	node := replicaAlone(t, a)
	_, c := startControllerServer(t, a, node, a.broker.driver)
	cluster, topic := a.broker.meta.ClusterID, "__cluster_metadata"
	vote := message.NewVoteRequest()
	vote.ClusterId, vote.VoterId = &cluster, -1
	vote.Topics = []message.VoteRequestTopicData{{TopicName: topic, Partitions: []message.VoteRequestPartitionData{{ReplicaId: 9}}}}
	vote.Topics[0].Partitions[0].ReplicaEpoch = 1
	begin := message.NewBeginQuorumEpochRequest()
	begin.ClusterId, begin.VoterId = &cluster, -1
	begin.Topics = []message.BeginQuorumEpochRequestTopicData{{TopicName: topic, Partitions: []message.BeginQuorumEpochRequestPartitionData{{LeaderId: 9}}}}
	end := message.NewEndQuorumEpochRequest()
	end.ClusterId = &cluster
	end.Topics = []message.EndQuorumEpochRequestTopicData{{TopicName: topic, Partitions: []message.EndQuorumEpochRequestPartitionData{{LeaderId: 9}}}}
	fetch := message.NewFetchRequest()
	fetch.ClusterId, fetch.MaxBytes = &cluster, 1000
	p := message.FetchRequestFetchPartition{}
	p.SetDefaults()
	p.CurrentLeaderEpoch, p.LastFetchedEpoch = 0, 0
	fetch.Topics = []message.FetchRequestFetchTopic{{TopicId: wire.MetadataTopicID, Partitions: []message.FetchRequestFetchPartition{p}}}
	describe := message.NewDescribeQuorumRequest()
	describe.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: topic, Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	snapshot := message.NewFetchSnapshotRequest()
	snapshot.ClusterId = &cluster
	snapshot.Topics = []message.FetchSnapshotRequestTopicSnapshot{{Name: topic, Partitions: []message.FetchSnapshotRequestPartitionSnapshot{{}}}}
	for _, req := range []message.Request{vote, begin, end, describe, snapshot, fetch} {
		low, high, _ := wire.ControllerVersions(req.Key())
		if req.Key() == wire.KeyFetch {
			low = 13 // replicas of the metadata log know topics by id
		}
		for version := low; version <= high; version++ {
			got, endpointsSince := quorumResultOf(send[message.Response](c, version, req))
			want := quorumResult{code: errcode.FencedLeaderEpoch, leader: 1, epoch: node.Leader().Epoch}
			if req == describe || req == vote { // the others have epoch 0, which is over
				want.code = errcode.None
			}
			if version >= endpointsSince {
				want.endpoints = 1
			}
			require.Equal(t, want, got, "%v v%d", req.Key(), version)
		}
	}
}

// quorumResult is what all responses of the quorum have in common.
type quorumResult struct {
	code          errcode.Code
	leader, epoch int32
	endpoints     int
}

// quorumResultOf also returns the first version of the response that has endpoints (KIP-853).
func quorumResultOf(resp message.Response) (result quorumResult, endpointsSince int16) {
	switch r := resp.(type) {
	case *message.VoteResponse:
		p := r.Topics[0].Partitions[0]
		return quorumResult{errcode.Code(p.ErrorCode), p.LeaderId, p.LeaderEpoch, len(r.NodeEndpoints)}, 1
	case *message.BeginQuorumEpochResponse:
		p := r.Topics[0].Partitions[0]
		return quorumResult{errcode.Code(p.ErrorCode), p.LeaderId, p.LeaderEpoch, len(r.NodeEndpoints)}, 1
	case *message.EndQuorumEpochResponse:
		p := r.Topics[0].Partitions[0]
		return quorumResult{errcode.Code(p.ErrorCode), p.LeaderId, p.LeaderEpoch, len(r.NodeEndpoints)}, 1
	case *message.DescribeQuorumResponse:
		p := r.Topics[0].Partitions[0]
		return quorumResult{errcode.Code(p.ErrorCode), p.LeaderId, p.LeaderEpoch, len(r.Nodes)}, 2
	case *message.FetchSnapshotResponse:
		p := r.Topics[0].Partitions[0]
		l := p.CurrentLeader
		return quorumResult{errcode.Code(p.ErrorCode), l.LeaderId, l.LeaderEpoch, len(r.NodeEndpoints)}, 1
	case *message.FetchResponse:
		p := r.Responses[0].Partitions[0]
		l := p.CurrentLeader
		return quorumResult{errcode.Code(p.ErrorCode), l.LeaderId, l.LeaderEpoch, len(r.NodeEndpoints)}, 16
	}
	return quorumResult{}, 0
}
