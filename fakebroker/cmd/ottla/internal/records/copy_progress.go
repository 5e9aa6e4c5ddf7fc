package records

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/producer"
)

// The window is how many bytes may wait for their acknowledgement. A producer sends its whole buffer before it ends,
// which takes minutes on a slow link. So the window holds only what the target takes in about windowDelay. After Ctrl-C
// that arrives in time, and a later run repeats no record.
const (
	minWindow, maxWindow = 256 << 10, 32 << 20
	windowDelay          = time.Second
	// recordOverhead is added to the size of each record, so that the window also bounds the number of empty ones.
	recordOverhead = 100
	// timedEvery is after how many bytes the time of an acknowledgement is measured. The clock is too slow for each one.
	timedEvery = 8 << 10
)

// copyProgress knows how far a copy has come in each partition of the source.
type copyProgress struct {
	source string // the topic
	began  time.Time
	stop   func() // ends the reading; set before the first submit

	// These belong to the goroutine that reads.
	bar           *cli.Progress
	shown         time.Time
	spare         []pendingRecord // one allocation serves many records
	passed, total int64           // offsets
	read          map[int32]int64 // the first offset that is neither submitted nor left out

	tally tally           // belongs to the producer's callbacks until the producer is closed
	mark  *copyMark       // likewise
	ends  map[int32]int64 // of the target; likewise
	acked chan struct{}   // wakes the reader

	mu      sync.Mutex
	pending []*pendingRecord // in the order of submission, from the first one that is not acknowledged
	bytes   int              // of pending
	window  int
	untimed int           // bytes that were submitted since the last timed record
	fastest time.Duration // of all acknowledgements
}

// pendingRecord is a submitted record, by its place in the source. Without pointers, it costs the collector nothing.
type pendingRecord struct {
	partition int32
	written   bool
	offset    int64
	passed    int64 // how many offsets come before it
	size      int
	timed     int           // the bytes for which its time counts; 0 if it is not timed
	submitted time.Duration // since began
}

func (j *copyJob) newProgress() *copyProgress {
	p := &copyProgress{source: j.Topic, began: time.Now(), read: map[int32]int64{}, tally: tally{topic: j.To, show: 1},
		acked: make(chan struct{}, 1), mark: j.newMark(), ends: map[int32]int64{}, window: minWindow, fastest: math.MaxInt64 / 2}
	maps.Copy(p.ends, j.plan.targetEnds)
	return p
}

// begin starts a bar for more partitions.
func (p *copyProgress) begin(io cli.Streams, ranges []facts.Range) {
	p.total += facts.Total(ranges).N
	p.bar = cli.NewProgress(io.Err, p.total)
	for _, r := range ranges {
		p.read[r.Partition] = r.Start
	}
}

// finish notes that ranges are read. They may end with markers, or with gaps of compaction.
func (p *copyProgress) finish(ranges []facts.Range) {
	p.passed = p.total
	for _, r := range ranges {
		p.read[r.Partition] = r.End
	}
}

// submit waits for room in the window, and submits the copy of r. If that is not written, it calls stop.
func (p *copyProgress) submit(ctx context.Context, to *producer.Producer, r *consumer.Record, out producer.Record) error {
	if len(p.spare) == 0 {
		p.spare = make([]pendingRecord, 256)
	}
	record := &p.spare[0]
	p.spare = p.spare[1:]
	*record = pendingRecord{partition: r.Partition, offset: r.Offset, passed: p.passed, size: sizeOf(r)}
	for ctx.Err() == nil && !p.enqueue(record) {
		select {
		case <-p.acked:
			p.show(time.Now())
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	return to.Submit(ctx, out, func(ack producer.Ack, err error) { p.addResult(record, ack, err) })
}

func (p *copyProgress) addResult(r *pendingRecord, ack producer.Ack, err error) {
	if err != nil {
		p.tally.addResult(ack, err, placeOf(&consumer.Record{Topic: p.source, Partition: r.partition, Offset: r.offset}))
		p.mark.unsure++
		p.stop()
		return
	}
	p.tally.addResult(ack, nil, position{})
	p.markWritten(ack)
	p.acknowledge(r)
}

// markWritten adds a record to the mark.
func (p *copyProgress) markWritten(ack producer.Ack) {
	p.mark.end++
	if p.mark.written == nil {
		return
	}
	offset := max(ack.Offset, p.ends[ack.Partition]) // with acks=0, it has no offset
	p.ends[ack.Partition] = offset + 1
	p.mark.add(ack.Partition, offsetSpan{offset, offset + 1})
}

func sizeOf(r *consumer.Record) int {
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// enqueue reports whether the window had room for the record.
func (p *copyProgress) enqueue(r *pendingRecord) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bytes >= p.window {
		return false
	}
	p.untimed += r.size
	if p.untimed >= timedEvery {
		r.submitted, r.timed = time.Since(p.began), p.untimed
		p.untimed = 0
	}
	p.pending = append(p.pending, r)
	p.bytes += r.size
	return true
}

func (p *copyProgress) acknowledge(r *pendingRecord) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.written = true
	for len(p.pending) > 0 && p.pending[0].written {
		p.bytes -= p.pending[0].size
		p.pending = p.pending[1:]
	}

	if r.timed > 0 {
		p.adaptWindow(time.Since(p.began)-r.submitted, r.timed)
	}
	select {
	case p.acked <- struct{}{}:
	default:
	}
}

// adaptWindow takes how long some bytes have waited for their acknowledgement. mu is held.
func (p *copyProgress) adaptWindow(took time.Duration, bytes int) {
	p.fastest = min(p.fastest, took)
	if took < max(windowDelay, 2*p.fastest) { // a target that is far away is slow for any window
		p.window = min(p.window+bytes, maxWindow)
	} else {
		p.window = max(p.window-bytes/2, minWindow)
	}
}

// pass notes that a record is submitted, or left out.
func (p *copyProgress) pass(r *consumer.Record, now time.Time) {
	p.passed += r.Offset + 1 - p.read[r.Partition]
	p.read[r.Partition] = r.Offset + 1
	p.show(now)
}

// show counts the offsets before the first record that is not acknowledged.
func (p *copyProgress) show(now time.Time) {
	if now.Sub(p.shown) < 100*time.Millisecond {
		return
	}
	p.shown = now
	done := p.passed
	p.mu.Lock()
	if len(p.pending) > 0 {
		done = p.pending[0].passed
	}
	p.mu.Unlock()
	p.bar.SetOrLog(done, "copied "+shown.Number(done)+" of "+shown.Count(p.total, "offset"))
}

// next returns the offsets at which a later run continues without a gap. Call it after the producer is closed.
//
// If the partitions were merged, all of them go back to the first record that is not written. Otherwise a key's old value
// could be repeated without the newer one from another partition.
func (p *copyProgress) next(merged bool) map[int32]int64 {
	next := maps.Clone(p.read)
	for _, r := range slices.Backward(p.pending) {
		if merged || !r.written {
			next[r.partition] = r.offset
		}
	}
	return next
}
