package storage

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// producerState tracks the epochs, last sequences and transactions of a partition's producers, like Kafka's
// ProducerStateManager. It does no I/O.
//
//	check   rejects a batch, or recognizes it as a duplicate; changes nothing
//	update  applies a batch that is in the log, on append and on replay
//
// The last stable offset follows from two lists: the open transactions, and the ended ones whose marker is not below
// the high watermark yet. A read_committed consumer may not read past either.
type producerState struct {
	partition TopicPartition
	entries   map[int64]*producerEntry // made when the first producer comes
	latest    *producerEntry           // the entry that was updated last, or nil; see find
	open      []txnSpan                // by first offset
	ended     []txnSpan                // by first offset

	verifying   map[int64]*verification // by producer id; not in snapshots
	guards      uint64                  // the last verification guard issued; it never decreases
	beforeReset func(int64, int32) bool // see ManagerOptions

	written  int64 // bytes of all batches since the log was opened
	visible  int64 // the part of written that is below the high watermark; see stableBytes
	above    []appendMark
	mapEnd   int64 // all batches below this offset are applied
	lastSnap int64 // offset of the newest snapshot
}

// txnSpan is a transaction in this partition. last is the offset of its marker, or noOffset while it is open. before is
// the value of producerState.written when it began.
type txnSpan struct {
	producer    int64
	first, last int64
	before      int64
}

// appendMark is an append that the high watermark has not passed yet. It has the end offset, and producerState.written
// after the append.
type appendMark struct{ end, written int64 }

// completedTxn is the result of an end marker. The entry of an aborted one goes into the transaction index.
type completedTxn struct {
	TxnEntry
	aborted bool
}

func newProducerState(p TopicPartition) *producerState {
	return &producerState{partition: p}
}

// check returns an error if a data batch may not be appended. For a duplicate it returns the original batch. Sequences
// are checked only for clients: coordinators use none, and a follower accepts what the leader accepted. Verifications
// may start at any time, so check reads them for sequences only if locked says that Log.mu is held.
func (s *producerState) check(h *record.BatchHeader, origin Origin, with Verification, locked bool,
	epochs *checkpoint.EpochCache) (duplicate *batchMark, err error) {
	if !h.HasProducer() {
		return nil, nil
	}
	e := s.find(h.ProducerID)
	if e != nil && origin == FromClient {
		if m, ok := e.duplicate(h); ok {
			return new(m), nil // &m would allocate for every batch
		}
	}
	if h.Transactional() {
		if err := s.checkVerified(h, with); err != nil {
			return nil, err
		}
	}
	if e != nil {
		if err := e.checkEpoch(h, s.partition); err != nil {
			return nil, err
		}
	}
	if origin == FromClient {
		if locked {
			if err := s.checkFirst(h); err != nil {
				return nil, err
			}
		}
		if e != nil && !s.interrupted(e, epochs) {
			if err := e.checkSequence(h, s.partition); err != nil {
				return nil, err
			}
		}
	}
	if e != nil && e.txnFirst != noOffset && !h.Transactional() {
		return nil, refuse(errcode.InvalidTxnState, "producer %d has an open transaction in partition %s since offset %d, the batch is outside of it",
			h.ProducerID, s.partition, e.txnFirst)
	}
	return nil, nil
}

// interrupted reports whether a reset may have lost a producer's next batches. It may then go on at any sequence.
func (s *producerState) interrupted(e *producerEntry, epochs *checkpoint.EpochCache) bool {
	last, ok := e.last()
	return s.beforeReset != nil && ok && s.beforeReset(e.id, epochs.At(last.lastOff))
}

// checkMarker returns an error if a transaction marker may not be appended. From transaction version 2 on, a marker
// must have a higher epoch than its transaction. The same epoch is allowed only if no transaction is open, which means
// a retry, or if the epoch is at its maximum.
func (s *producerState) checkMarker(h *record.BatchHeader, coordinatorEpoch int32, transactionVersion int8) error {
	e := s.entries[h.ProducerID]
	if e == nil {
		unknown := newProducerEntry(h.ProducerID)
		return unknown.checkEpoch(h, s.partition)
	}
	if err := e.checkEpoch(h, s.partition); err != nil {
		return err
	}
	repeatsEpoch := h.ProducerEpoch == e.epoch && e.txnFirst != noOffset
	if transactionVersion >= 2 && repeatsEpoch && e.epoch != math.MaxInt16 {
		return refuse(errcode.InvalidProducerEpoch,
			"marker for producer %d in partition %s has epoch %d, that of the transaction it is to end, instead of a higher one",
			h.ProducerID, s.partition, h.ProducerEpoch)
	}
	if coordinatorEpoch < e.coordinatorEpoch {
		return refuse(errcode.TransactionCoordinatorFenced, "marker for producer %d in partition %s has coordinator epoch %d, but %d is known",
			h.ProducerID, s.partition, coordinatorEpoch, e.coordinatorEpoch)
	}
	return nil
}

// find returns a producer's entry, or nil. It tries the latest one first: with thousands of partitions, their maps are
// not in the processor's cache.
func (s *producerState) find(id int64) *producerEntry {
	if s.latest != nil && s.latest.id == id {
		return s.latest
	}
	return s.entries[id]
}

// entry returns a producer's entry for an update, and creates it if needed.
func (s *producerState) entry(id int64) *producerEntry {
	s.latest = s.find(id)
	if s.latest != nil {
		return s.latest
	}
	if s.entries == nil {
		s.entries = make(map[int64]*producerEntry)
	}
	e := newProducerEntry(id)
	s.entries[id], s.latest = &e, &e
	return &e
}

// update applies a batch that was appended.
func (s *producerState) update(h *record.BatchHeader) {
	if h.HasProducer() {
		e := s.entry(h.ProducerID)
		e.setEpoch(h.ProducerEpoch)
		e.push(batchMark{lastSeq: h.LastSequence(), lastOff: h.LastOffset(), delta: h.LastOffsetDelta, timestamp: h.MaxTimestamp})
		e.lastTimestamp = h.MaxTimestamp
		s.verified(h)
		if h.Transactional() && e.txnFirst == noOffset {
			e.txnFirst = h.BaseOffset
			s.open = insertSpan(s.open, txnSpan{producer: h.ProducerID, first: h.BaseOffset, last: noOffset, before: s.written})
		}
	}
	s.mapEnd = h.NextOffset()
}

// updateMarker applies a transaction marker that was appended. The result is zero if the producer had no open
// transaction in this partition.
func (s *producerState) updateMarker(h *record.BatchHeader, m record.EndTxn) completedTxn {
	e := s.entry(h.ProducerID)
	e.setEpoch(h.ProducerEpoch)
	e.coordinatorEpoch = m.CoordinatorEpoch
	e.lastTimestamp = h.MaxTimestamp
	s.mapEnd = h.NextOffset()
	s.verified(h)
	if e.txnFirst == noOffset {
		return completedTxn{}
	}
	e.txnFirst = noOffset
	i := slices.IndexFunc(s.open, func(t txnSpan) bool { return t.producer == h.ProducerID })
	span := s.open[i]
	span.last = h.BaseOffset
	s.open = slices.Delete(s.open, i, i+1)
	stable := span.last + 1 // the index counts only open transactions
	if len(s.open) > 0 {
		stable = s.open[0].first
	}
	entry := TxnEntry{ProducerID: span.producer, FirstOffset: span.first, LastOffset: span.last, LastStableOffset: stable}
	s.ended = insertSpan(s.ended, span)
	return completedTxn{TxnEntry: entry, aborted: !m.Commit}
}

// close ends a producer's open transaction without a marker.
func (s *producerState) close(producer int64) {
	s.entries[producer].txnFirst = noOffset
	s.open = slices.DeleteFunc(s.open, func(t txnSpan) bool { return t.producer == producer })
}

func insertSpan(spans []txnSpan, t txnSpan) []txnSpan {
	i := sort.Search(len(spans), func(i int) bool { return spans[i].first > t.first })
	return slices.Insert(spans, i, t)
}

// firstUnstable returns the first offset of the oldest transaction that is open or whose marker is not replicated yet,
// or noOffset.
func (s *producerState) firstUnstable() int64 {
	first := noOffset
	if len(s.open) > 0 {
		first = s.open[0].first
	}
	if len(s.ended) > 0 && (first == noOffset || s.ended[0].first < first) {
		first = s.ended[0].first
	}
	return first
}

// stableBytes returns how many bytes written since the log was opened are visible to read_committed. Only differences
// between calls are meaningful.
func (s *producerState) stableBytes() int64 {
	switch {
	case len(s.ended) > 0 && (len(s.open) == 0 || s.ended[0].first < s.open[0].first):
		return min(s.ended[0].before, s.visible)
	case len(s.open) > 0:
		return min(s.open[0].before, s.visible)
	}
	return s.visible
}

// maxAppendMarks bounds producerState.above. When it is full, every second mark is dropped.
const maxAppendMarks = 1024

// appended counts bytes that were written up to the offset end.
func (s *producerState) appended(bytes int, end int64) {
	s.written += int64(bytes)
	if len(s.above) == maxAppendMarks {
		for i := range maxAppendMarks / 2 {
			s.above[i] = s.above[2*i+1]
		}
		s.above = s.above[:maxAppendMarks/2]
	}
	s.above = append(s.above, appendMark{end: end, written: s.written})
}

// highWatermark applies a new high watermark. It forgets the ended transactions whose marker is below it, and counts
// the bytes that became visible.
func (s *producerState) highWatermark(hw int64) {
	passed := 0
	for passed < len(s.above) && s.above[passed].end <= hw {
		s.visible = s.above[passed].written
		passed++
	}
	if passed > 0 {
		s.above = s.above[:copy(s.above, s.above[passed:])]
	}
	if len(s.ended) > 0 {
		s.ended = slices.DeleteFunc(s.ended, func(t txnSpan) bool { return t.last < hw })
	}
}

// logStart forgets ended transactions that the log no longer holds.
func (s *producerState) logStart(start int64) {
	if len(s.ended) > 0 {
		s.ended = slices.DeleteFunc(s.ended, func(t txnSpan) bool { return t.last < start })
	}
	s.mapEnd = max(s.mapEnd, start)
}

// expire forgets producers that have not written for expirationMs, unless they have an open transaction. It compares
// record timestamps, as Kafka does.
func (s *producerState) expire(now, expirationMs int64) {
	for id, e := range s.entries {
		if e.expired(now, expirationMs) {
			delete(s.entries, id)
			s.latest = nil
		}
	}
	for id, v := range s.verifying {
		if now-v.since >= expirationMs {
			delete(s.verifying, id)
		}
	}
}

func (e *producerEntry) expired(now, expirationMs int64) bool {
	return e.txnFirst == noOffset && now-e.lastTimestamp >= expirationMs
}

// snapshot returns the state in the form of a snapshot file, by producer id.
func (s *producerState) snapshot() []checkpoint.ProducerSnapshotEntry {
	out := make([]checkpoint.ProducerSnapshotEntry, 0, len(s.entries))
	for id, e := range s.entries {
		last, _ := e.last()
		out = append(out, checkpoint.ProducerSnapshotEntry{
			ProducerID: id, ProducerEpoch: e.epoch,
			LastSequence: last.lastSeq, LastOffset: last.lastOff, OffsetDelta: last.delta,
			Timestamp: e.lastTimestamp, CoordinatorEpoch: e.coordinatorEpoch, CurrentTxnFirstOffset: e.txnFirst,
		})
	}
	slices.SortFunc(out, func(a, b checkpoint.ProducerSnapshotEntry) int {
		return cmp.Compare(a.ProducerID, b.ProducerID)
	})
	return out
}

// restore replaces the state by that of a snapshot taken at offset.
func (s *producerState) restore(entries []checkpoint.ProducerSnapshotEntry, offset, now, expirationMs int64) {
	s.reset(offset)
	s.lastSnap = offset
	for i := range entries {
		p := &entries[i]
		e := newProducerEntry(p.ProducerID)
		e.epoch, e.lastTimestamp = p.ProducerEpoch, p.Timestamp
		e.coordinatorEpoch, e.txnFirst = p.CoordinatorEpoch, p.CurrentTxnFirstOffset
		if p.LastOffset >= 0 {
			e.push(batchMark{lastSeq: p.LastSequence, lastOff: p.LastOffset, delta: p.OffsetDelta, timestamp: p.Timestamp})
		}
		if e.expired(now, expirationMs) {
			continue
		}
		*s.entry(p.ProducerID) = e
		if e.txnFirst != noOffset {
			s.open = insertSpan(s.open, txnSpan{producer: e.id, first: e.txnFirst, last: noOffset, before: s.written})
		}
	}
}

// reset forgets all producers. The next batch to apply is at offset.
func (s *producerState) reset(offset int64) {
	*s = producerState{partition: s.partition, written: s.written, visible: s.written, mapEnd: offset, lastSnap: s.lastSnap,
		guards: s.guards, beforeReset: s.beforeReset}
}

// producers lists the state for DescribeProducers, by producer id.
func (s *producerState) producers() []ActiveProducer {
	out := make([]ActiveProducer, 0, len(s.entries))
	for id, e := range s.entries {
		last, _ := e.last()
		out = append(out, ActiveProducer{
			ProducerID: id, ProducerEpoch: e.epoch, LastSequence: last.lastSeq, LastTimestamp: e.lastTimestamp,
			CoordinatorEpoch: e.coordinatorEpoch, TxnStartOffset: e.txnFirst,
		})
	}
	slices.SortFunc(out, func(a, b ActiveProducer) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return out
}
