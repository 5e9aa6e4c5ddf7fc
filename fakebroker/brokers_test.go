package fakebroker_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// metadata requests the metadata of a topic.
func metadata(c *rawClient, topic string) *message.MetadataResponse {
	return call[*message.MetadataResponse](c, 13, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &topic}}})
}

func TestThreeBrokersAreReadyAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6), fakebroker.Racks("a", "b"))
		require.Less(t, time.Since(began), 50*time.Millisecond)
		require.Equal(t, []string{"ottla-1:9092", "ottla-2:9092", "ottla-3:9092"}, k.Addrs())
		require.EqualValues(t, 1, k.Controller())
		for _, addr := range k.Addrs() {
			resp := metadata(connectTo(t, k, addr), "orders")
			require.Len(t, resp.Brokers, 3)
			for i, b := range resp.Brokers {
				require.Equal(t, k.Addrs()[i], b.Host+":9092")
				require.Equal(t, []string{"a", "b", "a"}[i], *b.Rack)
			}
			require.Len(t, resp.Topics[0].Partitions, 6)
			for _, p := range resp.Topics[0].Partitions {
				require.Equal(t, k.Leader("orders", p.PartitionIndex), p.LeaderId)
			}
		}
		began = time.Now()
		require.NoError(t, k.Close())
		require.Less(t, time.Since(began), 50*time.Millisecond)
	})
}

func TestBrokersAreKilledAndComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
		first := connectTo(t, k, k.Addrs()[0])
		require.NoError(t, k.Kill(t.Context(), 1))
		first.closed()
		_, err := k.DialContext(t.Context(), "tcp", k.Addrs()[0])
		require.ErrorContains(t, err, "refused")
		began := time.Now()
		id, err := k.AwaitController(t.Context())
		require.NoError(t, err)
		require.NotEqualValues(t, 1, id)
		require.Less(t, time.Since(began), 10*time.Second)
		require.NoError(t, k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "after", Partitions: 3}))

		require.NoError(t, k.Stop(t.Context(), 2))
		require.ErrorContains(t, k.Restart(t.Context(), 9), "there is no broker 9: the brokers are 1 to 3")
		require.NoError(t, k.Kill(t.Context(), 3))
		require.ErrorIs(t, k.AwaitTopic(t.Context(), "orders"), fakebroker.ErrStopped)
		require.ErrorContains(t, k.Restart(t.Context(), 3), "too few controllers would run: at least 2 of the brokers 1 to 3 have to start")
		require.NoError(t, k.Restart(t.Context(), 3, 2))
		require.NoError(t, k.Restart(t.Context(), 1))
		require.NoError(t, k.AwaitTopic(t.Context(), "after"))
		for p := range int32(6) {
			require.NoError(t, k.AwaitISR(t.Context(), "orders", p))
			id, err := k.AwaitLeader(t.Context(), "orders", p)
			require.NoError(t, err)
			c := connectTo(t, k, k.Addrs()[id-1])
			require.Zero(t, produce(c, "orders", p, batch(t, "x")).ErrorCode)
		}
		records, err := k.TopicRecords(t.Context(), "orders", 6)
		require.NoError(t, err)
		require.Len(t, records, 6)
		require.NoError(t, k.Restart(t.Context()))
		require.NoError(t, k.AwaitRecords(t.Context(), "orders", 5, 1))
	})
}

// The clients have one link, whichever broker they talk to, and each broker has its own.
func TestBandwidthBelongsToTheNamedEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		// took writes the first 100 kB of a request to each broker. The send buffer takes the last 64 KiB.
		took := func() float64 {
			began := time.Now()
			var writers sync.WaitGroup
			for _, addr := range k.Addrs() {
				c, err := k.DialContext(t.Context(), "tcp", addr)
				require.NoError(t, err)
				defer c.Close()
				writers.Go(func() { _, _ = c.Write(append([]byte{0, 16, 0, 0}, make([]byte, 100_000+64<<10)...)) })
			}
			writers.Wait()
			k.Disconnect()
			return time.Since(began).Seconds()
		}
		clients := k.Net().Bandwidth(100_000, fakebroker.Clients)
		require.InDelta(t, 3, took(), 0.1)
		lower := k.Net().Bandwidth(50_000)
		require.Equal(t, "k.Net().Bandwidth(50000)", lower.String())
		require.InDelta(t, 6, took(), 0.1)
		lower.Heal()
		clients.Heal()
		k.Net().Bandwidth(100_000, 1, 2, 3)
		require.InDelta(t, 1, took(), 0.1)
		k.Net().Heal()
		require.Zero(t, took())
		require.PanicsWithValue(t,
			"fakebroker: Bandwidth: 0 bytes per second: want at least 1; use Split or Drop to stop all traffic",
			func() { k.Net().Bandwidth(0) })
	})
}

// A single broker has a network, too: that of its clients.
func TestNetFaults(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Brokers(brokers), fakebroker.Topic("orders", 1))
			c := connectTo(t, k, k.Addrs()[0])
			took := func() time.Duration {
				began := time.Now()
				metadata(c, "orders")
				return time.Since(began)
			}
			require.Zero(t, took())
			slow := k.Net().Delay(50*time.Millisecond, fakebroker.Clients)
			require.Equal(t, "k.Net().Delay(50*time.Millisecond, fakebroker.Clients)", slow.String())
			require.Equal(t, 100*time.Millisecond, took())
			slower := k.Net().Delay(time.Second)
			require.Equal(t, "k.Net().Delay(time.Second)", slower.String())
			require.Equal(t, 2100*time.Millisecond, took())
			slow.Heal()
			slow.Heal()
			require.Equal(t, 2*time.Second, took())
			k.Net().Heal()
			require.Zero(t, took())

			for _, f := range []func() *fakebroker.NetFault{
				func() *fakebroker.NetFault { return k.Net().Split(fakebroker.Clients) },
				func() *fakebroker.NetFault { return k.Net().Drop(1, fakebroker.Clients) },
				func() *fakebroker.NetFault { return k.Net().OneWay(fakebroker.Clients, 1) },
				func() *fakebroker.NetFault { return k.Net().OneWay(1, fakebroker.Clients) },
			} {
				cut := f()
				time.AfterFunc(time.Minute, cut.Heal)
				require.Equal(t, time.Minute, took(), cut)
				time.AfterFunc(time.Hour, f().Heal)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				_, err := k.DialContext(ctx, "tcp", k.Addrs()[0])
				cancel()
				require.ErrorIs(t, err, context.DeadlineExceeded)
				k.Net().Heal()
			}
			if brokers == 3 {
				k.Net().Drop(2, fakebroker.Clients)
				k.Net().OneWay(2, 3)
			}
			require.Zero(t, took())
		})
	}
}

// A broker that is split from the majority is taken for dead, although clients reach it.
func TestASplitBrokerLosesItsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
		require.EqualValues(t, 1, k.Controller())
		cut := k.Net().Split(1)
		require.Equal(t, "k.Net().Split(1)", cut.String())
		time.Sleep(20 * time.Second)
		require.NotEqualValues(t, 1, k.Controller())
		for p := range int32(6) {
			require.Contains(t, []int32{2, 3}, k.Leader("orders", p))
		}
		require.Len(t, metadata(connectTo(t, k, k.Addrs()[0]), "orders").Brokers, 3, "clients reach it, and it knows nothing")
		require.Len(t, metadata(connectTo(t, k, k.Addrs()[1]), "orders").Brokers, 2)
		cut.Heal()
		require.NoError(t, k.AwaitTopic(t.Context(), "orders"))
	})
}

func TestFaultsOfOneBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
		second := k.Inject(fault.Metadata().Broker(2).Error(errcode.UnknownServerError))
		each := k.Inject(fault.Metadata())
		for i, addr := range k.Addrs() {
			resp := metadata(connectTo(t, k, addr), "orders")
			require.Equal(t, i == 1, resp.Topics[0].ErrorCode != 0)
		}
		require.Equal(t, 1, second.Hits())
		require.Equal(t, 2, each.Hits())
		require.NoError(t, k.AwaitRequests(t.Context(), wire.KeyMetadata, 3))
		require.EqualValues(t, 1, k.Requests(wire.KeyMetadata, 2))
		require.EqualValues(t, 3, k.Requests(wire.KeyMetadata))
		require.Zero(t, k.Requests(wire.KeyApiVersions), "what brokers ask each other does not count")

		broken := k.InjectDisk(fakebroker.DiskFault{Broker: 3, Op: fakebroker.DiskWrite, Err: context.DeadlineExceeded})
		for p := range int32(3) {
			if leader := k.Leader("orders", p); leader == 1 || leader == 2 { // broker 3 ends when it copies the first record
				connectTo(t, k, k.Addrs()[leader-1]).send(12, produceRequest("orders", p, -1, batch(t, "x")))
			}
		}
		require.NoError(t, broken.Await(t.Context(), 1))
		require.NotZero(t, k.Requests(wire.KeyMetadata, 1, 2), "the others run")
		require.ErrorContains(t, k.AwaitStopped(t.Context(), 3), "broker 3: ")
		broken.Heal()
		require.NoError(t, k.Restart(t.Context(), 3))
	})
}

func TestBrokersKeepTheirDataInFolders(t *testing.T) {
	dir := t.TempDir()
	opts := []fakebroker.Option{fakebroker.Dir(dir), fakebroker.Topic("orders", 3), fakebroker.Listen("127.0.0.1:0")}
	three := append(opts, fakebroker.Brokers(3))
	for round := range int64(2) {
		k, err := fakebroker.New(three...)
		require.NoError(t, err)
		for p := range int32(3) {
			require.NoError(t, k.AwaitISR(t.Context(), "orders", p))
			c := connectTo(t, k, k.Addrs()[k.Leader("orders", p)-1])
			require.Equal(t, round, produce(c, "orders", p, batch(t, "x")).BaseOffset)
		}
		require.NoError(t, k.Close())
		require.FileExists(t, filepath.Join(dir, "broker-3", "meta.properties"))
	}
	_, err := fakebroker.New(opts...)
	require.ErrorContains(t, err, "has the data of 3 brokers, not of 1: start as many, or use another directory")
	opts[0] = fakebroker.Dir(t.TempDir())
	fakebroker.Start(t, opts...)
	_, err = fakebroker.New(append(opts, fakebroker.Brokers(2))...)
	require.ErrorContains(t, err, "has the data of a single broker, not of 2")
}

func TestABrokerStartsOnANewDisk(t *testing.T) { synctest.Test(t, startOnNewDisks) }

func startOnNewDisks(t *testing.T) {
	dir := t.TempDir()
	opts := []fakebroker.Option{fakebroker.Dir(dir), fakebroker.Brokers(3), fakebroker.Topic("orders", 3)}
	dataDir := func(id int32) string { return filepath.Join(dir, fmt.Sprint("broker-", id)) }
	for id := int32(1); id <= 4; id++ { // each one loses its disk, and then leads
		k := fakebroker.Start(t, opts...)
		leader := max(1, id-1)
		for p := range int32(3) {
			require.NoError(t, k.AwaitISR(within(t, time.Minute), "orders", p))
			require.NoError(t, k.MoveLeader(within(t, time.Minute), "orders", p, leader))
			require.EqualValues(t, id-1, produce(connectTo(t, k, k.Addrs()[leader-1]), "orders", p, batch(t, "x")).BaseOffset)
		}
		require.NoError(t, k.Close())
		if id <= 3 {
			require.NoError(t, os.RemoveAll(dataDir(id)))
			_, err := fakebroker.New(opts...)
			require.ErrorContains(t, err, "make the empty directory "+dataDir(id))
			require.NoError(t, os.Mkdir(dataDir(id), 0o755))
		}
	}
	for id := range int32(2) {
		require.NoError(t, errors.Join(os.RemoveAll(dataDir(id+1)), os.Mkdir(dataDir(id+1), 0o755)))
	}
	_, err := fakebroker.New(opts...)
	require.ErrorContains(t, err, "has the data of 1 of the 3 controllers, and a start could lose all topics")
}

func TestSettingsOfBrokersAreChecked(t *testing.T) {
	for text, opts := range map[string][]fakebroker.Option{
		"there are properties for broker 4: the brokers are 1 to 3": {fakebroker.Brokers(3), fakebroker.ConfigOf(4, "num.io.threads", "1")},
		"there are properties for broker 2: the brokers are 1 to 1": {fakebroker.ConfigOf(2, "num.io.threads", "1")},
		"num.io.threads":                          {fakebroker.Brokers(3), fakebroker.ConfigOf(3, "num.io.threads", "x")},
		"property log.dirs of broker 3":           {fakebroker.Brokers(3), fakebroker.ConfigOf(3, "log.dirs", "/x")},
		"-1 brokers: there can be 1 to 100":       {fakebroker.Brokers(-1)},
		"leave out NodeID, their ids are 1 to 3":  {fakebroker.Brokers(3), fakebroker.NodeID(7)},
		"this name belongs to the connections be": {fakebroker.Brokers(3), fakebroker.AddListener(fakebroker.Listener{Name: "broker"})},
	} {
		_, err := fakebroker.New(opts...)
		require.ErrorContains(t, err, text)
	}
	first := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"))
	_, err := fakebroker.New(fakebroker.Brokers(2), fakebroker.Listen(first.Addrs()[0]))
	require.ErrorContains(t, err, "broker 1: listener PLAINTEXT: listen tcp "+first.Addrs()[0])
}
