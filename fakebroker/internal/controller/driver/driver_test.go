package driver

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// uuids returns a source of distinct ids that is the same in every run.
func uuids() func() wire.UUID {
	n := uint64(0)
	return func() (u wire.UUID) {
		n++
		binary.BigEndian.PutUint64(u[:], 0xa0a0_0000_0000_4000)
		binary.BigEndian.PutUint64(u[8:], 0x8000_0000_0000_0000+n)
		return u
	}
}

var ids = uuids()

func options(t testing.TB, fsys vfs.FS, properties map[string]string) Options {
	layers, err := config.NewLayers(properties)
	require.NoError(t, err)
	return Options{FS: fsys, Dir: "/data", NodeID: 1, ClusterID: "AAECAwQFBgcICQoLDA0ODw", DirectoryID: wire.UUID{1, 2, 3},
		Config: layers, NewUUID: ids}
}

// node is a driver with the images that it published.
type node struct {
	*Driver
	t      testing.TB
	newest atomic.Pointer[image.Image] // published last
	epoch  int64
}

func (n *node) img() *image.Image { return n.newest.Load() }

func start(t testing.TB, o Options, previousEpoch int64) *node {
	d, err := Open(o)
	require.NoError(t, err)
	n := &node{Driver: d, t: t}
	n.register(previousEpoch)
	require.NoError(t, d.Follow(func(img *image.Image, _ *image.Delta) { n.newest.Store(img) }))
	return n
}

// register registers a broker and unfences it.
func (n *node) register(previousEpoch int64) {
	req := message.NewBrokerRegistrationRequest()
	req.BrokerId, req.ClusterId, req.IncarnationId, req.PreviousBrokerEpoch = 1, n.o.ClusterID, n.o.NewUUID(), previousEpoch
	req.LogDirs = []wire.UUID{n.o.DirectoryID}
	req.Listeners = []message.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "127.0.0.1", Port: 9092}}
	for _, f := range image.SupportedFeatures() {
		req.Features = append(req.Features, message.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	n.epoch = n.do(req).(*message.BrokerRegistrationResponse).BrokerEpoch
	require.False(n.t, n.heartbeat(false).IsFenced)
}

func (n *node) heartbeat(leave bool) *message.BrokerHeartbeatResponse {
	heartbeat := message.NewBrokerHeartbeatRequest()
	heartbeat.BrokerId, heartbeat.BrokerEpoch, heartbeat.WantShutDown = 1, n.epoch, leave
	heartbeat.CurrentMetadataOffset, _ = n.Image().Offset()
	return n.do(heartbeat).(*message.BrokerHeartbeatResponse)
}

// leave ends the driver after its broker has left the cluster.
func (n *node) leave() {
	for !n.heartbeat(true).ShouldShutDown {
	}
	require.NoError(n.t, n.Close())
}

// do submits and waits; the published image may be looked at afterwards.
func (n *node) do(req message.Request) message.Response {
	resp, err := n.submit(req)
	require.NoError(n.t, err)
	return resp
}

func (n *node) submit(req message.Request) (resp message.Response, err error) {
	responded := make(chan struct{})
	n.Submit(req, func(r message.Response, e error) { resp, err = r, e; close(responded) })
	<-responded
	return resp, err
}

func (n *node) create(name string, partitions int32, configs ...message.CreatableTopicConfig) message.CreatableTopicResult {
	resp := n.do(&message.CreateTopicsRequest{Topics: []message.CreatableTopic{
		{Name: name, NumPartitions: partitions, ReplicationFactor: 1, Configs: configs}}})
	return resp.(*message.CreateTopicsResponse).Topics[0]
}

func TestANewClusterHasApacheKafkasFeaturesAndOneActiveBroker(t *testing.T) {
	n := start(t, options(t, vfs.NewMem(), nil), -1)
	levels, _ := n.img().Features()
	require.Equal(t, map[string]int16{"metadata.version": 33, "eligible.leader.replicas.version": 1, "group.version": 1,
		"share.version": 2, "streams.version": 1, "transaction.version": 2}, levels)
	require.Equal(t, map[string]string{"min.insync.replicas": "1"}, n.img().Configs(config.Resource{Type: config.BrokerResource}))
	b := n.img().Broker(1)
	require.True(t, b.Active())
	require.Equal(t, n.epoch, b.Epoch)
	require.NoError(t, n.Close())
}

// TestARestartReplaysToTheSameImage is invariant R9: the image that was published last equals the one that a restart
// builds from checkpoint and log.
func TestARestartReplaysToTheSameImage(t *testing.T) {
	for _, c := range []struct {
		name       string
		properties map[string]string
	}{
		{"from the log", nil},
		{"from checkpoints", map[string]string{"metadata.log.max.record.bytes.between.snapshots": "600"}},
		{"in small segments", map[string]string{"metadata.log.segment.bytes": "8388608", "internal.metadata.log.segment.bytes": "3000"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			fsys := vfs.NewMem()
			n := start(t, options(t, fsys, c.properties), -1)
			value := "compact"
			for i := range 10 {
				require.Zero(t, n.create(fmt.Sprint("topic-", i), 3, message.CreatableTopicConfig{Name: "cleanup.policy", Value: &value}).ErrorCode)
			}
			id := n.img().Topic("topic-4").ID
			n.do(&message.DeleteTopicsRequest{TopicNames: []string{"topic-3"}, Topics: []message.DeleteTopicState{{TopicId: id}}})
			n.do(&message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "topic-5", Count: 7}}})
			n.do(&message.AllocateProducerIdsRequest{BrokerId: 1, BrokerEpoch: n.epoch})
			last := n.img()
			n.leave()

			d, err := Open(options(t, fsys, c.properties))
			require.NoError(t, err)
			got := d.Image()
			require.Equal(t, 8, got.TopicCount())
			require.Len(t, got.Topic("topic-5").Partitions, 7)
			require.EqualValues(t, 1000, got.NextProducerID())
			require.NotNil(t, got.Broker(1))
			require.True(t, got.Broker(1).Fenced, "closing is a controlled shutdown")
			require.Equal(t, image.NoLeader, got.Topic("topic-5").Partition(0).Leader)
			require.Equal(t, []int32{1}, got.Topic("topic-5").Partition(0).ELR)
			require.Equal(t, d.quorum.Leader().Epoch, int32(2), "each start leads a new epoch")
			require.NoError(t, d.Close())

			n = start(t, options(t, fsys, c.properties), n.epoch)
			want := last.Topic("topic-5").Partition(0)
			p := n.img().Topic("topic-5").Partition(0)
			require.Equal(t, int32(1), p.Leader)
			require.Equal(t, []int32{1}, p.ISR)
			require.Empty(t, p.ELR)
			require.Zero(t, p.LeaderRecoveryState, "after a clean stop the leader has everything")
			require.Equal(t, want.LeaderEpoch+2, p.LeaderEpoch, "to nobody and back")
			live := content(t, n.img())
			n.crash()
			d, err = Open(options(t, fsys, c.properties))
			require.NoError(t, err)
			require.Equal(t, live, content(t, d.Image()))
			require.NoError(t, d.Close())
		})
	}
}

// content is everything in an image but who its controller is: Open registers a new incarnation.
func content(t *testing.T, img *image.Image) (values []string) {
	for rec := range img.Records() {
		if _, ok := rec.Record.(*logrecord.RegisterControllerRecord); ok {
			continue
		}
		value, err := rec.AppendValue(nil)
		require.NoError(t, err)
		values = append(values, string(value))
	}
	return values
}

// crash ends the driver while its broker is active.
func (n *node) crash() { require.NoError(n.t, n.Close()) }

func TestAfterAnUncleanStopTheLastLeaderIsElectedUncleanly(t *testing.T) {
	fsys := vfs.NewMem()
	n := start(t, options(t, fsys, nil), -1)
	n.create("orders", 1)
	n.crash()
	n = start(t, options(t, fsys, nil), -1)
	p := n.img().Topic("orders").Partition(0)
	require.Equal(t, int32(1), p.Leader)
	require.Equal(t, []int32{1}, p.ISR)
	require.Equal(t, int8(1), p.LeaderRecoveryState)
	require.NoError(t, n.Close())
}

func TestCheckpointsComeByTimeToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := vfs.NewMem()
		n := start(t, options(t, fsys, map[string]string{"metadata.log.max.snapshot.interval.ms": "60000"}), -1)
		n.create("orders", 1)
		time.Sleep(61 * time.Second)
		synctest.Wait()
		infos, err := fsys.List("/data/__cluster_metadata-0")
		require.NoError(t, err)
		var checkpoints []string
		for _, i := range infos {
			if strings.HasSuffix(i.Name, ".checkpoint") {
				checkpoints = append(checkpoints, i.Name)
			}
		}
		offset, epoch := n.img().Offset()
		require.Equal(t, []string{"00000000000000000000-0000000000.checkpoint", fmt.Sprintf("%020d-%010d.checkpoint", offset+1, epoch)}, checkpoints)
		require.NoError(t, n.Close())
	})
}

func TestNoOpRecordsComeWhenAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, options(t, vfs.NewMem(), map[string]string{"metadata.max.idle.interval.ms": "500"}), -1)
		before, _ := n.img().Offset()
		time.Sleep(1600 * time.Millisecond)
		synctest.Wait()
		after, _ := n.img().Offset()
		require.EqualValues(t, 3, after-before)
		require.NoError(t, n.Close())
	})
}

// The newest checkpoint is damaged: an older one and the log say the same. Apache Kafka refuses such a start.
func TestADamagedCheckpointDoesNotStopAStart(t *testing.T) {
	fsys := vfs.NewMem()
	properties := map[string]string{"metadata.log.max.record.bytes.between.snapshots": "600"}
	n := start(t, options(t, fsys, properties), -1)
	for i := range 10 {
		require.Zero(t, n.create(fmt.Sprint("topic-", i), 3).ErrorCode)
	}
	n.crash()
	names := func(suffix string) (all []string) {
		infos, err := fsys.List("/data/__cluster_metadata-0")
		require.NoError(t, err)
		for _, i := range infos {
			if strings.HasSuffix(i.Name, suffix) {
				all = append(all, "/data/__cluster_metadata-0/"+i.Name)
			}
		}
		return all
	}
	d, err := Open(options(t, fsys, properties))
	require.NoError(t, err)
	want := content(t, d.Image())
	require.NoError(t, d.Close())
	checkpoints := names(".checkpoint")
	require.Greater(t, len(checkpoints), 2)
	for i, name := range checkpoints[len(checkpoints)-2:] {
		b, err := vfs.ReadFile(fsys, name)
		require.NoError(t, err)
		if b = slices.Clone(b); i == 0 {
			b = b[:len(b)/2]
		} else {
			b[len(b)/2] ^= 1
		}
		require.NoError(t, vfs.WriteFile(fsys, name, b))
	}
	d, err = Open(options(t, fsys, properties))
	require.NoError(t, err)
	require.Equal(t, want, content(t, d.Image()))
	require.Len(t, names(".damaged"), 2)
	require.NoError(t, d.Close())
	for _, name := range names(".checkpoint") {
		require.NoError(t, vfs.WriteFile(fsys, name, []byte("x")))
	}
	_, err = Open(options(t, fsys, properties))
	require.ErrorContains(t, err, "checkpoint")
}

func TestTheInboxHasABound(t *testing.T) {
	n := start(t, options(t, vfs.NewMem(), nil), -1)
	busy, release := make(chan struct{}), make(chan struct{})
	require.NoError(t, n.Do(func() {
		close(busy)
		<-release
	}))
	<-busy
	made := 0
	for range maxQueued {
		assert.NoError(t, n.Do(func() { made++ }))
	}
	assert.ErrorIs(t, n.Do(func() {}), ErrBusy)
	close(release)
	require.NoError(t, n.Close())
	require.Equal(t, maxQueued, made)
	require.ErrorIs(t, n.Do(func() {}), ErrClosed)
}

func TestRequestsAreAnsweredAfterClose(t *testing.T) {
	n := start(t, options(t, vfs.NewMem(), nil), -1)
	require.NoError(t, n.Close())
	_, err := n.submit(&message.CreateTopicsRequest{})
	require.ErrorIs(t, err, ErrClosed)
	require.NoError(t, n.Close())
}

// What a broker leads after a start it hears of once, also when its last run has left it as the leader.
func TestAStartPublishesEachLeaderOnce(t *testing.T) {
	fsys := vfs.NewMem()
	n := start(t, options(t, fsys, nil), -1)
	n.create("orders", 1)
	n.crash()
	d, err := Open(options(t, fsys, nil))
	require.NoError(t, err)
	n = &node{Driver: d, t: t}
	n.register(-1)
	var leaders []int32
	require.NoError(t, d.Follow(func(_ *image.Image, delta *image.Delta) {
		for _, c := range delta.Topics() {
			leaders = append(leaders, c.New.Partition(0).Leader)
		}
	}))
	require.NoError(t, d.Close())
	require.Equal(t, []int32{1}, leaders)
}

func ExampleOpen() {
	layers, err := config.NewLayers(nil)
	if err != nil {
		panic(err)
	}
	d, err := Open(Options{FS: vfs.NewMem(), Dir: "/data", NodeID: 1, Config: layers, NewUUID: ids})
	if err != nil {
		panic(err)
	}
	if err := d.Follow(func(img *image.Image, delta *image.Delta) {
		for _, r := range delta.Configs() {
			fmt.Println(r.Name, img.Configs(r))
		}
	}); err != nil {
		panic(err)
	}
	changed := make(chan bool)
	d.Submit(&message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: 4,
		Configs: []message.IncrementalAlterConfigsRequestAlterableConfig{{Name: "log.retention.ms", Value: new("1000")}}}}},
		func(message.Response, error) { close(changed) })
	<-changed
	if err := d.Close(); err != nil {
		panic(err)
	}
	// Output:
	//  map[min.insync.replicas:1]
	//  map[log.retention.ms:1000 min.insync.replicas:1]
}

func BenchmarkCreateThousandPartitions(b *testing.B) {
	n := start(b, options(b, vfs.NewMem(), nil), -1)
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		i++
		if n.create(fmt.Sprint("topic-", i), 1000).ErrorCode != 0 {
			b.Fatal("not created")
		}
	}
	require.NoError(b, n.Close())
}

func BenchmarkOpenAndRegister(b *testing.B) {
	for b.Loop() {
		n := start(b, options(b, vfs.NewMem(), nil), -1)
		require.NoError(b, n.Close())
	}
}

// The log is read in pieces, which end inside a batch.
func TestALongMetadataLogIsReplayed(t *testing.T) {
	fsys := vfs.NewMem()
	n := start(t, options(t, fsys, nil), -1)
	long := strings.Repeat("0:1,", 8_000) + "0:1"
	for i := range 40 {
		require.Zero(t, n.create(fmt.Sprint("topic-", i), 1, message.CreatableTopicConfig{Name: "leader.replication.throttled.replicas", Value: &long}).ErrorCode)
	}
	require.NoError(t, n.Close())
	d, err := Open(options(t, fsys, nil))
	require.NoError(t, err)
	require.Equal(t, 40, d.Image().TopicCount())
	require.NoError(t, d.Close())
}

// metadata.max.retention.bytes is for the log and its checkpoints together. What checkpoints cover goes from the disk, and the
// cluster starts from the rest.
func TestTheMetadataLogShrinks(t *testing.T) {
	fsys := vfs.NewMem()
	properties := map[string]string{"internal.metadata.log.segment.bytes": "3000", "metadata.log.max.record.bytes.between.snapshots": "2000",
		"metadata.max.retention.bytes": "60000"}
	n := start(t, options(t, fsys, properties), -1)
	used := func() (size int64) {
		infos, err := fsys.List("/data/__cluster_metadata-0")
		require.NoError(t, err)
		for _, i := range infos {
			size += i.Size
		}
		return size
	}
	for i := range 400 { // a topic that comes and goes: the image stays small
		require.Zero(t, n.create("topic", 5).ErrorCode)
		n.do(&message.DeleteTopicsRequest{Topics: []message.DeleteTopicState{{Name: new("topic")}}})
		require.Less(t, used(), int64(80_000), "round %d", i)
	}
	require.Zero(t, n.create("orders", 1).ErrorCode)
	end := n.quorum.EndOffset()
	n.crash()
	d, err := Open(options(t, fsys, properties))
	require.NoError(t, err)
	require.Equal(t, 1, d.Image().TopicCount())
	require.Greater(t, d.quorum.EndOffset(), end)
	require.NoError(t, d.Close())
}
