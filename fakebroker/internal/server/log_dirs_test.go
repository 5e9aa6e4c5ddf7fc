package server

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A log moves to another log dir; the metadata follows, and a restart finds it there.
func TestAReplicaMovesToAnotherLogDir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		open := func() *admin {
			l := network.NewMemoryListener("broker:9092")
			opts := optionsOf(t, fs, l, oneReplica("1"))
			opts.Dirs = []string{"/a", "/b"}
			b, err := Open(t.Context(), alone(opts))
			require.NoError(t, err)
			conn, err := l.Dial(t.Context())
			require.NoError(t, err)
			return &admin{t: t, broker: b, conn: conn}
		}
		a := open()
		a.create("orders", 2)
		require.Zero(t, a.produce("orders", "x").ErrorCode)
		move := func(dir string, partitions ...int32) (codes []errcode.Code) {
			resp := send[*message.AlterReplicaLogDirsResponse](a, 2, &message.AlterReplicaLogDirsRequest{Dirs: []message.AlterReplicaLogDir{
				{Path: dir, Topics: []message.AlterReplicaLogDirTopic{{Name: "orders", Partitions: partitions}}}}})
			for _, p := range resp.Results[0].Partitions {
				codes = append(codes, errcode.Code(p.ErrorCode))
			}
			return codes
		}
		require.Equal(t, []errcode.Code{errcode.LogDirNotFound}, move("/c", 0))
		require.Equal(t, []errcode.Code{errcode.None, errcode.None, errcode.UnknownTopicOrPartition}, move("/b", 0, 1, 2))
		synctest.Wait()
		for range 2 {
			dirs := send[*message.DescribeLogDirsResponse](a, 4, &message.DescribeLogDirsRequest{}).Results
			require.Len(t, dirs, 2)
			require.Empty(t, dirs[0].Topics)
			require.Len(t, dirs[1].Topics[0].Partitions, 2)
			require.Positive(t, dirs[1].Topics[0].Partitions[0].PartitionSize)
			for _, p := range a.broker.Image().Topic("orders").Partitions {
				require.Equal(t, a.broker.storage.Dirs()[1].ID, p.Directory(1))
			}
			require.Zero(t, a.produce("orders", "y").ErrorCode)
			require.NoError(t, a.conn.Close())
			require.NoError(t, a.broker.Close())
			a = open()
		}
		named := send[*message.DescribeLogDirsResponse](a, 4, &message.DescribeLogDirsRequest{Topics: []message.DescribableLogDirTopic{{Topic: "orders", Partitions: []int32{1, 7}}}})
		require.Len(t, named.Results[1].Topics[0].Partitions, 1)
		require.NoError(t, a.conn.Close())
		require.NoError(t, a.broker.Close())
	})
}

// cordoned.log.dirs keeps new logs out of a log dir, and out of all.
func TestCordonedLogDirsTakeNoNewReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := network.NewMemoryListener("broker:9092")
		opts := optionsOf(t, vfs.NewMem(), l, oneReplica("1"))
		opts.Dirs = []string{"/a", "/b"}
		b, err := Open(t.Context(), alone(opts))
		require.NoError(t, err)
		conn, err := l.Dial(t.Context())
		require.NoError(t, err)
		a := &admin{t: t, broker: b, conn: conn}
		cordon := func(list string) errcode.Code {
			resp := send[*message.IncrementalAlterConfigsResponse](a, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsRequestAlterConfigsResource{
				{ResourceType: 4, ResourceName: "1", Configs: []message.IncrementalAlterConfigsRequestAlterableConfig{{Name: "cordoned.log.dirs", Value: &list}}}}})
			synctest.Wait()
			return errcode.Code(resp.Responses[0].ErrorCode)
		}
		require.Equal(t, errcode.InvalidRequest, cordon("/c"))
		require.Zero(t, cordon("/a"))
		a.create("orders", 3)
		dirs := send[*message.DescribeLogDirsResponse](a, 5, &message.DescribeLogDirsRequest{}).Results
		require.True(t, dirs[0].IsCordoned)
		require.Empty(t, dirs[0].Topics)
		require.False(t, dirs[1].IsCordoned)
		require.Equal(t, errcode.InvalidReplicaAssignment, b.replicas.MoveReplica("orders", 0, "/a"))
		require.Zero(t, cordon("*"))
		refused := send[*message.CreateTopicsResponse](a, 7, &message.CreateTopicsRequest{Topics: []message.CreatableTopic{{Name: "x", NumPartitions: 1, ReplicationFactor: 1}}})
		require.Equal(t, errcode.InvalidReplicationFactor, errcode.Code(refused.Topics[0].ErrorCode))
		require.Zero(t, cordon(""))
		a.create("x", 1)
		require.NoError(t, conn.Close())
		require.NoError(t, b.Close())
	})
}

// kafka-reassign-partitions sets the limit of moves for one broker, and takes it away in the end.
func TestMovesBetweenLogDirsHaveALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := network.NewMemoryListener("broker:9092")
		opts := optionsOf(t, vfs.NewMem(), l, oneReplica("1"))
		opts.Dirs = []string{"/a", "/b"}
		b, err := Open(t.Context(), alone(opts))
		require.NoError(t, err)
		conn, err := l.Dial(t.Context())
		require.NoError(t, err)
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", 1)
		require.Zero(t, a.produce("orders", strings.Repeat("x", 100_000)).ErrorCode)
		limit := func(operation int8, rate string) {
			resp := send[*message.IncrementalAlterConfigsResponse](a, 1, &message.IncrementalAlterConfigsRequest{
				Resources: []message.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: int8(config.BrokerResource), ResourceName: "1",
					Configs: []message.IncrementalAlterConfigsRequestAlterableConfig{{Name: "replica.alter.log.dirs.io.max.bytes.per.second", Value: &rate, ConfigOperation: operation}}}}})
			require.Zero(t, resp.Responses[0].ErrorCode)
			synctest.Wait()
		}
		const set, remove = 0, 1
		limit(set, "1000")
		to := b.storage.Dirs()[0].Path
		log, _ := b.storage.Log(storage.TopicPartition{Topic: "orders"})
		if log.LogDir() == to {
			to = b.storage.Dirs()[1].Path
		}
		require.Zero(t, b.replicas.MoveReplica("orders", 0, to))
		time.Sleep(90 * time.Second)
		require.NotEqual(t, to, log.LogDir())
		limit(remove, "")
		time.Sleep(time.Second)
		require.Equal(t, to, log.LogDir())
		require.NoError(t, conn.Close())
		require.NoError(t, b.Close())
	})
}

// A disk that hangs stops the partitions on it. More of their clients than num.io.threads do not stop those on other disks.
func TestAHangingDiskStopsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewFault(vfs.NewMem())
		l := network.NewMemoryListener("broker:9092")
		properties := oneReplica("1")
		properties["num.io.threads"] = "2"
		opts := optionsOf(t, fs, l, properties)
		opts.Dirs = []string{"/a", "/b"}
		b, err := Open(t.Context(), alone(opts))
		require.NoError(t, err)
		client := func() *admin {
			conn, err := l.Dial(t.Context())
			require.NoError(t, err)
			return &admin{t: t, broker: b, conn: conn}
		}
		a := client()
		on := make(map[string]string) // log dir: topic
		for _, name := range []string{"one", "two"} {
			a.create(name, 1)
			require.Zero(t, a.produce(name, "x").ErrorCode)
			log, _ := b.storage.Log(storage.TopicPartition{Topic: name})
			on[log.LogDir()] = name
		}
		require.Len(t, on, 2)
		again := make(chan struct{})
		fs.Set(func(op vfs.Op) error {
			if strings.HasPrefix(op.Name, "/b/") {
				<-again
			}
			return nil
		})
		stuck := make(chan errcode.Code)
		for range 5 {
			c := client()
			go func() { // ends when the disk is back
				stuck <- errcode.Code(c.produce(on["/b"], "y").ErrorCode)
				_ = c.conn.Close()
			}()
		}
		synctest.Wait()
		began := time.Now()
		require.Zero(t, a.produce(on["/a"], "y").ErrorCode)
		require.Less(t, time.Since(began), 5*time.Second)
		time.Sleep(6 * time.Second)
		began = time.Now()
		require.Zero(t, a.produce(on["/a"], "y").ErrorCode)
		require.Zero(t, time.Since(began))
		close(again)
		for range 5 {
			require.Equal(t, errcode.None, <-stuck)
		}
		require.NoError(t, a.conn.Close())
		require.NoError(t, b.Close())
	})
}

// failStart starts a broker that gives up before it has loaded its logs, as one does that finds no controller.
func failStart(t *testing.T, fs vfs.FS, atJoin func(), dirs ...string) {
	opts := optionsOf(t, fs, network.NewMemoryListener("broker:9092"), oneReplica("1"))
	opts.Dirs = dirs
	noController := errors.New("no controller")
	opts.Join = func(*storage.Manager) (Membership, error) {
		atJoin()
		return Membership{}, noController
	}
	_, err := Open(t.Context(), opts)
	require.ErrorIs(t, err, noController)
}

func TestAFailedStartKeepsTheLogStartOffsets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		b, conn := openBroker(t, fs, oneReplica("1"))
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", 1)
		for range 3 {
			require.Zero(t, a.produce("orders", "x").ErrorCode)
		}
		send[*message.DeleteRecordsResponse](a, 2, &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{
			{Name: "orders", Partitions: []message.DeleteRecordsPartition{{Offset: 2}}}}})
		require.NoError(t, errors.Join(conn.Close(), b.Close()))

		failStart(t, fs, func() {}, "/data")

		a.broker, a.conn = openBroker(t, fs, oneReplica("1"))
		start := a.orders(0).Log.LogStartOffset()
		require.NoError(t, errors.Join(a.conn.Close(), a.broker.Close()))
		require.EqualValues(t, 2, start, "deleted records are back")
	})
}

func TestAFailedStartAfterACrashIsNoCleanShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		b, conn := openBroker(t, fs, oneReplica("1"))
		require.NoError(t, errors.Join(conn.Close(), b.Close()))
		clean := vfs.Join("/data", checkpoint.CleanShutdownFile)
		require.NoError(t, fs.Remove(clean))

		failStart(t, fs, func() {}, "/data")

		_, err := fs.Stat(clean)
		require.ErrorIs(t, err, os.ErrNotExist, "the next start would skip the recovery")
	})
}

func TestALogDirMayFailBeforeTheLogsAreLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewFault(vfs.NewMem())
		failStart(t, fs, func() {
			fs.Set(func(op vfs.Op) error {
				if strings.HasPrefix(op.Name, "/b") {
					return syscall.EIO
				}
				return nil
			})
		}, "/a", "/b")
	})
}
