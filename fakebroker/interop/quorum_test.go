package interop

import (
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// replica is one of our nodes in a quorum with Apache Kafka: the real log on a disk in memory, the real protocol over loopback.
type replica struct {
	t    *testing.T
	node *raft.Node
	self raft.Voter
	disk vfs.FS
}

const metadataFolder = "/data/__cluster_metadata-0"

func startReplica(t *testing.T, id int32, cluster, bootstrap string) *replica {
	port, err := freePorts(1)
	require.NoError(t, err)
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	require.NoError(t, err)
	r := &replica{t: t, disk: vfs.NewMem(), self: raft.Voter{ID: id, DirectoryID: wire.UUID{1, 15: byte(id)}, MaxKRaftVersion: 1,
		Endpoints: []raft.Endpoint{endpointOf(t, "CONTROLLER", l.Addr().String())}}}
	require.NoError(t, r.disk.MkdirAll(metadataFolder))
	properties, err := config.NewLayers(nil)
	require.NoError(t, err)
	logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", id)
	log, err := driver.OpenLog(r.disk, metadataFolder, properties, logger, time.Now())
	require.NoError(t, err)
	r.node, err = raft.Open(time.Now(), raft.Options{FS: r.disk, Dir: metadataFolder, Log: log, ClusterID: cluster, Self: r.self, Voters: raft.Voters{},
		Dynamic: true, Bootstrap: []raft.Endpoint{endpointOf(t, "", bootstrap)}, Retention: raft.Retention{Bytes: -1, Age: -1}, Transport: loopback{}, Logger: logger})
	require.NoError(t, err)
	go r.accept(l) // until it is closed
	require.NoError(t, r.node.Start(time.Now()))
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		require.NoError(t, r.node.Close(time.Now()))
	})
	return r
}

func (r *replica) addr() string {
	return fmt.Sprintf("%s:%d", r.self.Endpoints[0].Host, r.self.Endpoints[0].Port)
}

func endpointOf(t *testing.T, name, addr string) raft.Endpoint {
	a, err := net.ResolveTCPAddr("tcp", addr)
	require.NoError(t, err)
	return raft.Endpoint{Name: name, Host: a.IP.String(), Port: uint16(a.Port)}
}

func (r *replica) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go r.serve(conn) // until the other side hangs up
	}
}

// serve answers one request after the other, as a controller listener does.
func (r *replica) serve(conn net.Conn) {
	defer conn.Close()
	for {
		frame, err := readFrame(conn)
		if err != nil {
			return
		}
		in := wire.NewReader(frame)
		h, err := wire.ReadRequestHeader(in)
		req := message.NewRequest(h.Key)
		if err == nil && req != nil {
			err = req.ReadFrom(in, h.Version)
		}
		if err != nil || req == nil {
			r.t.Logf("node %d: %s version %d: %v", r.self.ID, h.Key, h.Version, err)
			return
		}
		answer := make(chan message.Response, 1)
		switch h.Key {
		case wire.KeyApiVersions:
			answer <- r.versions()
		case wire.KeyVote, wire.KeyBeginQuorumEpoch, wire.KeyEndQuorumEpoch, wire.KeyFetch, wire.KeyFetchSnapshot, wire.KeyDescribeQuorum,
			wire.KeyAddRaftVoter, wire.KeyRemoveRaftVoter, wire.KeyUpdateRaftVoter:
			r.node.Handle(req, func(resp message.Response, _ error) { answer <- resp })
		default:
			r.t.Logf("node %d was asked for %s", r.self.ID, h.Key)
			return
		}
		resp := <-answer
		if resp == nil {
			return
		}
		out, err := resp.AppendTo(wire.AppendResponseHeader(make([]byte, 4), h.Key, h.Version, h.CorrelationID), h.Version)
		if err != nil {
			r.t.Errorf("node %d: answer to %s version %d: %v", r.self.ID, h.Key, h.Version, err)
			return
		}
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func (r *replica) versions() message.Response {
	resp := message.NewApiVersionsResponse()
	for _, k := range []wire.Key{wire.KeyFetch, wire.KeyApiVersions, wire.KeyVote, wire.KeyBeginQuorumEpoch, wire.KeyEndQuorumEpoch, wire.KeyDescribeQuorum,
		wire.KeyFetchSnapshot, wire.KeyAddRaftVoter, wire.KeyRemoveRaftVoter, wire.KeyUpdateRaftVoter} {
		min, max, _ := wire.Versions(k)
		resp.ApiKeys = append(resp.ApiKeys, message.ApiVersion{ApiKey: int16(k), MinVersion: min, MaxVersion: max})
	}
	resp.SupportedFeatures = []message.SupportedFeatureKey{{Name: "kraft.version", MaxVersion: 1}}
	return resp
}

func readFrame(conn net.Conn) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(conn, frame)
	return frame, err
}

// loopback takes each request over a connection of its own.
type loopback struct{}

func (loopback) Send(to machine.Node, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	go func() { done(ask(fmt.Sprintf("%s:%d", to.Endpoint.Host, to.Endpoint.Port), req, timeout)) }() // ends by the deadline
}

func ask(addr string, req message.Request, timeout time.Duration) (message.Response, error) {
	conn, err := net.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	version := wire.LatestStable(req.Key())
	client := "ottla"
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, 1, &client), version)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(frame); err != nil {
		return nil, err
	}
	answer, err := readFrame(conn)
	if err != nil {
		return nil, err
	}
	in := wire.NewReader(answer)
	if _, err := wire.ReadResponseHeader(in, req.Key(), version); err != nil {
		return nil, err
	}
	resp := req.NewResponse()
	return resp, resp.ReadFrom(in, version)
}

// oddities asks a leader what it should refuse, or answer in a special way, and returns the codes. FetchSnapshot is left out: when
// Apache Kafka 4.4.0 refuses one, it fails to write the answer, and says UNKNOWN_SERVER_ERROR.
func oddities(t *testing.T, addr, cluster string, leader machine.Replica, epoch int32) (answers []string) {
	other, name := "another", "__cluster_metadata"
	say := func(what string, req message.Request, show func(message.Response) string) {
		resp, err := ask(addr, req, testTimeout)
		require.NoError(t, err, what)
		answers = append(answers, what+": "+show(resp))
	}
	code := func(codes ...int16) (text string) {
		for _, c := range codes {
			text += errcode.Code(c).Name() + " "
		}
		return text
	}
	vote := func(what string, change func(r *message.VoteRequest, p *message.VoteRequestPartitionData)) {
		r := message.NewVoteRequest()
		r.ClusterId, r.VoterId = &cluster, leader.ID
		r.Topics = []message.VoteRequestTopicData{{TopicName: name, Partitions: []message.VoteRequestPartitionData{{ReplicaEpoch: epoch, ReplicaId: 9,
			ReplicaDirectoryId: wire.UUID{9}, VoterDirectoryId: leader.DirectoryID, LastOffsetEpoch: epoch - 1, LastOffset: 1 << 40}}}}
		change(r, &r.Topics[0].Partitions[0])
		say("Vote "+what, r, func(resp message.Response) string {
			a := resp.(*message.VoteResponse)
			if len(a.Topics) == 0 {
				return code(a.ErrorCode)
			}
			p := a.Topics[0].Partitions[0]
			return fmt.Sprint(code(a.ErrorCode, p.ErrorCode), p.VoteGranted, p.LeaderId == leader.ID, p.LeaderEpoch == epoch, len(a.NodeEndpoints))
		})
	}
	vote("from a voter of this epoch", func(*message.VoteRequest, *message.VoteRequestPartitionData) {})
	vote("in advance", func(_ *message.VoteRequest, p *message.VoteRequestPartitionData) { p.PreVote = true })
	vote("of another cluster", func(r *message.VoteRequest, _ *message.VoteRequestPartitionData) { r.ClusterId = &other })
	vote("without a cluster", func(r *message.VoteRequest, _ *message.VoteRequestPartitionData) { r.ClusterId = nil })
	vote("for another topic", func(r *message.VoteRequest, _ *message.VoteRequestPartitionData) { r.Topics[0].TopicName = other })
	vote("in an old epoch", func(_ *message.VoteRequest, p *message.VoteRequestPartitionData) {
		p.ReplicaEpoch, p.LastOffsetEpoch, p.PreVote = epoch-1, 0, true
	})
	vote("with a log of the same epoch", func(_ *message.VoteRequest, p *message.VoteRequestPartitionData) { p.LastOffsetEpoch = epoch })
	vote("in advance with a log of the same epoch", func(_ *message.VoteRequest, p *message.VoteRequestPartitionData) {
		p.LastOffsetEpoch, p.PreVote = epoch, true
	})
	vote("without an id", func(_ *message.VoteRequest, p *message.VoteRequestPartitionData) { p.ReplicaId = -1 })
	vote("to another voter", func(r *message.VoteRequest, _ *message.VoteRequestPartitionData) { r.VoterId = 77 })
	vote("to another directory", func(_ *message.VoteRequest, p *message.VoteRequestPartitionData) { p.VoterDirectoryId = wire.UUID{7} })

	fetch := func(what string, change func(r *message.FetchRequest, p *message.FetchRequestFetchPartition)) {
		r := message.NewFetchRequest()
		r.ClusterId, r.ReplicaState.ReplicaId, r.MaxBytes = &cluster, 9, 1
		p := message.FetchRequestFetchPartition{}
		p.SetDefaults()
		p.CurrentLeaderEpoch, p.LastFetchedEpoch, p.ReplicaDirectoryId = epoch, 0, wire.UUID{9}
		r.Topics = []message.FetchRequestFetchTopic{{TopicId: wire.MetadataTopicID, Partitions: []message.FetchRequestFetchPartition{p}}}
		change(r, &r.Topics[0].Partitions[0])
		say("Fetch "+what, r, func(resp message.Response) string {
			a := resp.(*message.FetchResponse)
			if len(a.Responses) == 0 {
				return code(a.ErrorCode)
			}
			p := a.Responses[0].Partitions[0]
			return fmt.Sprint(code(a.ErrorCode, p.ErrorCode), p.CurrentLeader.LeaderId == leader.ID, p.CurrentLeader.LeaderEpoch == epoch, len(p.Records) > 0,
				p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset > 0, p.SnapshotId.EndOffset > 0, p.HighWatermark >= 0, len(a.NodeEndpoints))
		})
	}
	fetch("from the start", func(*message.FetchRequest, *message.FetchRequestFetchPartition) {})
	fetch("of another cluster", func(r *message.FetchRequest, _ *message.FetchRequestFetchPartition) { r.ClusterId = &other })
	fetch("of another topic", func(r *message.FetchRequest, _ *message.FetchRequestFetchPartition) {
		r.Topics[0].TopicId = wire.UUID{3}
	})
	fetch("in an old epoch", func(_ *message.FetchRequest, p *message.FetchRequestFetchPartition) { p.CurrentLeaderEpoch = epoch - 1 })
	fetch("in a new epoch", func(_ *message.FetchRequest, p *message.FetchRequestFetchPartition) { p.CurrentLeaderEpoch = epoch + 1 })
	fetch("without an epoch", func(_ *message.FetchRequest, p *message.FetchRequestFetchPartition) { p.LastFetchedEpoch = -1 })
	fetch("below zero", func(_ *message.FetchRequest, p *message.FetchRequestFetchPartition) { p.FetchOffset = -1 })
	fetch("behind the end", func(_ *message.FetchRequest, p *message.FetchRequestFetchPartition) {
		p.FetchOffset, p.LastFetchedEpoch = 1<<40, 1
	})

	add := func(what string, change func(r *message.AddRaftVoterRequest)) {
		r := message.NewAddRaftVoterRequest()
		r.ClusterId, r.VoterId, r.VoterDirectoryId, r.TimeoutMs = &cluster, 9, wire.UUID{9}, 1000
		r.Listeners = []message.AddRaftVoterRequestListener{{Name: "CONTROLLER", Host: "127.0.0.1", Port: 1}}
		change(r)
		say("AddRaftVoter "+what, r, func(resp message.Response) string { return code(resp.(*message.AddRaftVoterResponse).ErrorCode) })
	}
	add("of another cluster", func(r *message.AddRaftVoterRequest) { r.ClusterId = &other })
	add("that is one", func(r *message.AddRaftVoterRequest) { r.VoterId = leader.ID })
	add("without a directory", func(r *message.AddRaftVoterRequest) { r.VoterDirectoryId = wire.UUID{} })
	add("without a listener", func(r *message.AddRaftVoterRequest) { r.Listeners = r.Listeners[:0] })

	remove := message.NewRemoveRaftVoterRequest()
	remove.ClusterId, remove.VoterId, remove.VoterDirectoryId = &cluster, leader.ID, wire.UUID{9}
	say("RemoveRaftVoter with another directory", remove, func(resp message.Response) string { return code(resp.(*message.RemoveRaftVoterResponse).ErrorCode) })

	update := message.NewUpdateRaftVoterRequest()
	update.ClusterId, update.CurrentLeaderEpoch, update.VoterId, update.VoterDirectoryId = &cluster, epoch, 9, wire.UUID{9}
	update.KRaftVersionFeature.MaxSupportedVersion = 1
	update.Listeners = []message.UpdateRaftVoterRequestListener{{Name: "CONTROLLER", Host: "127.0.0.1", Port: 1}}
	show := func(resp message.Response) string {
		a := resp.(*message.UpdateRaftVoterResponse)
		return fmt.Sprint(code(a.ErrorCode), a.CurrentLeader.LeaderId == leader.ID, a.CurrentLeader.LeaderEpoch == epoch)
	}
	say("UpdateRaftVoter that is none", update, show)
	update.CurrentLeaderEpoch--
	say("UpdateRaftVoter in an old epoch", update, show)
	return answers
}

// TestAQuorumWithApacheKafka: our nodes follow a controller of Apache Kafka, become voters beside it, go on when it is gone, and
// it follows them when it is back.
func TestAQuorumWithApacheKafka(t *testing.T) {
	long(t)
	t.Parallel()
	kafka := startSmallKafka(t, nil, nil)
	cluster := clusterOf(kafka.data)
	host, port, err := net.SplitHostPort(kafka.addr)
	require.NoError(t, err)
	var n int
	_, err = fmt.Sscan(port, &n)
	require.NoError(t, err)
	controller := fmt.Sprintf("%s:%d", host, n+1)

	two, three := startReplica(t, 2, cluster, controller), startReplica(t, 3, cluster, controller)
	ours := []*replica{two, three}
	eventually(t, "our observer knows the voter", func() bool { return two.node.Leader().LeaderID == 1 && len(two.node.Voters()) == 1 })
	theirs := oddities(t, controller, cluster, machine.Replica{ID: 1, DirectoryID: two.node.Voters()[0].DirectoryID}, two.node.Leader().Epoch)
	for _, r := range ours {
		eventually(t, "our observer has read the log", func() bool { return r.node.Leader().LeaderID == 1 && r.node.HighWatermark() > 5 })
		eventually(t, "Apache Kafka makes it a voter", func() bool {
			req := message.NewAddRaftVoterRequest()
			req.ClusterId, req.TimeoutMs, req.VoterId, req.VoterDirectoryId = &cluster, 10_000, r.self.ID, r.self.DirectoryID
			e := r.self.Endpoints[0]
			req.Listeners = []message.AddRaftVoterRequestListener{{Name: e.Name, Host: e.Host, Port: e.Port}}
			resp, err := ask(controller, req, testTimeout)
			require.NoError(t, err)
			a := resp.(*message.AddRaftVoterResponse)
			if a.ErrorCode != 0 {
				t.Logf("add voter %d: %s %v", r.self.ID, errcode.Code(a.ErrorCode), a.ErrorMessage)
			}
			return a.ErrorCode == 0 || errcode.Code(a.ErrorCode) == errcode.DuplicateVoter
		})
	}
	eventually(t, "three voters", func() bool { return len(two.node.Voters()) == 3 && len(three.node.Voters()) == 3 })

	kafka.kill()
	leading := func() *replica {
		for _, r := range ours {
			if r.node.Leader().LeaderID == r.self.ID {
				return r
			}
		}
		return nil
	}
	value, err := image.Record{Record: &logrecord.NoOpRecord{}}.AppendValue(nil)
	require.NoError(t, err)
	last := int64(0)
	eventually(t, "one of ours leads, and the other has what it appends", func() bool {
		leader := leading()
		if leader == nil {
			return false
		}
		epoch := leader.node.Leader().Epoch
		if last, err = leader.node.Append(time.Now(), epoch, [][]byte{value, value}); err != nil {
			return false // a slow machine: it has lost the others meanwhile
		}
		answers := oddities(t, leader.addr(), cluster, machine.Replica{ID: leader.self.ID, DirectoryID: leader.self.DirectoryID}, epoch)
		if l := leader.node.Leader(); l.LeaderID != leader.self.ID || l.Epoch != epoch || leader.node.HighWatermark() <= last {
			return false
		}
		require.Equal(t, theirs, answers)
		return true
	})

	again, err := launch(javaCommand(t.Context(), "kafka.Kafka", filepath.Join(filepath.Dir(kafka.data), "server.properties")))
	require.NoError(t, err)
	t.Cleanup(again.kill)
	eventually(t, "Apache Kafka follows", func() bool {
		require.True(t, again.alive(), "Apache Kafka runs")
		leader := leading()
		if leader == nil {
			return two.node.Leader().LeaderID == 1 // it has what we appended, or it would not be elected
		}
		req := &message.DescribeQuorumRequest{Topics: []message.DescribeQuorumRequestTopicData{{TopicName: "__cluster_metadata",
			Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}}
		resp, err := ask(leader.addr(), req, testTimeout)
		require.NoError(t, err)
		for _, v := range resp.(*message.DescribeQuorumResponse).Topics[0].Partitions[0].CurrentVoters {
			if v.ReplicaId == 1 {
				return v.LogEndOffset > last
			}
		}
		return false
	})
}
