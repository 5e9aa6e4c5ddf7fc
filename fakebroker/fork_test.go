package fakebroker_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// texts returns the values of a partition.
func texts(t testing.TB, k *fakebroker.Cluster, topic string, partition int32) []string {
	t.Helper()
	records, err := k.Records(topic, partition, 0)
	require.NoError(t, err)
	all := []string{}
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}

func TestAForkHasAllRecordsAndGoesItsOwnWay(t *testing.T) {
	ctx := t.Context()
	stops := map[string]func(k *fakebroker.Cluster) error{
		"running": func(*fakebroker.Cluster) error { return nil },
		"stopped": func(k *fakebroker.Cluster) error { return k.Stop(ctx) },
		"crashed": func(k *fakebroker.Cluster) error { return k.Kill(ctx) },
	}
	large := strings.Repeat("-", 600_000) // one such record fills a segment
	for _, where := range []string{"memory", "disk"} {
		for how, stop := range stops {
			if where == "disk" && how == "crashed" {
				continue // for a directory, that is the same as running
			}
			t.Run(how+" on "+where, func(t *testing.T) {
				dir := ""
				if where == "disk" {
					dir = filepath.Join(t.TempDir(), "data")
				}
				k := fakebroker.Start(t, fakebroker.Dir(dir), fakebroker.Topic("gone", 1),
					fakebroker.TopicWith(fakebroker.TopicSpec{Name: how, Partitions: 2, Configs: map[string]string{"segment.bytes": "1048576"}}))
				require.Zero(t, produce(connect(t, k), how, 1, sequenced(t, 4242, 0, 0, "a"+large)).ErrorCode)
				require.Zero(t, produce(connect(t, k), how, 1, sequenced(t, 4242, 0, 1, "b"+large)).ErrorCode)
				require.Zero(t, call[*message.DeleteTopicsResponse](connect(t, k), 5, &message.DeleteTopicsRequest{TopicNames: []string{"gone"}}).Responses[0].ErrorCode)
				require.NoError(t, stop(k))
				one := k.Fork(t)
				two := one.Fork(t)
				for i, fork := range []*fakebroker.Cluster{one, two} {
					c, mine := connect(t, fork), fmt.Sprint("c", i)
					require.EqualValues(t, 1, produce(c, how, 1, sequenced(t, 4242, 0, 1, "b"+large)).BaseOffset, "a producer is known")
					require.EqualValues(t, 2, produce(c, how, 1, sequenced(t, 4242, 0, 2, mine)).BaseOffset)
					require.NoError(t, fork.CreateTopic(ctx, fakebroker.TopicSpec{Name: mine, Partitions: 1}))
					_, err := fork.Offsets("gone", 0)
					require.ErrorContains(t, err, "gone-0 does not exist")
					require.NoError(t, fork.Restart(ctx))
					require.Equal(t, []string{"a" + large, "b" + large, mine}, texts(t, fork, how, 1))
				}
				require.NoError(t, one.Close())
				require.NoError(t, k.Restart(ctx))
				require.Equal(t, []string{"a" + large, "b" + large}, texts(t, k, how, 1))
				require.Equal(t, []string{"a" + large, "b" + large, "c1"}, texts(t, two, how, 1))
				require.NoError(t, k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "c0", Partitions: 1}))
				require.NoError(t, k.Close())
			})
		}
	}
}

// Data can be copied from memory to a directory, and from a directory to memory.
func TestASnapshotGoesFromAnywhereToAnywhere(t *testing.T) {
	var s *fakebroker.Snapshot
	parent := t.TempDir()
	where := []string{"", filepath.Join(parent, "one"), filepath.Join(parent, "two"), ""}
	for i, dir := range where {
		opts := []fakebroker.Option{fakebroker.Dir(dir), fakebroker.Topic("orders", 1)}
		if s != nil {
			opts = append(opts, fakebroker.From(s))
		}
		k := fakebroker.Start(t, opts...)
		require.EqualValues(t, i, produce(connect(t, k), "orders", 0, batch(t, "a")).BaseOffset)
		var err error
		s, err = k.Snapshot(t.Context())
		require.NoError(t, err)
	}
	_, err := fakebroker.New(fakebroker.From(s), fakebroker.Dir(where[1]))
	require.ErrorContains(t, err, where[1]+" is not empty")
	files, err := os.ReadDir(parent)
	require.NoError(t, err)
	require.Len(t, files, 2, "nothing else is left")
}

// A consumer group has a member, and a transaction is open, when the cluster is copied. Neither client knows the copy.
func TestAForkDoesNotWaitForTheClientsOfTheFirstCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		k := fakebroker.Start(t, fakebroker.Topic("orders", 2))
		c := connect(t, k)
		findCoordinator(c, "modern")
		require.Zero(t, call[*message.ConsumerGroupHeartbeatResponse](c, 1, consumerJoin("modern", "A", "orders")).ErrorCode)
		require.Equal(t, errcode.None, commitOffset(c, "modern", "A", 2, "orders", 42))
		member, generation := joinClassic(c, "classic")
		p := begin(c, "shop", time.Minute)
		require.Equal(t, errcode.None, p.add("orders", 0))
		require.Equal(t, errcode.None, p.write("orders", 0, "half"))

		fork, began := k.Fork(t), time.Now()
		f := connect(t, fork)
		g, err := fork.AwaitGroup(ctx, "modern", fakebroker.GroupIs("Empty"), fakebroker.GroupCommitted("orders", 0, 42))
		require.NoError(t, err)
		require.EqualValues(t, 42, g.Offsets[0].Offset)
		joined := call[*message.ConsumerGroupHeartbeatResponse](f, 1, consumerJoin("modern", "B", "orders"))
		require.Len(t, joined.Assignment.TopicPartitions[0].Partitions, 2)
		joinClassic(f, "classic")
		young := &transactional{rawClient: f, id: "shop"}
		require.Equal(t, errcode.ConcurrentTransactions, young.init(time.Minute))
		_, err = fork.AwaitTransaction(ctx, "shop", fakebroker.TransactionIs(fakebroker.TransactionCompleteAbort))
		require.NoError(t, err)
		require.Equal(t, errcode.None, young.init(time.Minute))
		require.Zero(t, time.Since(began))
		require.NoError(t, fork.Restart(ctx))
		_, err = fork.AwaitGroup(ctx, "modern", fakebroker.GroupHas(1)) // its own members survive
		require.NoError(t, err)

		heartbeat := &message.HeartbeatRequest{GroupId: "classic", MemberId: member, GenerationId: generation}
		require.Zero(t, call[*message.HeartbeatResponse](c, 3, heartbeat).ErrorCode)
		require.Zero(t, call[*message.ConsumerGroupHeartbeatResponse](c, 1, consumerHeartbeat("modern", "A", 2)).ErrorCode)
		require.Equal(t, errcode.None, p.end(5, true))
		_, err = k.AwaitTransaction(ctx, "shop", fakebroker.TransactionIs(fakebroker.TransactionCompleteCommit))
		require.NoError(t, err)
		require.Equal(t, []string{"half"}, committed(c, "orders", 0))
		require.Empty(t, committed(connect(t, fork), "orders", 0))
	})
}

// A cluster is filled in real time, and its forks live in virtual time, which is years behind.
func TestAForkHasTheClockOfItsTest(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	p := begin(connect(t, k), "shop", time.Minute)
	require.Equal(t, errcode.None, p.add("orders", 0))
	require.Equal(t, errcode.None, p.write("orders", 0, "half"))
	for range 2 {
		synctest.Test(t, func(t *testing.T) {
			fork, began := k.Fork(t), time.Now()
			_, err := fork.AwaitTransaction(t.Context(), "shop", fakebroker.TransactionIs(fakebroker.TransactionCompleteAbort))
			require.NoError(t, err)
			require.WithinRange(t, time.Now(), began.Add(time.Minute), began.Add(71*time.Second))
			require.EqualValues(t, 2, produce(connect(t, fork), "orders", 0, batch(t, "virtual")).BaseOffset)
			require.NoError(t, fork.Restart(t.Context()))
			require.Equal(t, []string{"half", "virtual"}, texts(t, fork, "orders", 0))
		})
	}
	require.Equal(t, errcode.None, p.end(5, true))
}

// Forks are made while records are written: each has what was acknowledged before, and at most what was sent.
func TestAForkLosesNothingThatWasAcknowledged(t *testing.T) {
	const forks, records = 10, 20 // so many records for each fork
	k := fakebroker.Start(t, fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1, Configs: map[string]string{"segment.bytes": "1048576"}}))
	var sent, acked atomic.Int64
	more, done := make(chan struct{}, forks), make(chan struct{})
	c := connect(t, k)
	go func() { // ends with more
		defer close(done)
		for range more {
			for range records {
				n := sent.Add(1)
				if produce(c, "orders", 0, batch(t, fmt.Sprintf("%010d%20000d", n, 0))).ErrorCode == 0 {
					acked.Add(1)
				}
			}
		}
	}()
	for i := range int64(forks) {
		more <- struct{}{}
		require.NoError(t, k.AwaitRecords(t.Context(), "orders", 0, i*records+1))
		before := acked.Load()
		fork := k.Fork(t)
		after := sent.Load()
		all := texts(t, fork, "orders", 0)
		require.GreaterOrEqual(t, int64(len(all)), before)
		require.LessOrEqual(t, int64(len(all)), after)
		for i, text := range all {
			require.Equal(t, fmt.Sprintf("%010d", i+1), text[:10])
		}
		require.NoError(t, fork.Close())
	}
	close(more)
	<-done
	require.EqualValues(t, forks*records, acked.Load())
}

func TestAForkHasItsOwnSettings(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.NodeID(7), fakebroker.Listen("127.0.0.1:0"),
		fakebroker.Config("message.max.bytes", "500"), fakebroker.Feature("transaction.version", 1))
	k.Inject(fault.Produce().Error(errcode.NotLeaderOrFollower))
	same := k.Fork(t)
	require.NotEqual(t, k.Addrs(), same.Addrs())
	conn, err := net.Dial("tcp", same.Addrs()[0])
	require.NoError(t, err)
	require.NoError(t, conn.Close())
	large := batch(t, fmt.Sprintf("%1000d", 0))
	require.Equal(t, errcode.MessageTooLarge, errcode.Code(produce(connect(t, same), "orders", 0, large).ErrorCode))

	outside := k.Fork(t, fakebroker.AddListener(fakebroker.Listener{Addr: "127.0.0.1:0", Advertised: "localhost:0"})).Fork(t)
	_, port, err := net.SplitHostPort(outside.Addrs()[0])
	require.NoError(t, err)
	require.Equal(t, "localhost:"+port, outside.Addrs()[0])
	require.NotEqual(t, "0", port)

	other := k.Fork(t, fakebroker.AddListener(fakebroker.Listener{}), fakebroker.Config("message.max.bytes", "5000"), fakebroker.Topic("orders", 9), fakebroker.Topic("new", 1))
	require.Equal(t, []string{"ottla-7:9092"}, other.Addrs())
	require.Zero(t, produce(connect(t, other), "orders", 0, large).ErrorCode)
	require.Equal(t, errcode.UnknownTopicOrPartition, errcode.Code(produce(connect(t, other), "orders", 2, large).ErrorCode), "the topic stays as it is")
	require.NoError(t, other.AwaitTopic(t.Context(), "new"))

	s, err := k.Snapshot(t.Context())
	require.NoError(t, err)
	for text, opt := range map[string]fakebroker.Option{
		"node.id is 1, but the copied data belongs to node 7":                         fakebroker.NodeID(1),
		"the cluster id is MkU3OEVBNTcwNTJENDM2Qg, but the copied data belongs to":    fakebroker.ClusterID("MkU3OEVBNTcwNTJENDM2Qg"),
		"the copied data has its feature levels: use Feature where the first cluster": fakebroker.Feature("transaction.version", 2),
		"From has no Snapshot": fakebroker.From(nil),
	} {
		_, err := fakebroker.New(fakebroker.From(s), opt)
		require.ErrorContains(t, err, text)
	}
	require.NoError(t, k.Close())
	_, err = k.Snapshot(t.Context())
	require.ErrorContains(t, err, "use Snapshot or Fork before Close")
	require.NoError(t, fakebroker.Start(t, fakebroker.From(s)).AwaitTopic(context.Background(), "orders"), "it outlives its cluster")
}

// A broker writes its log start offsets only once a minute.
func TestDeletedRecordsDoNotComeBackInAFork(t *testing.T) {
	for name, opts := range map[string][]fakebroker.Option{"memory": nil, "disk": {fakebroker.Dir(t.TempDir())}} {
		t.Run(name, func(t *testing.T) {
			k := fakebroker.Start(t, append(opts, fakebroker.Topic("orders", 1))...)
			for _, value := range []string{"one", "two", "three"} {
				require.NoError(t, toLeader(t, k, "orders", 0, value))
			}
			req := &message.DeleteRecordsRequest{TimeoutMs: 60_000, Topics: []message.DeleteRecordsTopic{{
				Name: "orders", Partitions: []message.DeleteRecordsPartition{{Offset: 2}}}}}
			resp := call[*message.DeleteRecordsResponse](connectTo(t, k, k.Addrs()[0]), 2, req)
			require.EqualValues(t, 2, resp.Topics[0].Partitions[0].LowWatermark)
			left, err := k.Fork(t).Records("orders", 0, 0)
			require.NoError(t, err)
			require.Len(t, left, 1)
		})
	}
}
