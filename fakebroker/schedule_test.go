package fakebroker_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A producer with acks=1 loses records at a leader that is split off. Shrink finds that outage among others.
func TestShrinkFindsTheOutageThatLosesRecords(t *testing.T) {
	loses := func(s fakebroker.Schedule) (lost bool) {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
			require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 2))
			synctest.Wait()
			wait := k.Play(t.Context(), s)
			call[*message.ProduceResponse](connectTo(t, k, k.Addrs()[1]), 12, produceRequest("orders", 0, 1, batch(t, "book")))
			require.NoError(t, wait())
			time.Sleep(time.Second)
			lost = len(texts(t, k, "orders", 0)) == 0
		})
		return lost
	}
	require.Equal(t, fakebroker.Schedule{{For: 12 * time.Second, Broker: 2, Is: fakebroker.SplitOff}}, fakebroker.Schedule{
		{For: time.Second, Broker: 1, Is: fakebroker.SlowDisk, By: time.Millisecond},
		{For: 24 * time.Second, Broker: 2, Is: fakebroker.SplitOff},
		{At: time.Second, For: time.Second, Broker: 3, Is: fakebroker.Paused},
	}.Shrink(loses))
}

func TestPlayRefusesWhatDoesNotFit(t *testing.T) {
	k := fakebroker.Start(t)
	for text, o := range map[string]fakebroker.Outage{
		"there is no broker 4":       {Broker: 4, Is: fakebroker.Killed},
		"there is no broker 0":       {Broker: 1, Is: fakebroker.Unheard},
		"set Is to a kind":           {Broker: 1},
		"cannot be negative":         {Broker: 1, Is: fakebroker.Paused, For: -1},
		"set By to the delay":        {Broker: 1, Is: fakebroker.SlowDisk},
		"needs the option PowerCuts": {Broker: 1, Is: fakebroker.PoweredOff},
	} {
		err := k.Play(t.Context(), fakebroker.Schedule{{Broker: 1, Is: fakebroker.Killed}, o})()
		require.ErrorContains(t, err, text)
		require.ErrorContains(t, err, o.String())
	}
	require.Empty(t, k.Events(), "nothing has happened")
	require.ErrorContains(t, k.SkewClock(time.Hour, 2), "there is no broker 2")
}

func TestBrokersComeBackOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		require.NoError(t, toLeader(t, k, "orders", 0, "book"))
		began := time.Now()
		require.NoError(t, k.Play(t.Context(), fakebroker.Schedule{{For: time.Second, Broker: 1, Is: fakebroker.Killed},
			{For: 70 * time.Second, Broker: 2, Is: fakebroker.Killed}, {For: 71 * time.Second, Broker: 3, Is: fakebroker.Killed}})())
		require.Less(t, time.Since(began), 78*time.Second, "nobody waits for the sessions of the processes before")
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0))
		time.Sleep(time.Second)
		require.Equal(t, []string{"book"}, texts(t, k, "orders", 0))
	})
}

func TestABrokerStartsWhenTheControllerHasRoomAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		require.NoError(t, k.Stop(t.Context(), 3))
		wait := k.Play(t.Context(), fakebroker.Schedule{{For: time.Second, Broker: k.Controller(), Is: fakebroker.FullDisk}})
		require.NoError(t, k.Restart(t.Context(), 3))
		require.NoError(t, wait())
	})
}

func TestABrokerStopsInGoodOrderWhenTheControllerHasRoomAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
		wait := k.Play(t.Context(), fakebroker.Schedule{{For: time.Second, Broker: k.Controller(), Is: fakebroker.FullDisk}})
		require.NoError(t, errors.Join(k.Stop(t.Context(), 2), wait()))
		require.Equal(t, []int32{1, 3}, k.InSync("orders", 0))
	})
}

func TestAStartEndsWhenTheMetadataLogFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		require.NoError(t, k.Stop(t.Context(), 3))
		k.Net().Delay(100 * time.Millisecond)
		time.AfterFunc(time.Millisecond, func() { k.InjectDisk(fakebroker.DiskFault{Broker: 3, Err: syscall.EIO}) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.ErrorIs(t, k.Restart(ctx, 3), syscall.EIO)
		require.NoError(t, ctx.Err())
	})
}

// begunTransaction writes a record in a transaction of the id "job".
func begunTransaction(t *testing.T, k *fakebroker.Cluster) *txn.Tx {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	t.Cleanup(func() { _ = cl.Close() })
	s, err := txn.New(t.Context(), cl, "job")
	require.NoError(t, err)
	tx, err := s.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Send(t.Context(), producer.Record{Topic: "orders"})
	require.NoError(t, err)
	return tx
}

// The disk is full when the markers are written and the coordinator wants to note that.
func TestATransactionEndsWhenItsCoordinatorHasRoomAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		tx := begunTransaction(t, k)
		k.InjectDisk(fakebroker.DiskFault{Dir: "/kafka-logs/orders-0", Delay: time.Second})
		require.NoError(t, tx.Commit(t.Context()))
		require.NoError(t, k.Play(t.Context(), fakebroker.Schedule{{For: 10 * time.Second, Broker: 1, Is: fakebroker.FullDisk}})())
		time.Sleep(5 * time.Second)
		job, err := k.Transaction(t.Context(), "job")
		require.NoError(t, err)
		require.EqualValues(t, "CompleteCommit", job.State)
	})
}

func TestAWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "stamped", Partitions: 1,
			Configs: map[string]string{"message.timestamp.type": "LogAppendTime", "retention.ms": "3600000"}}))
		tx := begunTransaction(t, k)
		require.NoError(t, k.SkewClock(-2*time.Hour))
		require.ErrorIs(t, toLeader(t, k, "orders", 0, "from the future"), errcode.InvalidTimestamp)
		require.Equal(t, time.Now().Add(-2*time.Hour).UnixMilli(), produce(connect(t, k), "stamped", 0, batch(t, "x")).LogAppendTimeMs)

		require.NoError(t, k.SkewClock(2*time.Hour))
		time.Sleep(15 * time.Second)
		require.Error(t, tx.Commit(t.Context()), "the transaction seems two hours old")

		require.NoError(t, k.SkewClock(-2*time.Hour))
		time.Sleep(10 * time.Minute)
		require.Len(t, texts(t, k, "stamped", 0), 1)
		require.NoError(t, k.SkewClock(0))
		time.Sleep(10 * time.Minute)
		require.Empty(t, texts(t, k, "stamped", 0))
	})
}
