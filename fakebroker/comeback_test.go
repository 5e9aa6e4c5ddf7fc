package fakebroker_test

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A topic is deleted and made again while a broker is away, or at any moment of its start. Nothing of the old topic remains there.
func TestABrokerMissesThatATopicIsMadeAgain(t *testing.T) {
	for _, after := range []time.Duration{-1, 1200, 1600, 2000} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
			cl, err := client.New(client.Cluster(k))
			require.NoError(t, err)
			defer cl.Close()
			adm := admin.New(cl)
			require.NoError(t, errors.Join(toLeader(t, k, "orders", 0, "old"), toLeader(t, k, "orders", 0, "old")))
			_, err = adm.DeleteRecords(ctx, map[admin.TopicPartition]int64{{Topic: "orders"}: 1})
			require.NoError(t, err)

			wait := k.Play(ctx, fakebroker.Schedule{{For: time.Second, Broker: 3, Is: fakebroker.Stopped}})
			slow := k.Net().Delay(100*time.Millisecond, 3)
			time.Sleep(after * time.Millisecond)
			_, err = adm.DeleteTopics(ctx, "orders")
			require.NoError(t, err)
			require.NoError(t, k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
			require.NoError(t, errors.Join(toLeader(t, k, "orders", 0, "a"), toLeader(t, k, "orders", 0, "b"), wait()))
			slow.Heal()

			require.NoError(t, k.AwaitISR(ctx, "orders", 0))
			require.NoError(t, k.MoveLeader(ctx, "orders", 0, 3))
			time.Sleep(2 * time.Second)
			require.Equal(t, []string{"a", "b"}, texts(t, k, "orders", 0), "after %d ms", after)
		})
	}
}

// Apache Kafka does the same, without a warning: see TestClusterForgetsEligibleLeaders in interop.
func TestABrokerMissesAChangeOfMinInSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log wiretest.Log
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1),
			fakebroker.Logger(log.Logger(slog.LevelWarn)))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		require.NoError(t, errors.Join(k.Reassign(t.Context(), "orders", 0, 3), k.Stop(t.Context(), 3)))
		_, err = admin.New(cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("orders"), Name: "min.insync.replicas", Value: "1"})
		require.NoError(t, errors.Join(err, k.Restart(t.Context(), 3)))
		require.Zero(t, k.Leader("orders", 0))
		_, err = admin.New(cl).ElectLeaders(t.Context(), admin.UncleanElection, admin.TopicPartition{Topic: "orders"})
		require.NoError(t, errors.Join(err, k.AwaitISR(t.Context(), "orders", 0), k.Close()))
		require.Regexp(t, `partitions stay offline.* topic=orders partitions=\[0\].*elect-leaders --unclean`, log.String())
	})
}

func TestABrokerMissesThatItsReplicaHasMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Dir(dir), fakebroker.Topic("orders", 1))
		require.NoError(t, toLeader(t, k, "orders", 0, "book"))
		require.NoError(t, k.Stop(t.Context(), 3))
		require.NoError(t, k.Reassign(t.Context(), "orders", 0, 1, 2))
		require.DirExists(t, filepath.Join(dir, "broker-3", "orders-0"))
		require.NoError(t, k.Restart(t.Context(), 3))
		require.NoDirExists(t, filepath.Join(dir, "broker-3", "orders-0"))
		time.Sleep(2 * time.Minute) // longer than a deleted log stays
		kept, _ := filepath.Glob(filepath.Join(dir, "broker-3", "orders-0.*-stray", "*.log"))
		require.Len(t, kept, 1, "as at Apache Kafka")

		require.NoError(t, k.Reassign(t.Context(), "orders", 0, 3))
		require.Equal(t, []string{"book"}, texts(t, k, "orders", 0), "the replica can come back")
	})
}

func TestAControllerMissesThatALogDirHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.AddLogDir("second"), fakebroker.Topic("orders", 2))
		require.NoError(t, errors.Join(k.MoveLeader(t.Context(), "orders", 0, 2), k.MoveLeader(t.Context(), "orders", 1, 2)))
		time.Sleep(time.Second)
		k.InjectDisk(fakebroker.DiskFault{Broker: 1, Dir: "/kafka-logs/__cluster_metadata-0", Op: fakebroker.DiskWrite, Err: syscall.ENOSPC, Times: 1})
		k.InjectDisk(fakebroker.DiskFault{Broker: 2, Dir: "second", Err: syscall.EIO})
		require.ErrorIs(t, errors.Join(toLeader(t, k, "orders", 0, "x"), toLeader(t, k, "orders", 1, "x")), errcode.KafkaStorageError)
		time.Sleep(5 * time.Second)
		require.NoError(t, errors.Join(toLeader(t, k, "orders", 0, "x"), toLeader(t, k, "orders", 1, "x")), "another broker has taken over")
	})
}
