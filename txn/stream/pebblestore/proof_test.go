package pebblestore

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// limitMiB is the App's memory from OTTLA_EFFORT, 64 or more. Its state is ten times that. 0 runs a sample.
func limitMiB(t *testing.T) int { return wiretest.Amount(t, 0) }

func memoryMiB(t *testing.T) int { return max(limitMiB(t), 64) }

const partitions, rowBytes = 4, 1024

// A row depends on all its earlier values. So a right checksum shows that no update was lost or repeated.
func nextRow(oldSum, seed int) []byte { return noise(uint64(oldSum)<<32|uint64(seed), rowBytes) }
func checksum(row []byte) int         { return int(crc32.ChecksumIEEE(row) >> 1) }

// proof feeds an App in a child process, and checks each result. The broker is in this process, on disk.
type proof struct {
	t        *testing.T
	addr     string
	producer *producer.Producer
	results  *consumer.Consumer
	keys     []int       // in random order
	sums     []int       // of the rows, by key
	awaited  map[int]int // the seed of each key that lacks its result
	sent     int
}

func newProof(t *testing.T) *proof {
	keys := max(10*limitMiB(t)<<20/rowBytes, 4000)
	k := fakebroker.Start(t, fakebroker.Dir(t.TempDir()), fakebroker.Listen("127.0.0.1:0"),
		fakebroker.Topic("in", partitions), fakebroker.Topic("out", partitions))
	p := &proof{t: t, addr: k.Addrs()[0], keys: rand.New(rand.NewPCG(5, 6)).Perm(keys), sums: make([]int, keys),
		awaited: map[int]int{}}
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Close()) })
	p.producer, err = producer.New(cl)
	require.NoError(t, err)
	p.results, err = consumer.New(cl, consumer.Topics("out"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	return p
}

// start starts the App. GOMEMLIMIT is the whole limit, and the Store has a quarter of it. The rest must hold
// the fetched records, the producer's batches and the rows of a transaction, which reach 40 MiB together.
func (p *proof) start(dir string) *child {
	bytes := memoryMiB(p.t) << 20
	env := []string{fmt.Sprint("GOMEMLIMIT=", bytes), "GOGC=100"}
	return startChild(p.t, nil, env, "app", dir, p.addr, fmt.Sprint(bytes/4))
}

// send updates each key once.
func (p *proof) send(keys []int) {
	encode := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
	for _, key := range keys {
		p.sent++
		p.awaited[key] = p.sent
		r := producer.Record{Topic: "in", Key: encode(key), Value: encode(p.sent)}
		require.NoError(p.t, p.producer.Submit(p.t.Context(), r, nil))
	}
	require.NoError(p.t, p.producer.Flush(p.t.Context()))
}

// await checks results until at most left are missing.
func (p *proof) await(c *child, left int) {
	for len(p.awaited) > left {
		ctx, cancel := context.WithTimeout(c.alive, 5*time.Minute)
		records, err := p.results.Poll(ctx, 1000)
		cancel()
		require.NoError(p.t, err, "%d results are missing", len(p.awaited))
		for _, r := range records {
			key, sum := int(binary.BigEndian.Uint64(r.Key)), int(binary.BigEndian.Uint64(r.Value))
			if seed, ok := p.awaited[key]; !ok || sum != checksum(nextRow(p.sums[key], seed)) {
				p.t.Fatalf("key %d has a wrong result; awaited: %t", key, ok)
			}
			p.sums[key] = sum
			delete(p.awaited, key)
		}
	}
}

// run starts the App, updates the keys, and stops the App. It returns the number of restored records.
func (p *proof) run(what, dir string, keys []int) int {
	c := p.start(dir)
	p.await(c, 0) // those that a kill has left
	p.send(keys)
	p.await(c, 0)
	peak := c.peak()
	c.stop()
	p.t.Logf("%s: restored %d records, peak RSS %d MiB, CPU %s", what, c.restored(), peak, c.cpu())
	if limitMiB(p.t) > 0 {
		// GOMEMLIMIT is a soft limit, and leaves the program's code out.
		assert.LessOrEqual(p.t, peak, memoryMiB(p.t)+40, "peak RSS in MiB")
	}
	return c.restored()
}

// The steps share one state, because it takes minutes to build at full size.
func TestALargeStateFitsTheMemoryAndAKillCostsOnlyTheTail(t *testing.T) {
	p, first, second := newProof(t), t.TempDir(), t.TempDir()
	t.Logf("%d rows of %d bytes", len(p.keys), rowBytes)
	require.Zero(t, p.run("write each row", first, p.keys))

	// Each kill comes when the first results of a part are committed. The Store has all earlier parts by then.
	size := len(p.keys) / 100
	part := func(n int) []int { return p.keys[n*size:][:size] }
	for n := 0; n < 6; n += 3 {
		c := p.start(first)
		p.send(part(n))
		p.await(c, 0)
		p.send(part(n + 1))
		p.await(c, size-1)
		c.kill()
		require.Zero(t, c.restored(), "after a clean stop")
		require.LessOrEqual(t, p.run("after kill -9", first, part(n+2)), size)
	}

	// Two disks take turns, so these tails have a known length.
	require.GreaterOrEqual(t, p.run("restore onto an empty disk", second, part(0)), len(p.keys))
	require.Equal(t, size, p.run("back on the first disk", first, part(1)))
	require.Equal(t, size, p.run("update each restored row", second, p.keys))
	t.Run("long tail", func(t *testing.T) {
		p.t = t
		require.Equal(t, len(p.keys), p.run("back on the first disk, and update each row", first, p.keys))
	})
}
