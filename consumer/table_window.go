package consumer

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/internal/table"
)

// The limits of a tableWindow. It always has room for one record for each core.
const (
	windowRecords = 256       // for each core
	windowBytes   = 256 << 10 // for each core
	// windowTime is how long a window should take. Positions stand still meanwhile, which must not look like a stall.
	windowTime = 50 * time.Millisecond
)

// tableRecord is a record on its way into a table.
type tableRecord struct {
	Record
	row      table.Row
	noKey    bool           // the error is about the key
	decision retry.Decision // of the last call of the decoders
	final    atomic.Bool    // it is decoded, or cannot be
}

// tableWindow has the records that a table has read and not yet applied. It decodes them on several cores, and applies
// them in the order in which they were read. With one core it holds one record, and starts no goroutine.
//
// The goroutine that reads calls its methods. Other goroutines exist only during flush.
type tableWindow struct {
	source *tableSource
	cores  int
	limit  int // of records; it follows the speed of the decoders

	records []*tableRecord // those beyond its length are kept for reuse
	bytes   int
	applied int // so many of records

	claimed atomic.Int64 // so many of records have been given to a goroutine
	unseen  atomic.Int64 // results that applyFinal has yet to look at
}

func (w *tableWindow) empty() bool { return len(w.records) == 0 }

func (w *tableWindow) full() bool {
	n := len(w.records)
	return n >= w.limit || (n >= w.cores && w.bytes >= w.cores*windowBytes)
}

func (w *tableWindow) add(r *Record) {
	n := len(w.records)
	if n == cap(w.records) {
		w.records = append(w.records, nil)
	}
	w.records = w.records[:n+1]
	if w.records[n] == nil {
		w.records[n] = &tableRecord{row: w.source.rows.NewRow()}
	}
	w.records[n].Record = *r
	w.bytes += len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		w.bytes += len(h.Value)
	}
}

// flush applies all records, unless ctx ends. It waits out an outage of a decoder.
func (w *tableWindow) flush(ctx context.Context) {
	if len(w.records) == 1 {
		w.source.decode(w.records[0])
		w.applyNext(ctx)
	}
	for w.applied < len(w.records) && ctx.Err() == nil {
		w.spread(ctx)
		if w.applied < len(w.records) && w.records[w.applied].decision.AwaitsOutage() {
			w.applyNext(ctx)
		}
	}

	for _, r := range w.records {
		*r = tableRecord{row: r.row}
	}
	w.records = w.records[:0]
	w.bytes, w.applied = 0, 0
}

// applyNext applies the oldest record, which the decoders have had. It alone probes an outage.
func (w *tableWindow) applyNext(ctx context.Context) {
	r := w.records[w.applied]
	w.source.awaitDecoder(ctx, r)
	w.source.apply(r)
	w.applied++
}

// spread decodes and applies records on all cores, up to the first that meets an outage.
func (w *tableWindow) spread(ctx context.Context) {
	began := time.Now()
	w.claimed.Store(int64(w.applied))
	var others sync.WaitGroup
	for range min(w.cores, len(w.records)-w.applied) - 1 {
		others.Go(func() { w.work(ctx) }) // ends before this function
	}
	w.work(ctx)
	others.Wait()

	if time.Since(began) < windowTime {
		w.limit = min(2*w.limit, w.cores*windowRecords)
	} else {
		w.limit = max(w.limit/2, w.cores)
	}
}

// work decodes records until none is left, or a decoder reports an outage.
func (w *tableWindow) work(ctx context.Context) {
	end := int64(len(w.records))
	defer w.claimed.Store(end) // whatever stops one goroutine stops all
	for ctx.Err() == nil {
		i := w.claimed.Add(1) - 1
		if i >= end {
			return
		}
		r := w.records[i]
		if !r.final.Load() {
			w.source.decode(r)
		}
		if r.decision.AwaitsOutage() {
			return
		}
		r.final.Store(true)
		w.applyFinal()
	}
}

// applyFinal applies the oldest records as far as they are final, so that none waits for the decoder of a later one.
// If another goroutine is doing that, it looks once more, and this one need not wait.
func (w *tableWindow) applyFinal() {
	if w.unseen.Add(1) > 1 {
		return
	}
	for seen := int64(1); seen > 0; seen = w.unseen.Add(-seen) {
		for w.applied < len(w.records) && w.records[w.applied].final.Load() {
			w.source.apply(w.records[w.applied])
			w.applied++
		}
	}
}
