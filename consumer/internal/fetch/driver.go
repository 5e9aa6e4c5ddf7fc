package fetch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// Options are the settings of a Driver.
type Options struct {
	Client          *client.Client
	Machine         machine.Config
	MinBytes        int32
	ReadCommitted   bool
	Rack            string
	Group           string // for metrics and waits
	CheckCRC        bool
	ChosenMaxBytes  int // fetch.max.bytes, before a budget has lowered it in Machine
	MaxDecompressed int // of one batch, in bytes
	Decompressor    *compress.Decompressor
	Processor       ahead.Processor
	// Reuse recycles the buffers of fetch responses, except those for which Reading.Keep was called.
	Reuse bool
	// Notice is called for each event, in order, from the driver's goroutine. It must not block, and may be nil.
	Notice func(machine.Notice)
}

// Driver owns a machine.Fetcher and carries out its effects. Its methods are safe for concurrent use, and only Close
// blocks.
type Driver struct {
	account
	reservations
	reports

	opts     Options
	cl       *client.Client
	onBatch  []func(client.BatchEvent)
	maxGrown int             // the most that a window may grow a fetch to
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	stop     func()         // stops the callbacks for metadata changes
	class    seam.Purpose   // dedicated connections, so that long-polling fetches delay no other requests
	free     func()         // releases class
	cache    *ahead.Cache   // batches that are decompressed ahead of the reader
	group    sync.WaitGroup // the planning goroutine, one for each fetch that waits for memory, and those of cache

	mu      sync.Mutex // held for steps of the machine and short updates, never while waiting
	machine *machine.Fetcher
	cells   map[machine.TopicPartition]*Cell
	topics  topicStocks
	brokers int                             // of the cluster
	ends    map[machine.TopicPartition]End  // see Reader.Until; nil: read for ever
	gone    map[machine.TopicPartition]bool // partitions in ends that were removed since
	queue   queue
	current *item // the chunk that the reader has taken from the queue, or nil
	todo    machine.Effects
	adding  int // see AddTogether
	closed  bool

	contacted map[int32]bool // brokers that Connect has seen
	toConnect []int32        // those of them that the driver's goroutine has yet to connect to

	lastArrival time.Time              // when a slow response last made progress
	slow        map[int32]slowResponse // by broker

	parked          []*machine.Fetch // planned, and waiting for the application to catch up; at most one for each broker
	onlySmall       bool             // memory.Decision.OnlySmall of the last plan
	holdsTopicsBack bool             // see watchTopics
	evicted         map[*Cell]bool   // partitions evicted at their end offset; see resumeEvicted
	arrival         atomic.Bool      // see TakeArrival
}

// New starts a driver: one goroutine, which Close ends.
func New(o Options) *Driver {
	ctx, cancel := context.WithCancel(context.Background())
	d := &Driver{
		opts: o, cl: o.Client, ctx: ctx, cancel: cancel,
		machine: machine.New(o.Machine), cells: map[machine.TopicPartition]*Cell{}, evicted: map[*Cell]bool{},
		topics: topicStocks{}, onBatch: o.Client.Config().OnBatch, contacted: map[int32]bool{}, slow: map[int32]slowResponse{},
	}
	d.open(&o)
	d.reader = d.ready
	d.maxGrown = o.Client.Config().MaxResponseBytes / 2
	cache := ahead.Config{Open: o.Processor.Opener(), Options: o.readOptions(), Go: d.group.Go}
	if d.Budget() > 0 {
		d.maxGrown = int(min(int64(d.maxGrown), d.Budget()/grownShare))
		// These batches do not count as fetched ahead, or they would park the fetch that has to arrive before they run out.
		cache.Charge = func(bytes int64) { d.add(inBudget|inResident, bytes) }
	}
	d.cache = ahead.New(cache)
	d.class, d.free = seam.Lane(d.cl, seam.Fetch)
	d.group.Go(d.run) // ends with d.ctx
	d.stop = seam.OnTopology(d.cl, func(t *client.Topology) { d.Step(machine.TopologyChanged{View: view{t}}) })
	return d
}

// Step passes an event to the machine. The reader sees the result before Step returns: after a seek it delivers no old
// record. The driver's goroutine sends the requests later.
func (d *Driver) Step(ev machine.Event) {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return
	}
	wake, ready := d.step(ev)
	d.mu.Unlock()
	if wake {
		switch ev.(type) {
		case machine.Added, machine.Removed, machine.Sought, machine.Paused, machine.Resumed:
			signal(d.changed) // see GatherFor
		default:
			signal(d.wake)
		}
	}
	if ready {
		signal(d.ready)
	}
}

// step is Step with d.mu held.
func (d *Driver) step(ev machine.Event) (wake, ready bool) {
	switch ev := ev.(type) {
	case machine.Added:
		if d.cells[ev.TopicPartition] == nil {
			c := newCell(ev.TopicPartition)
			c.Meter = seam.MeterOf(d.cl).Topic(c.Topic, d.opts.Group)
			d.severalTopics.Store(d.topics.join(c))
			d.setEnd(c)
			c.setPaused(ev.Paused)
			d.cells[ev.TopicPartition] = c
		}
	case machine.Sought:
		if c := d.cells[ev.TopicPartition]; c != nil {
			c.setPosition(nowhere) // unknown until the machine reports the new one
			c.err = nil
		}
	case machine.Paused:
		if c := d.cells[ev.TopicPartition]; c != nil {
			c.setPaused(true)
		}
	case machine.Resumed:
		if c := d.cells[ev.TopicPartition]; c != nil && c.paused() {
			c.setPaused(false)
			d.queue.resumed()
			ready = true // its buffered records may be delivered again
		}
	case machine.TopologyChanged:
		if v, ok := ev.View.(view); ok {
			d.brokers = len(v.t.Brokers)
		}
		ready = d.markReplacedEnds()
	}
	eff := d.machine.Step(time.Now(), ev)
	for _, v := range eff.Voided { // drop obsolete data at once, to free its memory
		if c := d.cells[v.TopicPartition]; c != nil {
			c.void(v.Generation)
			d.dropItems(c, func(it *item) bool { return c.stale(it.Generation) })
		}
	}
	if it := d.current; it != nil && it.cell.stale(it.Generation) { // the reader may not come back for a long time
		d.dropAhead(it)
	}
	for _, n := range eff.Notices {
		if replaced, ok := n.Err.(*machine.ReplacedError); ok && n.Kind == machine.NoticeReplaced {
			if c := d.cells[n.TopicPartition]; c != nil && c.TopicID().IsZero() { // it started at an offset and has read nothing
				c.setTopic(replaced.Old)
			}
		}
	}
	for _, del := range eff.Deliver {
		ready = d.deliver(del) || ready
	}
	if len(d.reserving) > 0 {
		d.evictAfter(ev)
	}
	if gone, ok := ev.(machine.Removed); ok && d.cells[gone.TopicPartition] != nil {
		if d.ends != nil {
			d.gone[gone.TopicPartition] = true
			ready = true
		}
		d.severalTopics.Store(d.topics.leave(d.cells[gone.TopicPartition]))
		delete(d.cells, gone.TopicPartition)
	}
	return d.queueEffects(&eff) || d.mayUnpark() || d.rationIsOver(), ready
}

// queueEffects queues requests and notices for the driver's goroutine, and reports whether that has work.
func (d *Driver) queueEffects(eff *machine.Effects) bool {
	t := &d.todo
	t.Notices = append(t.Notices, eff.Notices...)
	t.Track = append(t.Track, eff.Track...)
	t.Untrack = append(t.Untrack, eff.Untrack...)
	t.Leaders = append(t.Leaders, eff.Leaders...)
	t.Lookups = append(t.Lookups, eff.Lookups...)
	t.Fetches = append(t.Fetches, eff.Fetches...)
	t.Refresh = t.Refresh || eff.Refresh
	t.Wake = t.Wake || eff.Wake
	return t.Wake || t.Refresh || len(t.Notices)+len(t.Track)+len(t.Untrack)+len(t.Leaders)+len(t.Lookups)+len(t.Fetches) > 0
}

// dropItems drops a partition's queued items for which goes returns true.
func (d *Driver) dropItems(c *Cell, goes func(*item) bool) {
	for _, it := range slices.Backward(c.items) { // a removal moves only the later ones
		if goes(it) {
			d.queue.remove(it)
			d.drop(it)
		}
	}
}

// drop releases the memory of a delivery that will not be read.
func (d *Driver) drop(it *item) {
	if it.reading != nil {
		it.reading.freeBatch()
	}
	it.cell.leave(it.Generation)
	if it.Chunk != nil {
		d.dropAhead(it)
		it.cell.addFetched(-len(it.Chunk.Records))
		responseOf(it.Chunk).refer(-byReader)
	}
}

// dropAhead frees what was decompressed ahead of a chunk. Call it before the chunk leaves its response. d.mu is held.
func (d *Driver) dropAhead(it *item) {
	if it.scout != nil && d.cache.Drop(it.scout.source) {
		responseOf(it.Chunk).kept.Store(true)
	}
}

// deliver queues a delivery for the reader. A new position with nothing queued before it is applied at once, so that
// Position reports it even if the application does not read.
func (d *Driver) deliver(del machine.Delivery) (ready bool) {
	c := d.cells[del.TopicPartition]
	if c == nil {
		return false
	}
	if del.Moved != nil && c.pending == 0 {
		c.move(*del.Moved, del.TopicID)
		return d.ends != nil // the new position may be the loop's end offset
	}
	if del.Failure != nil {
		seam.MeterOf(d.cl).FetchErrors.Add(1)
		if del.Failure.Halted {
			c.err = del.Failure.Err
		}
	} else {
		c.err = nil
	}
	if del.Chunk != nil {
		d.noteArrival(c.topicStock)
		c.addFetched(len(del.Chunk.Records))
		responseOf(del.Chunk).refer(byReader)
	}
	c.pending++
	d.queue.pushBack(&item{cell: c, Delivery: del})
	return true
}

// noteArrival is called before a chunk is queued. d.mu is held.
func (d *Driver) noteArrival(t *topicStock) {
	if len(d.topics) == 1 {
		return
	}
	t.arrived = time.Now()
	if t.runnable.Load()+t.readable.Load() == 0 {
		d.arrival.Store(true)
	}
}

// TakeArrival reports whether records have arrived, since the last call, for one of several topics that had none ready.
// A pump that reads only when it runs out of records must read now, or they would wait for the other topics.
func (d *Driver) TakeArrival() bool { return d.arrival.Load() && d.arrival.Swap(false) }

// RepeatHalt queues the error of a halted partition again, because the application has not got it. Nothing else would
// inform the next call that reads. It ignores other errors, and a partition that has continued since.
func (d *Driver) RepeatHalt(f *Failed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.cells[f.TopicPartition]
	stillHalted := f.Halted && c != nil && errors.Is(c.err, f.Err)
	if !stillHalted || d.closed {
		return
	}
	c.pending++
	d.queue.pushBack(&item{cell: c, Delivery: machine.Delivery{TopicPartition: f.TopicPartition,
		Generation: uint32(c.state.Load() >> 1), Failure: &f.Failure}})
	signal(d.ready)
}

// setEnd copies a partition's end offset into its cell, which may be nil. d.mu is held.
func (d *Driver) setEnd(c *Cell) {
	switch {
	case c == nil:
	case d.ends == nil:
		c.end.Store(nil)
	default:
		c.end.Store(new(d.ends[c.TopicPartition]))
	}
}

// markReplacedEnds notes which topics were replaced since the loop began. d.mu is held.
func (d *Driver) markReplacedEnds() (marked bool) {
	for tp, e := range d.ends {
		if !e.replaced && e.OfOtherTopic(d.cl.Topology().Topic(tp.Topic)) {
			e.replaced, marked = true, true
			d.ends[tp] = e
			d.setEnd(d.cells[tp])
		}
	}
	return marked
}

// Close stops the driver. It closes the fetch sessions without waiting, and drops responses that arrive later. It
// returns when the driver's goroutines have ended, or ctx does.
func (d *Driver) Close(ctx context.Context) error {
	d.mu.Lock()
	if !d.closed {
		d.step(machine.Closed{})
		d.closed = true
		todo := d.todo
		d.todo = machine.Effects{}
		for !d.queue.empty() {
			it := d.queue.head
			d.queue.remove(it)
			d.drop(it)
		}
		if d.current != nil {
			d.dropAhead(d.current)
		}
		d.cache.DropSpares()
		d.mu.Unlock()
		d.cancel()
		d.stop()
		todo.Lookups = nil
		todo.Leaders = nil
		todo.Refresh = false
		d.carryOut(&todo, false)
		signal(d.ready)
	} else {
		d.mu.Unlock()
	}
	done := make(chan struct{})
	go func() { d.group.Wait(); d.free(); close(done) }() // the group's goroutines end with d.ctx
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Notify queues a notice for Options.Notice, in order with those of the machine.
func (d *Driver) Notify(n machine.Notice) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.todo.Notices = append(d.todo.Notices, n)
		signal(d.changed)
	}
}

// Note is Notify for an event that concerns no broker and no position. It does not block.
func (d *Driver) Note(kind machine.NoticeKind, tp machine.TopicPartition, reason string, err error) {
	d.Notify(machine.Notice{Kind: kind, TopicPartition: tp, Broker: -1, Old: nowhere, New: nowhere,
		Reason: reason, Err: err})
}

// WakeReader wakes a waiting Next, so that it checks again whether the end offsets are reached.
func (d *Driver) WakeReader() { signal(d.ready) }

// Cell returns the shared state of a partition, or nil if it is not being read. A Cell stays usable after its partition
// is removed.
func (d *Driver) Cell(tp machine.TopicPartition) *Cell {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.cells[tp]
}

// Context ends with Close.
func (d *Driver) Context() context.Context { return d.ctx }

// Closed reports whether Close was called.
func (d *Driver) Closed() bool { return d.ctx.Err() != nil }
