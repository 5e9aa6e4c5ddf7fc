package interop

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	partitions "github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// guest is a broker of a cluster of Apache Kafka that only registers and copies one partition.
type guest struct {
	t          *testing.T
	id         int32
	epoch      int64
	controller string
}

func startGuest(t *testing.T, id int32, cluster, controller string) *guest {
	req := message.NewBrokerRegistrationRequest()
	req.BrokerId, req.ClusterId, req.IncarnationId, req.LogDirs = id, cluster, wire.UUID{1, 15: 2}, []wire.UUID{{1, 15: 3}}
	req.Listeners = []message.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "127.0.0.1", Port: uint16(reserve(t, 1))}} // where nobody listens
	for _, f := range image.SupportedFeatures() {
		req.Features = append(req.Features, message.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	answer := asked[*message.BrokerRegistrationResponse](t, controller, req)
	require.Equal(t, errcode.None, errcode.Code(answer.ErrorCode))
	g := &guest{t: t, id: id, epoch: answer.BrokerEpoch, controller: controller}
	t.Cleanup(func() { g.fence(true) }) // else Apache Kafka would wait for it for minutes before it stops
	return g
}

// fence has the controller fence the guest, or not any more. Its session lasts longer than the test.
func (g *guest) fence(fenced bool) {
	req := message.NewBrokerHeartbeatRequest()
	req.BrokerId, req.BrokerEpoch, req.CurrentMetadataOffset, req.WantFence = g.id, g.epoch, g.epoch+1, fenced
	eventually(g.t, "the controller does what the heartbeat says", func() bool {
		return asked[*message.BrokerHeartbeatResponse](g.t, g.controller, req).IsFenced == fenced
	})
}

func asked[R message.Response](t *testing.T, addr string, req message.Request) R {
	t.Helper()
	resp, err := ask(addr, req, testTimeout)
	require.NoError(t, err)
	return resp.(R)
}

// TestAFollowerOfApacheKafka: our broker leads a partition that nobody copies, Apache Kafka takes over, and ours follows it. It truncates
// what only it had, joins the in-sync replicas, and has the same bytes.
func TestAFollowerOfApacheKafka(t *testing.T) {
	long(t)
	t.Parallel()
	kafka := startSmallKafka(t, nil, []string{"broker.session.timeout.ms=3600000", "replica.lag.time.max.ms=3600000"})
	host, port, err := net.SplitHostPort(kafka.addr)
	require.NoError(t, err)
	n, err := strconv.Atoi(port)
	require.NoError(t, err)
	g := startGuest(t, 9, clusterOf(kafka.data), net.JoinHostPort(host, strconv.Itoa(n+1)))
	g.fence(false)

	create := message.NewCreateTopicsRequest()
	create.TimeoutMs = int32(testTimeout.Milliseconds())
	create.Topics = []message.CreatableTopic{{Name: "copied", NumPartitions: -1, ReplicationFactor: -1, Assignments: []message.CreatableReplicaAssignment{{BrokerIds: []int32{9, 1}}}}}
	created := asked[*message.CreateTopicsResponse](t, kafka.addr, create).Topics[0]
	require.Equal(t, errcode.None, errcode.Code(created.ErrorCode))
	state := func() message.MetadataResponsePartition {
		req := message.NewMetadataRequest()
		req.Topics = []message.MetadataRequestTopic{{TopicId: created.TopicId}}
		topics := asked[*message.MetadataResponse](t, kafka.addr, req).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return message.MetadataResponsePartition{LeaderId: -1}
		}
		return topics[0].Partitions[0]
	}
	eventually(t, "our broker leads", func() bool { return state().LeaderId == 9 })

	log, err := storage.OpenLog(storage.LogOptions{FS: vfs.NewMem(), Dir: "data/copied-0", Partition: storage.TopicPartition{Topic: "copied"}, TopicID: created.TopicId,
		Config: storage.DefaultLogConfig()}, time.Now())
	require.NoError(t, err)
	o := &partitions.Options{Machine: machine.DefaultOptions(), Changed: func(*partitions.Partition) {}, Alter: func(*partitions.Partition, *machine.Alteration) {}}
	o.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	o.Machine.ID, o.Machine.FetchBackoff = 9, 100*time.Millisecond
	o.Machine.BrokerEpoch = func() int64 { return g.epoch }
	o.Machine.Broker = func(int32) machine.Broker { return machine.Broker{} }
	p := partitions.NewPartition(o, machine.Key{Topic: created.TopicId}, "copied", log, 1)
	f := partitions.NewFetcher(o, 1, func(_ int32, req message.Request, timeout time.Duration, done func(message.Response, error)) {
		go func() { done(ask(kafka.addr, req, timeout)) }() // ends by the timeout
	})
	defer f.Close()
	follow := func() {
		s := state()
		require.NoError(t, p.Become(time.Now(), machine.Registration{Leader: s.LeaderId, LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.LeaderEpoch, Replicas: s.ReplicaNodes, ISR: s.IsrNodes}))
	}
	follow()
	for range 3 {
		_, err := p.Append(time.Now(), false, func(epoch int32) (storage.AppendInfo, error) {
			return log.AppendAsLeader(someBatch(5), epoch, storage.FromClient, time.Now())
		})
		require.NoError(t, err)
	}
	require.EqualValues(t, 15, log.LogEndOffset())

	g.fence(true)
	eventually(t, "Apache Kafka leads", func() bool { return state().LeaderId == 1 })
	produce := func() int64 {
		req := message.NewProduceRequest()
		req.Acks, req.TimeoutMs = -1, int32(testTimeout.Milliseconds())
		req.TopicData = []message.TopicProduceData{{TopicId: created.TopicId, PartitionData: []message.PartitionProduceData{{Records: someBatch(3)}}}}
		answer := asked[*message.ProduceResponse](t, kafka.addr, req).Responses[0].PartitionResponses[0]
		require.Equal(t, errcode.None, errcode.Code(answer.ErrorCode))
		return answer.BaseOffset
	}
	for range 4 {
		produce()
	}
	g.fence(false)
	follow()
	f.Follow(time.Now(), p)
	eventually(t, "our broker is in sync", func() bool { return slices.Contains(state().IsrNodes, 9) })
	for range 4 {
		first := produce()
		require.Equal(t, first+3, log.LogEndOffset(), "what is acknowledged is here, too")
	}
	theirs, err := os.ReadFile(filepath.Join(kafka.data, "copied-0", "00000000000000000000.log"))
	require.NoError(t, err)
	data, err := log.Read(0, 1<<20, storage.BoundLogEnd, true)
	require.NoError(t, err)
	ours, err := data.AppendBatches(nil)
	require.NoError(t, err)
	require.Equal(t, theirs, ours)

	// Apache Kafka answers when our log begins there, too.
	trim := message.NewDeleteRecordsRequest()
	trim.TimeoutMs = int32(testTimeout.Milliseconds())
	trim.Topics = []message.DeleteRecordsTopic{{Name: "copied", Partitions: []message.DeleteRecordsPartition{{Offset: 7}}}}
	deleted := asked[*message.DeleteRecordsResponse](t, kafka.addr, trim).Topics[0].Partitions[0]
	require.Equal(t, errcode.None, errcode.Code(deleted.ErrorCode))
	require.EqualValues(t, 7, deleted.LowWatermark)
	require.EqualValues(t, 7, log.LogStartOffset())
}

func someBatch(records int) []byte {
	b := record.NewBuilder(nil)
	for i := range records {
		b.Append(time.Now().UnixMilli(), []byte{byte(i)}, []byte("copied"), nil)
	}
	return b.Seal(record.NoProducer())
}
