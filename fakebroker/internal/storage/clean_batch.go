package storage

import (
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// sweeper decides what a pass of compaction keeps of each batch. It is a pure machine; the batches come in the order of the
// log. Of the records below mapped it keeps the last one of each key.
//
//	what                        stays until
//	record with a value         its key is written again
//	tombstone (no value)        that too, or its delete horizon has passed; below the log start offset only that: a power
//	                            cut may take the offset back, and an older value with it
//	record without a key        the first pass
//	aborted record              the first pass
//	transaction marker          nothing is left of its transaction, and then its delete horizon has passed
//
// The delete horizon is in the header of a batch (KIP-534): the first pass that finds a tombstone or the marker of an
// emptied transaction writes now + delete.retention.ms there. So a reader that began before has that long to see them.
// Followers have as long as they need: see log_purge.go.
type sweeper struct {
	keys          *keyMap
	start         int64 // log start offset
	mapped        int64 // keys has all records from the first dirty offset to here
	highWatermark int64
	txns          txnSweep
	live          map[int64]liveProducer

	// A tombstone goes only below clean, where earlier passes have removed the older values of its key. So a follower that begins
	// to copy during this pass cannot get such a value and miss the tombstone.
	clean  int64
	needed int64 // a follower has still to copy the log from here on
	purged int64 // the offset behind the last batch that has lost one
	held   int   // batches that keep theirs for that follower

	now, retention int64 // ms; delete.retention.ms

	codecs  *codecs
	builder record.Builder
	built   []byte // the builder's buffer
	plain   []byte // decompressed records
	keep    []bool // one for each record of the batch
	headers []record.Header
}

// liveProducer is what has to stay in the log about a producer that may still write, so that a replay of the log knows its
// epoch and its last sequence.
type liveProducer struct {
	lastOffset int64 // of its last batch; noOffset if only markers are known
	epoch      int16
}

// sweep appends to dst what is left of a batch: all of it, byte for byte; a new batch with fewer records; one without any;
// or nothing. Offsets, sequences and timestamps stay as they were.
func (s *sweeper) sweep(dst []byte, h *record.BatchHeader, batch []byte) ([]byte, error) {
	horizon, stamped := h.DeleteHorizon()
	expired := stamped && horizon <= s.now
	held := expired && h.NextOffset() > s.needed
	expired = expired && !held
	var drop, stamp bool
	if h.Control() {
		over, err := s.txns.marker(h, batch)
		if err != nil {
			return dst, err
		}
		if drop, stamp = over && expired, over; drop {
			s.purged = h.NextOffset()
		}
	} else {
		drop = s.txns.data(h)
	}
	var it record.Iterator
	kept := int32(0)
	if !drop && h.Count > 0 {
		var err error
		if it, err = s.openBatch(batch); err != nil {
			return dst, err
		}
		var tombstones bool
		if kept, tombstones, err = s.choose(h, it, expired); err != nil {
			return dst, err
		}
		stamp = stamp || tombstones
	}
	if held && stamp {
		s.held++
	}
	switch {
	case kept == 0 && s.remembers(h):
		return appendEmpty(dst, *h), nil
	case kept == 0:
		return dst, nil
	case stamp && !stamped:
		horizon = s.now + s.retention
	case kept == h.Count:
		return append(dst, batch...), nil
	}
	return s.rebuild(dst, h, it, horizon)
}

// openBatch reads a batch whose checksum is right. Its records are good until the next call.
func (s *sweeper) openBatch(batch []byte) (record.Iterator, error) {
	it, err := record.Open(batch, record.ReadOptions{Decompressor: s.codecs.decompressor, Limit: compress.BrokerLimit, Buffer: s.plain[:0], SkipCRC: true})
	if b := it.Decompressed(); b != nil {
		s.plain = b
	}
	return it, err
}

// choose decides about each record. tombstones says that one without a value is kept.
func (s *sweeper) choose(h *record.BatchHeader, it record.Iterator, expired bool) (kept int32, tombstones bool, err error) {
	s.keep = s.keep[:0]
	for r := range it.All() {
		keep := h.Control() || r.Offset >= s.mapped || r.Key != nil && r.Offset >= s.keys.last(r.Key)
		if keep && expired && !h.Control() && r.Value == nil && r.Offset >= s.start && r.Offset < s.clean {
			keep, s.purged = false, h.NextOffset()
		}
		s.keep = append(s.keep, keep)
		if keep {
			kept++
			tombstones = tombstones || r.Value == nil
		}
	}
	return kept, tombstones, it.Err()
}

// remembers tells whether a batch has to stay when all its records go: it has the last sequence or the epoch of a live
// producer, or the last offset that readers may see.
func (s *sweeper) remembers(h *record.BatchHeader) bool {
	if h.NextOffset() == s.highWatermark {
		return true
	}
	p, ok := s.live[h.ProducerID]
	if !ok || !h.HasProducer() {
		return false
	}
	if p.lastOffset != noOffset {
		return h.LastOffset() == p.lastOffset
	}
	return h.Control() && h.ProducerEpoch == p.epoch
}

// rebuild appends a batch of the records that are kept, in the codec of the old one.
func (s *sweeper) rebuild(dst []byte, h *record.BatchHeader, it record.Iterator, horizon int64) ([]byte, error) {
	var c *compress.Compressor
	if h.Codec() != compress.None {
		var err error
		if c, err = s.codecs.compressor(h.Codec(), compress.DefaultLevel); err != nil {
			return dst, err
		}
	}
	b := &s.builder
	b.Reset(s.built[:0])
	if horizon != noTimestamp {
		b.SetDeleteHorizon(horizon)
	}
	i := 0
	for r := range it.All() {
		if i++; s.keep[i-1] {
			s.headers = r.Headers.AppendLike(s.headers[:0], s.headers)
			b.AppendAt(int32(r.Offset-h.BaseOffset), r.Attributes, r.Timestamp, r.Key, r.Value, s.headers)
		}
	}
	b.EndAt(h.LastOffsetDelta)
	at := len(dst)
	dst = b.SealCompressed(dst, record.Stamp{ProducerID: h.ProducerID, ProducerEpoch: h.ProducerEpoch, BaseSequence: h.BaseSequence,
		Transactional: h.Transactional(), Control: h.Control()}, c)
	s.built = b.Release()
	record.PatchBase(dst[at:], h.BaseOffset, h.PartitionLeaderEpoch)
	if h.LogAppendTime() {
		record.PatchTimestamp(dst[at:], true, h.MaxTimestamp)
	}
	return dst, it.Err()
}

// appendEmpty appends a batch without records that says all else that the header says.
func appendEmpty(dst []byte, h record.BatchHeader) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, record.HeaderSize)...)
	h.Length, h.Count, h.BaseTimestamp = record.HeaderSize-record.LogOverhead, 0, noTimestamp
	h.Attributes &^= record.AttrCodecMask | record.AttrDeleteHorizon
	h.Put(dst[at:])
	h.CRC = record.Checksum(dst[at:])
	h.Put(dst[at:])
	return dst
}
