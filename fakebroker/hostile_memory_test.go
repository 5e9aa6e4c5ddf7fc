package fakebroker_test

import (
	"encoding/binary"
	"math/rand/v2"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// inUse returns what the process has from the system, in bytes.
func inUse() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() - s[1].Value.Uint64()
}

// peak runs f and returns the most memory that the process had meanwhile.
func peak(f func()) uint64 {
	debug.FreeOSMemory()
	most, done := inUse(), make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(2 * time.Millisecond):
				most = max(most, inUse())
			}
		}
	})
	f()
	close(done)
	watch.Wait()
	return most
}

// bomb is a batch whose one record has so many bytes, and which is 200 times smaller. With nothing but zeros zstd would make it so
// small that readers refuse it for its ratio.
func bomb(t testing.TB, size int) []byte {
	value, rnd := make([]byte, size), rand.New(rand.NewPCG(1, 2))
	for i := range size / 200 {
		value[i] = byte(rnd.Uint32())
	}
	b := record.NewBuilder(nil)
	b.Append(time.Now().UnixMilli(), nil, value, nil)
	packer, err := compress.NewCompressor(compress.Gzip, compress.DefaultLevel)
	require.NoError(t, err)
	return b.SealCompressed(nil, record.NoProducer(), packer)
}

// The whole process, with all clients in it, stays below 256 MiB whatever 2,000 clients do at the same time
// (OTTLA_EFFORT=2000). Batches that have to be unpacked take long: see them with OTTLA_EFFORT=24.
func TestMemoryUnderAttack(t *testing.T) {
	connections := wiretest.Amount(t, 0)
	if connections == 0 {
		t.Skip("set OTTLA_EFFORT to a number of connections")
	}
	packed := bomb(t, 100<<20)
	large := batch(t, string(make([]byte, 900_000)))
	fetch := fetchRequest("orders", 0, 0)
	fetch.MaxBytes = 100 << 20
	fetch.Topics[0].Partitions[0].PartitionMaxBytes = 100 << 20
	for _, attack := range []struct {
		name  string
		frame []byte
	}{
		{"recompression", frameOf(t, 12, produceRequest("packed", 0, -1, packed))},
		{"validation", frameOf(t, 12, produceRequest("orders", 0, -1, packed))},
		{"searches by time", frameOf(t, 5, searchRequest("orders"))},
		{"answers not read", frameOf(t, 12, fetch)},
		{"large batches", frameOf(t, 12, produceRequest("orders", 0, -1, large))},
		{"half requests", append(header(wire.KeyProduce, 9, 100<<20), make([]byte, 1<<20)...)},
	} {
		t.Run(attack.name, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Dir(t.TempDir()), fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic("orders", 1),
				fakebroker.TopicWith(fakebroker.TopicSpec{Name: "packed", Partitions: 1, Configs: map[string]string{"compression.type": "zstd"}}))
			first := connect(t, k)
			for range 4 {
				produce(first, "orders", 0, packed)
			}
			most := peak(func() {
				var all sync.WaitGroup
				for range connections {
					c := connect(t, k)
					all.Go(func() {
						_ = c.conn.SetDeadline(time.Now().Add(5 * time.Second))
						_, _ = c.conn.Write(attack.frame) // the broker may not want all of it
					})
				}
				all.Wait()
				time.Sleep(5 * time.Second)
			})
			t.Logf("%d MiB", most>>20)
			require.Less(t, most, uint64(256<<20))
		})
	}
}

func frameOf(t testing.TB, version int16, req message.Request) []byte {
	client := "hostile"
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, 1, &client), version)
	require.NoError(t, err)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

func searchRequest(topic string) *message.ListOffsetsRequest {
	search := message.NewListOffsetsRequest()
	search.Topics = []message.ListOffsetsTopic{{Name: topic, Partitions: []message.ListOffsetsPartition{{CurrentLeaderEpoch: -1, Timestamp: 1}}}}
	return search
}
