package storage

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/keymap"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/throttle"
	"github.com/ottla-kafka/ottla/wire/record"
)

// pass runs one compaction pass. It collects the keys of the dirty segments, then filters every batch from the first
// segment on. It replaces the old segments group by group. While it reads and writes, it holds only the log's
// cleanLock.
type pass struct {
	batchFilter
	log      *Log
	ctx      context.Context // of the one call that runs the pass
	dirty    dirtyRange
	at       time.Time
	throttle *throttle.Cleaner // nil: full speed
	buffer   int               // bytes to read and to write at once
	reader   batchReader
	header   record.BatchHeader // of the current batch
	out      []byte             // batches that are kept and not written yet
	aborts   bool               // there are aborted transactions
	open     map[int64]bool     // producers whose transaction has records below mapped, and its marker after that
	before   int64              // total bytes of the old segments
	after    int64              // total bytes of the new segments
}

func newPass(ctx context.Context, l *Log, d dirtyRange, c CleanerConfig, t *throttle.Cleaner,
	now time.Time) *pass {
	threads := max(c.Threads, 1)
	return &pass{log: l, ctx: ctx, dirty: d, at: now, throttle: t, buffer: max(c.IOBufferBytes/threads/2, record.HeaderSize),
		open: map[int64]bool{},
		batchFilter: batchFilter{
			keys:  keymap.New(c.DedupeBufferBytes/int64(threads), c.LoadFactor, d.upTo-d.from),
			start: l.LogStartOffset(), mapped: d.from, highWatermark: l.HighWatermark(), now: millis(now), retention: l.config.Load().DeleteRetentionMs,
			codecs: l.codecs, live: l.liveProducers(), clean: d.from, needed: l.neededFrom(0), again: math.MaxInt64,
		}}
}

func (p *pass) run() error {
	v := p.log.view()
	stay := v.find(p.dirty.upTo)
	if v.segments[stay].base != p.dirty.upTo {
		return errVanished
	}
	aborted, err := p.log.abortedBelow(&v, p.dirty.upTo)
	if err != nil {
		return err
	}
	if err := p.mapKeys(v.segments[:stay+1], aborted); err != nil {
		return err
	}
	p.txns, p.aborts = newTxnTracker(aborted), len(aborted) > 0
	weights, err := segmentSizes(v.segments[:stay+1], p.mapped)
	if err != nil {
		return err
	}
	for old := v.segments; len(weights) > 0; {
		n := countMergeable(weights, p.log.config.Load())
		if n > 1 && weights[n-1].next > p.highWatermark {
			n-- // a truncation needs the producer snapshot at this segment's base
		}
		if err := p.replace(old[:n], weights[n-1].next); err != nil {
			return err
		}
		old, weights = old[n:], weights[n:]
	}
	p.log.noteHeld(p.held, p.needed, p.at)
	p.log.partitionLogger().Info("log compacted", "upTo", p.mapped, "keys", p.keys.Len(),
		"bytes", p.before, "left", p.after)
	return nil
}

// reached returns the offset below which lie all records and markers that the pass relies on. end is that of the
// segments that it has rewritten. They may have lost batches in favour of the producer snapshot at that offset.
func (p *pass) reached(end int64) int64 {
	if len(p.open) > 0 {
		return max(p.mapped, p.highWatermark)
	}
	return max(p.mapped, min(end, p.highWatermark))
}

// noteTransaction updates p.open for the next batch of the dirty range.
func (p *pass) noteTransaction(h *record.BatchHeader) {
	if h.Control() {
		delete(p.open, h.ProducerID)
	} else if h.Transactional() {
		p.open[h.ProducerID] = true
	}
}

// mapKeys adds the keys of the dirty segments to the key map, until it is full. The last of segments is not read: it
// only marks the end.
func (p *pass) mapKeys(segments []*segment, aborted []TxnEntry) error {
	txns := newTxnTracker(aborted)
	for i, s := range segments[:len(segments)-1] {
		next := segments[i+1].base
		if next <= p.dirty.from {
			continue
		}
		full := false
		err := p.each(s, func(h *record.BatchHeader, batch []byte) (err error) {
			if h.LastOffset() < p.dirty.from {
				return nil
			}
			if h.BaseOffset >= p.dirty.stop {
				return io.EOF
			}
			p.noteTransaction(h)
			switch {
			case h.Control():
				_, err = txns.marker(h, batch)
			case !txns.data(h):
				full, err = p.mapBatch(h, batch)
			}
			if err == nil && full {
				err = io.EOF
			}
			return err
		})
		if err != nil || full {
			return err
		}
		p.mapped = min(next, p.dirty.stop) // even if the segment's last offsets were compacted away
	}
	return nil
}

func (p *pass) mapBatch(h *record.BatchHeader, batch []byte) (full bool, err error) {
	it, err := p.openBatch(batch)
	if err != nil {
		return false, err
	}
	for r := range it.All() {
		if r.Offset < p.dirty.from {
			continue
		}
		if r.Key != nil && !p.keys.Put(r.Key, r.Offset) {
			return true, nil
		}
		p.mapped = r.Offset + 1
	}
	return false, it.Err()
}

// each calls f for every batch of a segment, until f returns an error. f returns io.EOF to stop without an error.
func (p *pass) each(s *segment, f func(h *record.BatchHeader, batch []byte) error) error {
	if !s.log.acquire() {
		return errVanished
	}
	defer s.log.release()
	p.reader = batchReader{f: s.log.file, end: s.size.Load(), check: true, ahead: p.buffer, buf: p.reader.buf[:0]}
	for {
		var batch []byte
		var err error
		p.header, batch, err = p.reader.next()
		if err == nil {
			err = p.spend(p.header.Size())
		}
		if err == nil {
			err = f(&p.header, batch)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// errStopped means that the context of a compaction has ended.
var errStopped = errors.New("storage: compaction was given up")

// haltCheck is the longest that a throttled pass sleeps before it checks whether it must stop.
const haltCheck = 100 * time.Millisecond

// spend applies the throttle to n bytes that were read or written. It returns an error if the pass must stop, for
// example because a truncation is waiting.
func (p *pass) spend(n int) error {
	var wait time.Duration
	if p.throttle != nil {
		wait = p.throttle.Spend(n, time.Now())
	}
	for {
		if err := context.Cause(p.ctx); err != nil {
			return errors.Join(errStopped, err)
		}
		if p.log.halts.Load() > 0 {
			return errHalted
		}
		if err := p.log.usable(); err != nil || wait <= 0 {
			return err
		}
		time.Sleep(min(wait, haltCheck))
		wait -= haltCheck
	}
}
