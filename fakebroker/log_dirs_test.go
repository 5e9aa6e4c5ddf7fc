package fakebroker_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// codes produces to each partition of a topic and returns the error codes.
func codes(t *testing.T, c *rawClient, topic string, partitions int32) (all []errcode.Code) {
	for p := range partitions {
		all = append(all, errcode.Code(produce(c, topic, p, batch(t, fmt.Sprint("p", p))).ErrorCode))
	}
	return all
}

// partitionsOf returns a topic's partitions as a client sees them.
func partitionsOf(c *rawClient, topic string) []message.MetadataResponsePartition {
	req := message.NewMetadataRequest()
	req.Topics = []message.MetadataRequestTopic{{Name: &topic}}
	return call[*message.MetadataResponse](c, 12, req).Topics[0].Partitions
}

func TestADiskThatFailsTakesOnlyItsPartitions(t *testing.T) {
	const none, lost = errcode.None, errcode.KafkaStorageError
	for _, fault := range []fakebroker.DiskFault{
		{Op: fakebroker.DiskSync, Dir: "b", Err: syscall.EIO},
		{Op: fakebroker.DiskWrite, Dir: "b", Err: syscall.EIO},
		{Dir: "b", Err: syscall.EIO},
	} {
		t.Run(fault.Op.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.AddLogDir("b"), fakebroker.AddLogDir("c"),
					fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 6, Configs: map[string]string{"flush.messages": "1"}}))
				c := connect(t, k)
				require.Equal(t, []errcode.Code{none, none, none, none, none, none}, codes(t, c, "orders", 6))
				broken := k.InjectDisk(fault)
				require.Equal(t, []errcode.Code{none, lost, none, none, lost, none}, codes(t, c, "orders", 6))
				synctest.Wait()
				for i, p := range partitionsOf(c, "orders") {
					if i%3 == 1 {
						require.Equal(t, errcode.LeaderNotAvailable, errcode.Code(p.ErrorCode))
						require.Equal(t, []int32{1}, p.OfflineReplicas)
						require.EqualValues(t, -1, p.LeaderId)
						continue
					}
					require.Zero(t, p.ErrorCode)
					require.Empty(t, p.OfflineReplicas)
				}
				require.NoError(t, k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "later", Partitions: 4}))
				require.Equal(t, []errcode.Code{none, none, none, none}, codes(t, c, "later", 4))
				time.Sleep(time.Hour)

				require.NoError(t, k.Restart(t.Context()), "the disk is still broken")
				c = connect(t, k)
				require.Equal(t, []errcode.Code{none, lost, none, none, lost, none}, codes(t, c, "orders", 6))
				synctest.Wait()
				require.Equal(t, errcode.LeaderNotAvailable, errcode.Code(partitionsOf(c, "orders")[1].ErrorCode))

				broken.Heal()
				require.NoError(t, k.Restart(t.Context()))
				c = connect(t, k)
				require.Equal(t, []errcode.Code{none, none, none, none, none, none}, codes(t, c, "orders", 6))
				require.Equal(t, []errcode.Code{none, none, none, none}, codes(t, c, "later", 4))
				for p := range int32(6) {
					require.GreaterOrEqual(t, len(texts(t, k, "orders", p)), 2)
				}
			})
		})
	}
}

// Without the metadata log a node cannot go on.
func TestTheBrokerStopsWhenItsFirstDiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, synced, fakebroker.AddLogDir("b"))
		c := connect(t, k)
		require.Zero(t, produce(c, "orders", 0, batch(t, "a")).ErrorCode)
		waited := make(chan error, 1)
		go func() { waited <- k.AwaitRecords(context.Background(), "orders", 0, 5) }()
		synctest.Wait()
		broken := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskSync, Dir: "/kafka-logs", Err: syscall.EIO})
		c.send(9, produceRequest("orders", 0, -1, batch(t, "b")))
		for _, err := range []error{k.AwaitStopped(t.Context()), <-waited, k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "x", Partitions: 1})} {
			require.ErrorIs(t, err, fakebroker.ErrStopped)
			require.ErrorIs(t, err, syscall.EIO)
			require.ErrorContains(t, err, "log dir /kafka-logs has failed")
		}
		require.Error(t, k.Restart(t.Context()), "the disk is still broken")
		broken.Heal()
		require.NoError(t, k.Restart(t.Context()))
		require.Equal(t, "a", texts(t, k, "orders", 0)[0])
		require.NoError(t, k.Stop(t.Context()))
		require.NoError(t, k.AwaitStopped(t.Context()))
	})
}

func TestAForkHasAllLogDirs(t *testing.T) {
	for name, opts := range map[string]func(t *testing.T) []fakebroker.Option{
		"memory": func(*testing.T) []fakebroker.Option {
			return []fakebroker.Option{fakebroker.AddLogDir("b"), fakebroker.AddLogDir("c")}
		},
		"disk": func(t *testing.T) []fakebroker.Option {
			top := t.TempDir()
			return []fakebroker.Option{fakebroker.Dir(filepath.Join(top, "a")), fakebroker.AddLogDir(filepath.Join(top, "b")), fakebroker.AddLogDir(filepath.Join(top, "c"))}
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := fakebroker.Start(t, append(opts(t), fakebroker.Topic("orders", 3))...)
			codes(t, connect(t, k), "orders", 3)
			s, err := k.Snapshot(t.Context())
			require.NoError(t, err)
			require.ErrorContains(t, s.Save(filepath.Join(t.TempDir(), "x")), "3 log dirs")
			onDisk := filepath.Join(t.TempDir(), "copy")
			for _, copied := range []*fakebroker.Cluster{k.Fork(t), fakebroker.Start(t, fakebroker.From(s)), k.Fork(t).Fork(t),
				fakebroker.Start(t, fakebroker.From(s), fakebroker.Dir(onDisk))} {
				for p := range int32(3) {
					require.Equal(t, []string{fmt.Sprint("p", p)}, texts(t, copied, "orders", p))
				}
				codes(t, connect(t, copied), "orders", 3)
			}
			_, err = os.Stat(onDisk + "-3/orders-2")
			require.NoError(t, err)
			_, err = fakebroker.New(fakebroker.From(s), fakebroker.AddLogDir("d"))
			require.ErrorContains(t, err, "the copied data has its log dirs")
		})
	}
	_, err := fakebroker.New(fakebroker.AddLogDir("b"), fakebroker.AddLogDir("/b/"), fakebroker.AddLogDir("a,b"))
	require.ErrorContains(t, err, "log dir /b is given twice")
	require.ErrorContains(t, err, "cannot contain a comma")
}
