package storage

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/keymap"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// batchFilter decides what a compaction pass keeps of each batch. It does no I/O and must see the batches in log order.
// Of the records below mapped, it keeps the last one of each key.
//
//	entry                   is kept until
//	record with a value     its key is written again
//	tombstone               its key is written again, or its delete horizon has passed
//	record without a key    the first pass
//	aborted record          the first pass
//	transaction marker      no record of its transaction is left, and then its delete horizon has passed
//
// Below the log start offset a tombstone does not expire. A power cut could lower that offset and expose an older
// value.
//
// The delete horizon is in the batch header (KIP-534). The first pass that finds a tombstone, or the marker of an
// emptied transaction, sets it to now + delete.retention.ms. So a consumer that is already reading has that long to see
// them. Followers get as long as they need: see log_purge.go.
type batchFilter struct {
	keys          *keymap.Map
	start         int64 // log start offset
	mapped        int64 // keys covers the records from the first dirty offset up to this offset
	highWatermark int64
	txns          txnTracker
	live          map[int64]liveProducer

	// A tombstone is removed only below clean, where earlier passes have removed the older values of its key. So a
	// follower that starts fetching during this pass cannot get such a value and miss the tombstone.
	clean  int64
	needed int64 // a follower still has to fetch the log from this offset on
	purged int64 // end offset of the last batch that lost a tombstone or marker
	held   int   // number of batches whose expired tombstones or markers are kept for a follower

	again int64 // ms; when the first of the kept tombstones and markers may go

	// trims makes the pass remove the batches below start, and nothing else.
	trims bool
	// uncommitted is true while the segment ends above the high watermark. A follower may truncate it, and then replay
	// it for the producer state. So markers stay, and so does the header of each batch that has a producer.
	uncommitted bool

	now, retention int64 // ms; delete.retention.ms

	codecs  *codecs
	builder record.Builder
	built   []byte // the builder's buffer
	plain   []byte // decompressed records
	keep    []bool // one for each record of the batch
	headers []record.Header
}

// liveProducer is what compaction must keep of a producer that may still write. With it, a replay of the log finds the
// producer's epoch and last sequence.
type liveProducer struct {
	lastOffset int64 // of its last batch; noOffset if only markers are known
	epoch      int16
}

// retryPurgeMs is the pause between passes for a tombstone or marker that has expired and could not be removed.
const retryPurgeMs = 500

// filter appends to dst what compaction keeps of a batch: the unchanged batch, a batch with fewer records, an empty
// batch, or nothing. Offsets, sequences and timestamps do not change.
func (s *batchFilter) filter(dst []byte, h *record.BatchHeader, batch []byte) ([]byte, error) {
	switch dead := s.trims && h.NextOffset() <= s.start; {
	case dead && !(s.uncommitted && h.HasProducer()):
		return dst, nil
	case dead && !h.Control():
		return appendEmpty(dst, *h), nil
	case h.BaseOffset >= s.mapped:
		return append(dst, batch...), nil
	}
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
		drop, stamp = over && expired && !s.uncommitted, over
		if drop {
			s.purged = h.NextOffset()
		}
	} else {
		drop = s.txns.data(h)
	}
	var it record.Iterator
	kept := int32(0)
	if !drop && h.Count > 0 {
		var err error
		it, err = s.openBatch(batch)
		if err != nil {
			return dst, err
		}
		var tombstones bool
		kept, tombstones, err = s.selectRecords(h, it, expired)
		if err != nil {
			return dst, err
		}
		stamp = stamp || tombstones
	}
	if held && stamp {
		s.held++
	}
	if stamp && !stamped {
		horizon = addMillis(s.now, s.retention)
	}
	if stamp && kept > 0 {
		s.again = min(s.again, max(horizon, s.now+retryPurgeMs))
	}
	switch {
	case kept == 0 && s.retainsEmpty(h):
		return appendEmpty(dst, *h), nil
	case kept == 0:
		return dst, nil
	case kept == h.Count && (stamped || !stamp):
		return append(dst, batch...), nil
	}
	return s.rebuild(dst, h, it, horizon)
}

// openBatch opens a batch whose checksum was verified. Its records are valid until the next call.
func (s *batchFilter) openBatch(batch []byte) (record.Iterator, error) {
	it, err := record.Open(batch, record.ReadOptions{Decompressor: s.codecs.decompressor, Limit: compress.BrokerLimit, Buffer: s.plain[:0], SkipCRC: true})
	if b := it.Decompressed(); b != nil {
		s.plain = b
	}
	return it, err
}

// selectRecords fills s.keep for the records of a batch. tombstones is true if a tombstone is kept.
func (s *batchFilter) selectRecords(h *record.BatchHeader, it record.Iterator, expired bool) (kept int32, tombstones bool, err error) {
	s.keep = s.keep[:0]
	for r := range it.All() {
		keep := h.Control() || r.Offset >= s.mapped || (r.Key != nil && r.Offset >= s.keys.Last(r.Key))
		expiredTombstone := expired && !h.Control() && r.Value == nil
		alreadyCleaned := r.Offset >= s.start && r.Offset < s.clean
		if keep && expiredTombstone && alreadyCleaned {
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

// retainsEmpty reports whether a batch must stay although all its records are removed. That is so if it has a live
// producer's last sequence or epoch, or the last offset below the high watermark.
func (s *batchFilter) retainsEmpty(h *record.BatchHeader) bool {
	if h.NextOffset() == s.highWatermark || (s.uncommitted && h.HasProducer()) {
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

// rebuild appends a batch of the kept records, compressed with the original batch's codec.
func (s *batchFilter) rebuild(dst []byte, h *record.BatchHeader, it record.Iterator, horizon int64) ([]byte, error) {
	var c *compress.Compressor
	if h.Codec() != compress.None {
		var err error
		c, err = s.codecs.compressor(h.Codec(), compress.DefaultLevel)
		if err != nil {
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
		i++
		if s.keep[i-1] {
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

// appendEmpty appends a batch that has h's offsets and producer fields, and no records.
func appendEmpty(dst []byte, h record.BatchHeader) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, record.HeaderSize)...)
	h.Length = record.HeaderSize - record.LogOverhead
	h.Count = 0
	h.BaseTimestamp = noTimestamp
	h.Attributes &^= record.AttrCodecMask | record.AttrDeleteHorizon
	h.Put(dst[at:])
	h.CRC = record.Checksum(dst[at:])
	h.Put(dst[at:])
	return dst
}
