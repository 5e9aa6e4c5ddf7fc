package consumer_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests read over long and thin links, in virtual time.

const (
	kB         = 1000
	mB         = 1000 * kB
	recordSize = kB
)

// fill writes so many bytes to the first partitions of "orders" in turn. batch returns the bytes of the next batch.
func (fl *fleet) fill(partitions, bytes int, batch func() int) (records int) {
	p, err := producer.New(fl.cl, producer.BatchSize(mB), producer.Linger(time.Second))
	require.NoError(fl.t, err)
	r := producer.Record{Topic: "orders", Key: []byte("k"), Value: make([]byte, recordSize-1)}
	records = bytes / recordSize
	for turn, left := 0, records; left > 0; turn++ {
		n := min(max(batch()/recordSize, 1), left)
		for range n {
			submit(fl.t, p, r.To(int32(turn%partitions)))
		}
		require.NoError(fl.t, p.Flush(fl.t.Context()))
		left -= n
	}
	require.NoError(fl.t, p.Close())
	return records
}

// threeLeaders is a cluster of three brokers whose topics have no followers. A consumer reads only from the leaders,
// and followers would copy each byte twice more.
func threeLeaders(s *fakebroker.Settings) {
	s.Brokers = 3
	s.Properties["default.replication.factor"] = "1"
	s.Properties["min.insync.replicas"] = "1"
}

func batchesOf(bytes int) func() int { return func() int { return bytes } }

func batchesUpTo(bytes int) func() int {
	random := rand.New(rand.NewPCG(1, 2))
	return func() int { return random.IntN(bytes) }
}

// link replaces the network's faults by a round trip and a bandwidth for all clients. Zero means no limit.
func (fl *fleet) link(roundTrip time.Duration, bytesPerSecond int) {
	fl.k.Net().Heal()
	fl.k.Net().Delay(roundTrip/2, fakebroker.Clients)
	if bytesPerSecond > 0 {
		fl.k.Net().Bandwidth(bytesPerSecond, fakebroker.Clients)
	}
}

// createOffsetsTopic makes the broker create its topic of offsets, for which the first group would wait.
func (fl *fleet) createOffsetsTopic() {
	_, err := fl.alone(nil).Committed(fl.t.Context(), tp("orders", 0))
	require.NoError(fl.t, err)
}

// remote is a client whose fetches and warnings are noted.
type remote struct {
	*client.Client
	client.NopObserver
	fl       *fleet
	warnings wiretest.Log

	mu      sync.Mutex
	largest int // fetch response
}

const slowLink = "the link is slow"

// remote makes a client that fails the test if it warns of anything but a slow link.
func (fl *fleet) remote(opts ...client.Option) *remote {
	r := &remote{fl: fl}
	log := r.warnings.Logger(slog.LevelWarn)
	cl, err := client.New(append(opts, client.Cluster(fl.k), client.Observe(r), client.Logger(log))...)
	require.NoError(fl.t, err)
	r.Client = cl
	fl.t.Cleanup(func() {
		assert.NoError(fl.t, cl.Close())
		assert.Equal(fl.t, r.warnings.Lines("cause=slow"), r.warnings.Lines())
	})
	return r
}

func (r *remote) Requested(e client.RequestEvent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.Key == wire.KeyFetch || e.Key == wire.KeyShareFetch {
		r.largest = max(r.largest, e.ResponseBytes)
	}
}

func (r *remote) largestFetch() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.largest
}

// reader makes a consumer of "orders" from its start, in a group of its own.
func (r *remote) reader(opts ...consumer.Option) *consumer.Consumer {
	r.fl.groups++
	opts = append(opts, consumer.Group(fmt.Sprint("g", r.fl.groups)), consumer.Topics("orders"))
	c, err := consumer.New(r.Client, append(opts, consumer.From(consumer.Earliest))...)
	require.NoError(r.fl.t, err)
	return c
}

// readBy reads n records in one of waysToRead, and calls each with their count so far. It returns how long that took.
func readBy(t *testing.T, way string, c *consumer.Consumer, n int, each func(int, consumer.Record)) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	var mu sync.Mutex
	var took time.Duration
	began, count := time.Now(), 0
	err := waysToRead[way](ctx, c, func(_ context.Context, r consumer.Record) error {
		mu.Lock()
		defer mu.Unlock()
		count++
		if each != nil && count <= n {
			each(count, r)
		}
		if count == n {
			took = time.Since(began)
			cancel()
		}
		return nil
	})
	require.ErrorIs(t, err, context.Canceled, "after %d of %d records", count, n)
	require.NoError(t, c.Close())
	return took
}

func TestALongLinkTakesFewRoundTrips(t *testing.T) {
	wiretest.LongTest(t)
	const roundTrip, toFirstRecord = 20 * time.Millisecond, 11
	for _, partitions := range wiretest.Effort(t, []int{1}, []int{1, 12}) {
		withFleet(t, partitions, func(t *testing.T, fl *fleet) {
			fl.createOffsetsTopic()
			n := fl.fill(partitions, wiretest.Effort(t, 25*mB, 50*mB), batchesOf(250*kB))
			fl.link(roundTrip, 0)
			require.LessOrEqual(t, readBy(t, "Records", fl.remote().reader(), 1, nil), toFirstRecord*roundTrip)
			for way, isolation := range map[string]consumer.IsolationLevel{
				"Records": consumer.ReadCommitted, "Run": consumer.ReadUncommitted, "Serve": consumer.ReadUncommitted,
			} {
				took := readBy(t, way, fl.remote().reader(consumer.Isolation(isolation)), n, nil)
				assert.LessOrEqual(t, took, (toFirstRecord+10)*roundTrip, "%s from %d partitions", way, partitions)
			}
		}, threeLeaders)
	}
}

func TestABacklogUsesTheBandwidth(t *testing.T) {
	wiretest.LongTest(t)
	links := map[string]struct {
		rate, bytes, partitions int
		batch                   func() int
	}{
		"8 kB/s, one partition":        {8 * kB, 480 * kB, 1, batchesOf(16 * kB)},
		"8 kB/s, large batches":        {8 * kB, 480 * kB, 2, batchesOf(240 * kB)},
		"8 kB/s, batches of any size":  {8 * kB, 480 * kB, 12, batchesUpTo(16 * kB)},
		"1 MB/s, one partition":        {mB, 20 * mB, 1, batchesOf(250 * kB)},
		"1 MB/s, batches of any size":  {mB, 20 * mB, 1, batchesUpTo(500 * kB)},
		"1 MB/s, batches just too big": {mB, 20 * mB, 12, batchesOf(550 * kB)},
		"100 MB/s":                     {100 * mB, 300 * mB, 12, batchesOf(250 * kB)},
	}
	quick := []string{"8 kB/s, large batches", "8 kB/s, batches of any size", "1 MB/s, batches just too big"}
	for name, c := range wiretest.QuickCases(t, links, quick...) {
		t.Run(name, func(t *testing.T) {
			withFleet(t, c.partitions, func(t *testing.T, fl *fleet) {
				fl.createOffsetsTopic()
				n := fl.fill(c.partitions, c.bytes, c.batch)
				for _, roundTrip := range []time.Duration{2 * time.Millisecond, 100 * time.Millisecond} {
					fl.link(roundTrip, c.rate)
					took := readBy(t, "Records", fl.remote().reader(consumer.ReuseMemory()), n, nil)
					took -= 10 * roundTrip // to connect and join: no backlog of a few seconds makes up for that
					used := float64(c.bytes) / took.Seconds() / float64(c.rate)
					t.Logf("round trip %s: %.0f %%", roundTrip, 100*used)
					assert.GreaterOrEqual(t, used, 0.8, "round trip %s", roundTrip)
				}
			}, threeLeaders)
		})
	}
}

func TestAHugeBacklogOnAThinLinkComesSteadilyFromAllPartitions(t *testing.T) {
	wiretest.LongTest(t)
	const partitions = 60
	limits := map[string][]consumer.Option{
		"defaults":          nil,
		"MaxBytes":          {consumer.MaxBytes(10 * mB)},
		"MaxPartitionBytes": {consumer.MaxPartitionBytes(mB)},
	}
	for name, opts := range wiretest.QuickCases(t, limits, "defaults") {
		t.Run(name, func(t *testing.T) {
			withFleet(t, partitions, func(t *testing.T, fl *fleet) {
				fl.fill(partitions, 6*mB, batchesOf(2*kB))
				fl.link(20*time.Millisecond, 8*kB)
				c, last, seen := fl.remote().reader(opts...), time.Now(), map[int32]bool{}
				readBy(t, "Run", c, 1600, func(_ int, r consumer.Record) {
					assert.Less(t, time.Since(last), 30*time.Second, "no record within request.timeout.ms")
					last, seen[r.Partition] = time.Now(), true
				})
				require.Len(t, seen, partitions)
			}, threeLeaders)
		})
	}
}

func TestSizesThatAreSetDoNotFollowTheLink(t *testing.T) {
	const overhead = 200 // of a response, beside its records
	fields := func(c *consumer.Config) { c.MaxBytes, c.MaxPartitionBytes = mB, 300*kB }
	properties := map[string]string{"fetch.max.bytes": "52428800", "max.partition.fetch.bytes": "1048576"}
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		n := fl.fill(1, 4*mB, batchesOf(16*kB))
		cases := map[string]struct {
			opts []consumer.Option
			size int
		}{
			"options":    {[]consumer.Option{consumer.MaxBytes(50 << 20), consumer.MaxPartitionBytes(1 << 20)}, 1 << 20},
			"properties": {[]consumer.Option{consumer.Properties(properties)}, 1 << 20},
			"fields":     {[]consumer.Option{fields}, 300 * kB},
		}
		for name, c := range wiretest.QuickCases(t, cases, "options") {
			for _, rate := range []int{0, 8 * kB} {
				fl.link(20*time.Millisecond, rate)
				r := fl.remote()
				readBy(t, "Records", r.reader(c.opts...), n, nil)
				assert.InDelta(t, c.size, r.largestFetch(), overhead, "%s at %d bytes a second", name, rate)
			}
		}
	})
}

func TestFetchesGrowOnlyAsFarAsTheyMay(t *testing.T) {
	const overhead = 200
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		n := fl.fill(1, 24*mB, batchesOf(100*kB))
		cases := map[string]struct {
			roundTrip time.Duration
			client    []client.Option
			consumer  []consumer.Option
			each      time.Duration // for a record
			most      int
		}{
			"near": {most: 1 << 20},
			"MaxBytes": {roundTrip: time.Second, most: 3 * mB,
				consumer: []consumer.Option{consumer.MaxBytes(3 * mB)}},
			"a large budget": {roundTrip: time.Second, most: 2 * mB,
				client: []client.Option{client.MemoryBudget(128 * mB)}},
			"a budget": {roundTrip: time.Second, most: 1 << 20,
				client: []client.Option{client.MemoryBudget(8 * mB)}},
			"a small budget": {roundTrip: time.Second, most: mB / 4,
				client: []client.Option{client.MemoryBudget(mB)}},
			"a slow application": {roundTrip: 20 * time.Millisecond, each: 2 * time.Millisecond, most: 4 << 20},
			"MaxResponseBytes": {roundTrip: time.Second, most: 2 * mB,
				client: []client.Option{func(c *client.Config) { c.MaxResponseBytes = 4 * mB }}},
		}
		for name, c := range wiretest.QuickCases(t, cases, "near", "MaxBytes", "a budget") {
			fl.link(c.roundTrip, 0)
			r := fl.remote(c.client...)
			budget := r.Config().MemoryBudget
			readBy(t, "Records", r.reader(c.consumer...), n, func(count int, _ consumer.Record) {
				time.Sleep(c.each)
				if budget > 0 && count%100 == 0 {
					assert.LessOrEqual(t, r.Metrics().BudgetUsed, budget, name)
				}
			})
			assert.LessOrEqual(t, r.largestFetch(), c.most+overhead, name)
			assert.Greater(t, r.largestFetch(), c.most*3/4, name)
		}
	})
}

func TestATableLoadsInFewRoundTrips(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.fill(1, 30*mB, batchesOf(250*kB))
		fl.link(roundTrip, 0)
		began := time.Now()
		table, err := consumer.NewTable(t.Context(), fl.remote().Client, "orders", consumer.String, consumer.String)
		require.NoError(t, err)
		require.Len(t, maps.Collect(table.All()), 1)
		require.Less(t, time.Since(began), 20*roundTrip)
	})
}

func TestAShareConsumerGetsItsRecordsInTimeOnAThinLink(t *testing.T) {
	share(t, 0, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		fl := &fleet{t: t, k: k, cl: cl}
		fl.fill(1, 2*mB, batchesOf(4*kB))
		fl.link(20*time.Millisecond, 8*kB)
		r := fl.remote()
		readBy(t, "Records", sharer(t, r.Client), 1000, func(count int, rec consumer.Record) {
			assert.EqualValues(t, count-1, rec.Offset)
		})
		require.Less(t, r.largestFetch(), 15*8*kB, "half of the time for which its records are locked")
	})
}

func TestAConsumerThatIsNotReadLeavesTheBudgetToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const records = 300
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("in", 3))
		cl, err := client.New(client.Cluster(k), client.MemoryBudget(16<<20))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range int32(records) {
			_, err := p.Send(t.Context(), producer.Record{Topic: "in", Value: make([]byte, 100_000)}.To(i%3))
			require.NoError(t, err)
		}
		k.Net().Delay(10*time.Millisecond, fakebroker.Clients)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, left := range []int{records / 3, records} {
			c, err := consumer.New(cl, consumer.Assign("in", 0, 1, 2), consumer.From(consumer.Earliest))
			require.NoError(t, err)
			for _, err := range c.Records(ctx) {
				require.NoError(t, err)
				left--
				if left == 0 {
					break
				}
			}
			require.Zero(t, left)
			time.Sleep(5 * time.Second) // it fetches ahead
		}
	})
}
