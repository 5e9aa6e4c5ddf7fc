package fakebroker_test

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// synced is a topic whose records are on the disk before they are acknowledged.
var synced = fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1, Configs: map[string]string{"flush.messages": "1"}})

func TestASlowDiskDelaysAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, synced)
		c := connect(t, k)
		slow := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskSync, Delay: 2 * time.Second, Times: 1})
		began := time.Now()
		require.Zero(t, produce(c, "orders", 0, batch(t, "a")).ErrorCode)
		require.Equal(t, 2*time.Second, time.Since(began))
		require.Equal(t, 1, slow.Hits())
		require.NoError(t, slow.Await(t.Context(), 1))
		require.Zero(t, produce(c, "orders", 0, batch(t, "b")).ErrorCode)
		require.Equal(t, 2*time.Second, time.Since(began), "once")

		hangs := k.InjectDisk(fakebroker.DiskFault{Dir: "/kafka-logs/orders-0/", Delay: time.Hour})
		go func() {
			_ = hangs.Await(context.Background(), 1)
			time.Sleep(time.Second)
			hangs.Heal()
			hangs.Heal()
		}()
		require.Zero(t, produce(c, "orders", 0, batch(t, "c")).ErrorCode)
		require.Equal(t, 3*time.Second, time.Since(began), "until it is healed")
	})
}

func TestAFullDiskHasRoomAgain(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	c := connect(t, k)
	full := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Err: syscall.ENOSPC})
	require.Equal(t, errcode.KafkaStorageError, errcode.Code(produce(c, "orders", 0, batch(t, "a")).ErrorCode))
	full.Heal()
	require.Zero(t, produce(c, "orders", 0, batch(t, "b")).ErrorCode)
	require.Equal(t, []string{"b"}, texts(t, k, "orders", 0))
}

// Kill, Close and Snapshot do not wait for a slow disk.
func TestNobodyWaitsForADiskThatHangs(t *testing.T) {
	for name, end := range map[string]func(k *fakebroker.Cluster) error{
		"crash": func(k *fakebroker.Cluster) error { return k.Kill(context.Background()) },
		"close": func(k *fakebroker.Cluster) error { return k.Close() },
		"crash after stop": func(k *fakebroker.Cluster) error {
			ctx, cancel := context.WithCancel(context.Background())
			cancelled := make(chan error)
			go func() { cancelled <- k.Stop(ctx) }()
			synctest.Wait()
			cancel()
			if err := <-cancelled; err == nil {
				return context.Canceled
			}
			return k.Kill(context.Background())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, synced)
				require.Zero(t, produce(connect(t, k), "orders", 0, batch(t, "a")).ErrorCode)
				began := time.Now()
				hangs := k.InjectDisk(fakebroker.DiskFault{Delay: 1000 * time.Hour})
				connect(t, k).send(9, produceRequest("orders", 0, -1, batch(t, "b")))
				synctest.Wait()
				require.Positive(t, hangs.Hits())
				copied := k.Fork(t)
				require.Equal(t, []string{"a"}, texts(t, copied, "orders", 0))
				require.NoError(t, end(k))
				require.Zero(t, time.Since(began))
			})
		})
	}
}

func TestADiskFaultSaysWhatItDoes(t *testing.T) {
	require.Equal(t, "sync in /data, 3 times: delay 2s: input/output error", fakebroker.DiskFault{
		Op: fakebroker.DiskSync, Dir: "/data", Times: 3, Delay: 2 * time.Second, Err: syscall.EIO}.String())
	require.Equal(t, "DiskOp(9)", fakebroker.DiskOp(9).String())
	k := fakebroker.Start(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, k.InjectDisk(fakebroker.DiskFault{}).Await(ctx, 1), context.Canceled)
}
