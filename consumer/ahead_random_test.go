package consumer_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A seed draws a topic and a program, which runs with one core and with several. For each partition, both runs must
// get the same records, errors and callbacks. The order between partitions depends on timing, and is not compared.
func TestDecompressionAheadChangesNothing(t *testing.T) {
	var openedAhead int64
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 6, 200))
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			partitions := 1 + r.IntN(4)
			withFleet(t, partitions, func(t *testing.T, fl *fleet) {
				d := drawProgram(r, fl, partitions)
				without, with := d.run(1), d.run(2+r.IntN(15))
				require.Equal(t, without.traces, with.traces, "%s, budget %d, rebalances %v", d.way, d.budget, d.rebalances)
				require.Zero(t, without.ahead.Load())
				openedAhead += with.ahead.Load()
			})
		})
	}
	t.Logf("%d batches were opened ahead", openedAhead)
	if len(seeds) > 5 {
		require.Positive(t, openedAhead)
	}
}

// A drawnProgram reads "orders". What it does depends only on the offsets that it gets.
type drawnProgram struct {
	fl         *fleet
	seed       uint64
	way        string
	budget     int64
	opts       []consumer.Option
	rebalances bool // another member comes and goes; the program then does not seek, since the group may drop a seek
	corrupts   bool

	last    []int64        // for each partition, the offset of its last record
	aborted map[int64]bool // the producers whose transaction was aborted
}

func drawProgram(r *rand.Rand, fl *fleet, partitions int) *drawnProgram {
	d := &drawnProgram{fl: fl, seed: r.Uint64(), aborted: map[int64]bool{}, rebalances: r.IntN(3) == 0}
	d.way = []string{"Records", "Records", "Poll", "Batches", "Run"}[r.IntN(5)]
	d.corrupts = d.way != "Run" && r.IntN(2) == 0 // Run would end, with the other partitions anywhere
	d.budget = []int64{0, 0, 1 << 20, 4 << 20, 64 << 20}[r.IntN(5)]
	d.opts = []consumer.Option{consumer.Isolation(consumer.ReadCommitted), consumer.MaxPartitionBytes(64 << 10 << r.IntN(5))}
	if r.IntN(2) == 0 {
		d.opts = append(d.opts, consumer.ReuseMemory())
	}

	for i := range 2 + r.IntN(4) {
		d.writeTransaction(r, i, partitions)
	}
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	for i := range int32(partitions) {
		ack, err := p.Send(fl.t.Context(), producer.Record{Topic: "orders", Key: []byte("k")}.To(i))
		require.NoError(fl.t, err)
		d.last = append(d.last, ack.Offset)
	}
	require.NoError(fl.t, p.Close())
	return d
}

// writeTransaction writes some 400 KiB in one codec, with batches of one size and a compression ratio that may change.
func (d *drawnProgram) writeTransaction(r *rand.Rand, i, partitions int) {
	t, ctx := d.fl.t, d.fl.t.Context()
	batch := 2 << 10 << r.IntN(7)
	codec := producer.Codec(compress.Codec(r.IntN(5)).String())
	s, err := txn.New(ctx, d.fl.cl, fmt.Sprint("writer-", i),
		txn.Producer(producer.Compression(codec), producer.BatchSize(batch), producer.Linger(time.Second)))
	require.NoError(t, err)
	defer s.Close()
	tx, err := s.Begin(ctx)
	require.NoError(t, err)

	size, padding := batch/(1+r.IntN(3))+1, 0
	for written := 0; written < 400<<10; written += size {
		if r.IntN(30) == 0 {
			padding = r.IntN(4) * size
		}
		value := append(thirdRandom(r, size), make([]byte, padding)...)
		to := r.Int32N(int32(partitions))
		require.NoError(t, tx.Submit(ctx, producer.Record{Topic: "orders", Key: []byte("k"), Value: value}.To(to), nil))
	}

	require.NoError(t, tx.Flush(ctx))
	if r.IntN(4) > 0 {
		require.NoError(t, tx.Commit(ctx))
		return
	}
	id, _ := s.Producer()
	d.aborted[id] = true
	require.NoError(t, tx.Abort(ctx))
}

// dice returns the same numbers for the same place in both runs.
func (d *drawnProgram) dice(a, b int64) *rand.Rand {
	return rand.New(rand.NewPCG(d.seed+uint64(a)<<32, uint64(b)))
}

// A programRun is one run of a drawnProgram.
type programRun struct {
	*drawnProgram
	c      *consumer.Consumer
	finish context.CancelFunc
	ahead  atomic.Int64
	timers sync.WaitGroup

	mu        sync.Mutex
	traces    [][]string
	finished  map[int32]bool
	seeks     map[int32]int
	lastBatch map[int32]client.BatchEvent
	inBatch   map[[2]int64]client.BatchEvent // by partition and offset, as the interceptor has seen it
	readers   map[string]bool                // the goroutines that have run OnBatch
}

func (d *drawnProgram) run(cores int) *programRun {
	t := d.fl.t
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	p := &programRun{drawnProgram: d, finish: cancel, traces: make([][]string, len(d.last)), finished: map[int32]bool{},
		seeks: map[int32]int{}, lastBatch: map[int32]client.BatchEvent{}, inBatch: map[[2]int64]client.BatchEvent{}, readers: map[string]bool{}}
	cl, err := client.New(client.Cluster(d.fl.k), client.MemoryBudget(d.budget), client.OnBatch(p.onBatch),
		client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	defer cl.Close()

	group := []consumer.Option{consumer.Group(fmt.Sprint("cores-", cores)), consumer.Topics("orders"), consumer.From(consumer.Earliest),
		consumer.GroupProtocol("classic"), consumer.HeartbeatInterval(100 * time.Millisecond)}
	p.c, err = consumer.New(cl, slices.Concat(group, d.opts, []consumer.Option{withProcessor(cores, p.open), consumer.Intercept(p.intercept)})...)
	require.NoError(t, err)
	if d.rebalances {
		p.timers.Go(func() { p.comeAndGo(ctx, group) })
	}

	p.read(ctx)
	require.Len(t, p.finished, len(d.last), "%s has stalled with %d cores", d.way, cores)
	require.LessOrEqual(t, len(p.readers), 1, "OnBatch runs on the reader's goroutine")
	p.timers.Wait()
	require.NoError(t, p.c.Close())
	time.Sleep(time.Second) // until the last fetch has returned its reservation
	require.Zero(t, budgetUsed(p.c))
	require.Zero(t, seam.BudgetOf(cl).Resident().Load())
	return p
}

// comeAndGo is a member that takes partitions for a while, and processes no record.
func (p *programRun) comeAndGo(ctx context.Context, group []consumer.Option) {
	for r := p.dice(-1, 0); ctx.Err() == nil; {
		time.Sleep(time.Duration(r.IntN(2000)) * time.Millisecond)
		other, err := consumer.New(p.fl.cl, group...)
		if !assert.NoError(p.fl.t, err) {
			return
		}
		other.PauseAll()
		stay, leave := context.WithTimeout(ctx, time.Second)
		_, err = other.Poll(stay, 1)
		leave()
		assert.Error(p.fl.t, err)
		assert.NoError(p.fl.t, other.Close())
	}
}

// open takes a random time, and finds some batches damaged.
func (p *programRun) open(it *record.Iterator, batch []byte, o record.ReadOptions) error {
	h, err := record.ParseHeader(batch)
	assert.NoError(p.fl.t, err)
	assert.False(p.fl.t, p.aborted[h.ProducerID] || h.Control(), "offset %d is opened, but the reader skips it", h.BaseOffset)
	if isAhead(o) {
		p.ahead.Add(1)
	}

	r := p.dice(int64(len(batch)), h.BaseOffset)
	time.Sleep(time.Duration(r.IntN(3)) * time.Millisecond)
	if !p.corrupts || !h.Transactional() || h.Codec() == compress.None || r.IntN(40) > 0 {
		return it.Reset(batch, o)
	}
	damaged := bytes.Clone(batch)
	clear(damaged[record.HeaderSize : record.HeaderSize+8])
	if r.IntN(2) == 0 { // the checksum holds, so the codec has to notice
		binary.BigEndian.PutUint32(damaged[17:], crc32.Checksum(damaged[21:], crc32.MakeTable(crc32.Castagnoli)))
	}
	return it.Reset(damaged, o)
}

func (p *programRun) onBatch(e client.BatchEvent) {
	id := goroutine.ID()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastBatch[e.Partition] = e
	p.readers[id] = true
}

func (p *programRun) intercept(r *consumer.Record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inBatch[[2]int64{int64(r.Partition), r.Offset}] = p.lastBatch[r.Partition]
}

func (p *programRun) read(ctx context.Context) {
	switch p.way {
	case "Records":
		for r, err := range p.c.Records(ctx) {
			if err == nil {
				p.steer(p.got(r))
			}
			p.failed(ctx, err)
		}
	case "Poll":
		for ctx.Err() == nil {
			list, err := p.c.Poll(ctx, 1) // with more, a seek would follow a number of records that depends on timing
			for _, r := range list {
				p.steer(p.got(r))
			}
			p.failed(ctx, err)
		}
	case "Batches":
		for b, err := range p.c.Batches(ctx) {
			var last consumer.Record
			for r := range b.Records() {
				last = p.got(r)
			}
			if last.Topic != "" {
				p.steer(last)
			}
			p.failed(ctx, err)
		}
	case "Run":
		p.failed(ctx, p.c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			p.steer(p.got(r))
			return nil
		}))
	}
}

func (p *programRun) got(r consumer.Record) consumer.Record {
	time.Sleep(time.Duration(p.dice(-2, r.Offset).IntN(8)) * time.Millisecond) // meanwhile its bytes must not change
	p.mu.Lock()
	defer p.mu.Unlock()
	batch := p.inBatch[[2]int64{int64(r.Partition), r.Offset}]
	p.traces[r.Partition] = append(p.traces[r.Partition], fmt.Sprint(r.Offset, crc32.ChecksumIEEE(r.Value), batch))
	if r.Offset == p.last[r.Partition] {
		p.finishPartition(r.Partition)
	}
	return r
}

// finishPartition ends the run after the last partition. p.mu is held.
func (p *programRun) finishPartition(partition int32) {
	p.finished[partition] = true
	if len(p.finished) == len(p.last) {
		p.finish()
	}
}

// steer may seek or pause after a record.
func (p *programRun) steer(r consumer.Record) {
	dice, where := p.dice(int64(r.Partition), r.Offset), r.TopicPartition()
	maySeek := p.way != "Run" && !p.rebalances && r.Offset < p.last[r.Partition]
	switch n := dice.IntN(40); {
	case n == 0 && maySeek && p.seeks[r.Partition] < 3:
		p.seeks[r.Partition]++
		assert.NoError(p.fl.t, p.c.Seek(where, consumer.AtOffset(dice.Int64N(p.last[r.Partition]))))
	case n == 1 && p.c.Pause(where) == nil:
		p.timers.Go(func() {
			time.Sleep(time.Duration(dice.IntN(3000)) * time.Millisecond)
			_ = p.c.Resume(where) // another member may have the partition now
		})
	}
}

// failed notes a corrupt batch, and skips it if the program may seek. Any other error is the end of the run, or a bug.
func (p *programRun) failed(ctx context.Context, err error) {
	corrupt, ok := errors.AsType[*consumer.CorruptError](err)
	if !ok {
		assert.True(p.fl.t, err == nil || errors.Is(err, ctx.Err()), "%v", err)
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.finished[corrupt.Partition] { // it has halted again after a rebalance
		return
	}
	p.traces[corrupt.Partition] = append(p.traces[corrupt.Partition], err.Error())
	if p.rebalances {
		p.finishPartition(corrupt.Partition)
		return
	}
	assert.NoError(p.fl.t, p.c.Seek(corrupt.TopicPartition, consumer.AtOffset(corrupt.Next)))
}
