package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests are about decompression ahead of the reader.

func withProcessor(cores int, open ahead.Opener) consumer.Option {
	return func(c *consumer.Config) { hooks.ForTests.SetProcessor(c, ahead.Processor{Cores: cores, Open: open}) }
}

// isAhead reports whether a batch is opened for the cache. The reader itself has the consumer's whole limit.
func isAhead(o record.ReadOptions) bool { return o.Limit < compress.ClientLimit }

// processor is a machine on which a batch takes virtual time to open.
type processor struct {
	cores chan struct{}
	takes time.Duration

	opened, ahead    atomic.Int64 // all batches, and those for the cache
	bytes, allocated atomic.Int64 // of all results, and of their buffers that are new
	buffers          sync.Map     // their first bytes
}

func newProcessor(cores int, takes time.Duration) *processor {
	return &processor{cores: make(chan struct{}, cores), takes: takes}
}

func (p *processor) option() consumer.Option { return withProcessor(cap(p.cores), p.open) }

func (p *processor) open(it *record.Iterator, batch []byte, o record.ReadOptions) error {
	p.cores <- struct{}{}
	time.Sleep(p.takes)
	<-p.cores

	p.opened.Add(1)
	if isAhead(o) {
		p.ahead.Add(1)
	}
	err := it.Reset(batch, o)
	if result := it.Decompressed(); len(result) > 0 {
		p.bytes.Add(int64(len(result)))
		if _, known := p.buffers.Swap(weak.Make(&result[0]), true); !known {
			p.allocated.Add(int64(cap(result)))
		}
	}
	return err
}

// thirdRandom returns a value that compresses to about a third.
func thirdRandom(r *rand.Rand, size int) []byte {
	value := make([]byte, size)
	for i := range size / 3 {
		value[i] = byte(r.Uint32())
	}
	return value
}

func seal(t testing.TB, b *record.Builder, codec compress.Codec) []byte {
	if codec == compress.None {
		return b.Seal(record.NoProducer())
	}
	c, err := compress.NewCompressor(codec, compress.DefaultLevel)
	require.NoError(t, err)
	return b.SealCompressed(nil, record.NoProducer(), c)
}

// recordsPerBatch is how many records a batch of appendBacklog has.
const recordsPerBatch = 4

// appendBacklog writes batches of that size, before compression, to the partitions of "t". It returns their records.
func appendBacklog(t testing.TB, k *logpeer.Cluster, codec compress.Codec, partitions int32, batches, size int) int {
	r, b := rand.New(rand.NewPCG(1, 2)), record.NewBuilder(nil)
	for range recordsPerBatch {
		b.Append(0, nil, thirdRandom(r, size/recordsPerBatch), nil)
	}
	batch := seal(t, b, codec)
	for i := range int32(batches) {
		k.AppendBytes("t", i%partitions, slices.Clone(batch))
	}
	return batches * recordsPerBatch
}

func fromStart(opts ...consumer.Option) []consumer.Option {
	return append([]consumer.Option{consumer.Topics("t"), consumer.From(consumer.Earliest)}, opts...)
}

// skim reads n records, and keeps none.
func skim(t testing.TB, c *consumer.Consumer, n int) {
	t.Helper()
	for _, err := range c.Records(within(t, time.Hour)) {
		require.NoError(t, err)
		if n--; n == 0 {
			return
		}
	}
}

func budgetUsed(c *consumer.Consumer) int64 {
	used, _ := seam.BudgetOf(c.Client()).Used()
	return used
}

func TestSixteenCoresReadTwelveTimesAsFastAsOne(t *testing.T) {
	wiretest.LongTest(t)
	const batches = 600
	type shape struct {
		size   int
		client []client.Option
		opts   []consumer.Option
	}
	shapes := map[string]shape{
		"16 KiB":      {size: 16 << 10},
		"128 KiB":     {size: 128 << 10},
		"1 MiB":       {size: 1 << 20},
		"ReuseMemory": {size: 128 << 10, opts: []consumer.Option{consumer.ReuseMemory()}},
		"budget":      {size: 128 << 10, client: []client.Option{client.MemoryBudget(128 << 20)}},
	}
	for name, s := range wiretest.QuickCases(t, shapes, "ReuseMemory", "budget") {
		t.Run(name, func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, k *logpeer.Cluster) {
				k.Topic("t", slices.Repeat([]int32{1, 2, 3}, 8)...)
				batches := max(batches, batches*(128<<10)/s.size)
				records := appendBacklog(t, k, compress.Snappy, 24, batches, s.size)
				p := newProcessor(16, time.Millisecond)
				c := consumeWith(t, k, s.client, fromStart(append(s.opts, p.option())...)...)

				// The end of the backlog is not timed. Once some partitions of a broker are caught up, a fetch for those
				// alone waits there for 10 ms. That is a quarter of this test's time, and no number of cores shortens it.
				timed := batches * 9 / 10
				skim(t, c, recordsPerBatch)
				began := time.Now()
				skim(t, c, timed*recordsPerBatch)
				oneCore := time.Duration(timed) * p.takes // see TestOneCoreOpensEachBatchInTurn
				speedup := float64(oneCore) / float64(time.Since(began))
				t.Logf("%.1f times as fast", speedup)
				require.GreaterOrEqual(t, speedup, 12.0)

				skim(t, c, records-(1+timed)*recordsPerBatch)
				require.EqualValues(t, batches, p.opened.Load(), "no batch is opened twice")
			})
		})
	}
}

func TestOneCoreOpensEachBatchInTurn(t *testing.T) {
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("t", 1, 1)
		records := appendBacklog(t, k, compress.Snappy, 2, 40, 128<<10)
		p := newProcessor(1, time.Millisecond)
		c := consume(t, k, fromStart(p.option())...)
		skim(t, c, 1)
		began := time.Now()
		skim(t, c, records-1)
		require.Equal(t, 39*p.takes, time.Since(began))
		require.Zero(t, p.ahead.Load())
	})
}

func TestNothingIsOpenedAheadWhereThatCannotHelp(t *testing.T) {
	for name, c := range map[string]struct {
		codec         compress.Codec
		batches, size int
	}{
		"uncompressed": {compress.None, 40, 128 << 10},
		"live":         {compress.Zstd, 20, 16 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
				k.Topic("t", 1, 1)
				p := newProcessor(16, time.Millisecond)
				reader := consume(t, k, fromStart(p.option())...)
				for range 3 {
					skim(t, reader, appendBacklog(t, k, c.codec, 2, c.batches, c.size))
				}
				require.EqualValues(t, 3*c.batches, p.opened.Load())
				require.Zero(t, p.ahead.Load())
			})
		})
	}
}

func TestNoBatchIsOpenedBeyondTheEndOfALoop(t *testing.T) {
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("t", 1, 1)
		appendBacklog(t, k, compress.Lz4, 2, 40, 64<<10)
		p := newProcessor(16, time.Millisecond)
		c := consume(t, k, consumer.Assign("t", 0, 1), consumer.From(consumer.Earliest), p.option())
		for _, err := range c.RecordsUntil(t.Context(), map[consumer.TopicPartition]int64{tp("t", 0): 10 * recordsPerBatch}) {
			require.NoError(t, err)
		}
		time.Sleep(time.Second)
		require.EqualValues(t, 10+1, p.opened.Load(), "the reader itself finds the end in the next batch")
		require.Positive(t, p.ahead.Load())
	})
}

// The loop has ended, so no reader comes back to free anything.
func TestASeekALostPartitionAndCloseFreeWhatWasOpenedAhead(t *testing.T) {
	const budget = 64 << 20
	for name, drop := range map[string]func(c *consumer.Consumer) error{
		"seek":   func(c *consumer.Consumer) error { return c.SeekToEnd() },
		"remove": func(c *consumer.Consumer) error { return c.Remove(tp("t", 0), tp("t", 1)) },
		"close":  (*consumer.Consumer).Close,
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 2, func(t *testing.T, k *logpeer.Cluster) {
				k.Topic("t", 1, 2) // so each partition always has a response of its own
				appendBacklog(t, k, compress.Lz4, 2, 40, 128<<10)
				resident := map[int][2]int64{}
				for _, cores := range []int{1, 16} {
					c := consumeWith(t, k, []client.Option{client.MemoryBudget(budget)},
						consumer.Assign("t", 0, 1), consumer.From(consumer.Earliest), newProcessor(cores, 0).option())
					for range 2 { // the second time, both responses are there
						skim(t, c, 2*recordsPerBatch)
						synctest.Wait()
					}
					before := seam.BudgetOf(c.Client()).Resident().Load()
					require.NoError(t, drop(c))
					synctest.Wait()
					resident[cores] = [2]int64{before, seam.BudgetOf(c.Client()).Resident().Load()}
					require.NoError(t, c.Close())
					time.Sleep(time.Second) // until the last fetch has returned its reservation
					require.Zero(t, budgetUsed(c))
				}

				window := resident[16][0] - resident[1][0]
				require.Greater(t, window, int64(1<<20), "it counts against the budget")
				require.LessOrEqual(t, window, int64(budget/16))
				require.Equal(t, resident[1][1], resident[16][1])
			})
		})
	}
}

// Real batches have any size, some compress far better than others, and the reader often runs out of responses.
func TestWithReuseMemoryUnevenBatchesTakeLittleNewMemory(t *testing.T) {
	codecs := map[string]compress.Codec{"zstd": compress.Zstd, "lz4": compress.Lz4, "gzip": compress.Gzip, "snappy": compress.Snappy}
	for name, codec := range wiretest.QuickCases(t, codecs, "lz4") {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
				k.Topic("t", 1, 1)
				r := rand.New(rand.NewPCG(1, 2))
				var batches [][]byte
				for i := range 40 {
					value := thirdRandom(r, 2<<10<<r.IntN(7)+r.IntN(20<<10))
					if i%20 == 0 {
						clear(value)
					}
					b := record.NewBuilder(nil)
					b.Append(0, nil, value, nil)
					batches = append(batches, seal(t, b, codec))
				}

				p := newProcessor(4, time.Millisecond)
				c := consume(t, k, fromStart(p.option(), consumer.ReuseMemory())...)
				for round := range 30 {
					if round == 15 { // by now the window has its buffers
						p.bytes.Store(0)
						p.allocated.Store(0)
					}
					for range 60 {
						k.AppendBytes("t", r.Int32N(2), slices.Clone(batches[r.IntN(len(batches))]))
					}
					skim(t, c, 60)
				}
				t.Logf("%d of %d batches ahead; %d of %d bytes are new", p.ahead.Load(), p.opened.Load(), p.allocated.Load(), p.bytes.Load())
				require.Greater(t, p.ahead.Load(), p.opened.Load()/4)
				require.Less(t, p.allocated.Load(), p.bytes.Load()/3)
			})
		})
	}
}

// Reservations are several times the size of their batches. When they fill the window, its buffers must still be reused.
func TestWithReuseMemoryAWindowAtItsLimitTakesLittleNewMemory(t *testing.T) {
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("t", 1, 1, 1, 1)
		records := appendBacklog(t, k, compress.Snappy, 4, 600, 128<<10)
		p := newProcessor(8, time.Millisecond)
		c := consumeWith(t, k, []client.Option{client.MemoryBudget(64 << 20)}, fromStart(p.option(), consumer.ReuseMemory())...)
		for _, err := range c.Records(within(t, time.Hour)) {
			require.NoError(t, err)
			time.Sleep(time.Duration(records/100%2) * 200 * time.Microsecond) // the window fills and empties in turn
			if records--; records == 0 {
				break
			}
		}
		require.Greater(t, p.ahead.Load(), int64(300))
		require.Less(t, p.allocated.Load(), int64(64<<20/16+1<<20), "no more than one window")
	})
}

func TestAProgramThatSeeksAllTheTimeWastesLittle(t *testing.T) {
	wiretest.LongTest(t)
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("t", 1)
		appendBacklog(t, k, compress.Snappy, 1, 40, 64<<10)
		opened := map[int]int64{}
		for _, cores := range []int{1, 4} {
			p := newProcessor(cores, 0)
			c := consume(t, k, fromStart(p.option())...)
			for range 300 {
				skim(t, c, 5*recordsPerBatch)
				synctest.Wait()
				require.NoError(t, c.SeekToBeginning())
			}
			opened[cores] = p.opened.Load()
		}
		require.Greater(t, opened[4], opened[1])
		require.Less(t, opened[4], opened[1]*115/100)
	})
}

// runBacklog lets Run handle a backlog of batches with one record of 64 KiB. The records of a partition have one key. It
// returns the time from the first call on.
func (fl *fleet) runBacklog(p *processor, partitions, batches int32, call time.Duration, opts ...client.Option) time.Duration {
	t := fl.t
	writer, err := producer.New(fl.cl, producer.Compression(producer.Snappy), producer.BatchSize(16<<10))
	require.NoError(t, err)
	value := append(thirdRandom(rand.New(rand.NewPCG(1, 2)), 16<<10), make([]byte, 48<<10)...) // as JSON with zstd
	for i := range batches {
		_, err := writer.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("k"), Value: value}.To(i%partitions))
		require.NoError(t, err)
	}
	require.NoError(t, writer.Close())

	cl, err := client.New(append(opts, client.Cluster(fl.k))...)
	require.NoError(t, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), p.option())
	require.NoError(t, err)

	ctx, stop := context.WithTimeout(t.Context(), time.Hour)
	defer stop()
	var calls atomic.Int32
	var began, ended time.Time
	err = c.Run(ctx, func(context.Context, consumer.Record) error {
		switch calls.Add(1) {
		case 1:
			began = time.Now()
		case batches:
			ended = time.Now()
			stop()
		}
		time.Sleep(call)
		return nil
	})
	require.Equal(t, batches, calls.Load(), "%v", err)
	return ended.Sub(began)
}

// Run pauses a partition whenever its buffer is full, and then reads another.
func TestTheShortPausesOfRunWasteLittle(t *testing.T) {
	wiretest.LongTest(t)
	for name, budget := range map[string]int64{"no budget": 0, "budget": 32 << 20} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 6, func(t *testing.T, fl *fleet) {
				const batches = 600
				p := newProcessor(4, 100*time.Microsecond)
				fl.runBacklog(p, 6, batches, time.Millisecond, client.MemoryBudget(budget))
				require.Positive(t, p.ahead.Load())
				require.LessOrEqual(t, p.opened.Load(), int64(batches+batches/16))
			})
		})
	}
}

// No partition's worker keeps up with the cores, so the reader goes back and forth between most of the partitions.
func TestRunScalesWhileItsPartitionsTakeTurns(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 12, func(t *testing.T, fl *fleet) {
		const batches = 2400
		p := newProcessor(16, time.Millisecond)
		took := fl.runBacklog(p, 12, batches, 500*time.Microsecond)
		speedup := float64(batches*p.takes) / float64(took)
		t.Logf("%.1f times as fast", speedup)
		require.GreaterOrEqual(t, speedup, 9.0)
	})
}

func TestAShareGroupDecompressesAResponseOnAllCores(t *testing.T) {
	share(t, 0, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		const records = 1000
		writer, err := producer.New(cl, producer.Compression(producer.Snappy), producer.BatchSize(64<<10))
		require.NoError(t, err)
		r := rand.New(rand.NewPCG(1, 2))
		var values [][]byte
		for range records {
			values = append(values, thirdRandom(r, 8<<10))
			require.NoError(t, writer.Submit(t.Context(), producer.Record{Topic: "orders", Value: values[len(values)-1]}, nil))
		}
		require.NoError(t, writer.Close())

		p := newProcessor(8, time.Millisecond)
		c := sharer(t, cl, p.option(), func(c *consumer.Config) { c.Group.AcquireMode = "batch_optimized" })
		defer c.Close()
		var got [][]byte
		for r, err := range c.Records(within(t, time.Minute)) {
			require.NoError(t, err)
			if got = append(got, r.Value); len(got) == records {
				break
			}
		}
		require.Equal(t, values, got)
		require.Greater(t, p.ahead.Load(), p.opened.Load()*3/4)
	})
}

// Among ordinary batches are some that expand a thousandfold. With OTTLA_EFFORT=full they have the 64 MiB of the limit.
func TestHugeBatchesAreLeftToTheReader(t *testing.T) {
	wiretest.LongTest(t)
	size := wiretest.Effort(t, 24<<20, 64<<20-1024)
	codecs := map[string]compress.Codec{"zstd": compress.Zstd, "lz4": compress.Lz4, "gzip": compress.Gzip, "snappy": compress.Snappy}
	for name, codec := range wiretest.QuickCases(t, codecs, "zstd") {
		t.Run(name, func(t *testing.T) {
			b := record.NewBuilder(nil)
			value := make([]byte, size)
			copy(value, thirdRandom(rand.New(rand.NewPCG(1, 2)), 3*size/900))
			b.Append(0, nil, value, nil)
			huge := seal(t, b, codec)

			bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
				k.Topic("t", 1)
				records := appendBacklog(t, k, codec, 1, 8, 64<<10)
				for range 6 {
					k.AppendBytes("t", 0, slices.Clone(huge))
				}
				one, many := peakHeap(t, k, 1, records+6), peakHeap(t, k, 64, records+6)
				t.Logf("%d MiB with one core, %d MiB with 64", one>>20, many>>20)
				require.Less(t, many, one+ahead.MaxBytes)
			})
		})
	}
}

// peakHeap returns the most live memory that a consumer has at any record, once its other goroutines are idle.
func peakHeap(t *testing.T, k *logpeer.Cluster, cores, records int) (peak uint64) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
	c := consume(t, k, fromStart(consumer.MaxPartitionBytes(32<<20))...)
	defer c.Close()
	for r, err := range c.Records(t.Context()) {
		require.NoError(t, err)
		if r.Offset%recordsPerBatch == 0 || len(r.Value) > 1<<20 {
			synctest.Wait()
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			peak = max(peak, m.HeapAlloc)
		}
		if records--; records == 0 {
			return peak
		}
	}
	panic(fmt.Sprint(records, " records are missing"))
}
