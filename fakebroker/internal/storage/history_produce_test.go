package storage

import (
	"bytes"
	"fmt"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Producer ids of a history: none, idempotent ones, transactional ones.
const (
	firstIdempotent    = 1
	firstTransactional = 3
	producerCount      = 6
)

// next returns what a producer would send next. It has seen all responses, including those for batches that a crash has
// lost.
func (h *history) next(id int64) ActiveProducer {
	known := h.producers().producers
	if h.cfg.CleanupCompact { // what a crash leaves of them depends on what compaction has left
		known = make(map[int64]ActiveProducer)
		for _, e := range h.l.ActiveProducers() {
			known[e.ProducerID] = e
		}
	}
	if e, ok := known[id]; ok {
		return e
	}
	return ActiveProducer{ProducerID: id, LastSequence: -1, TxnStartOffset: -1}
}

// draw makes the records of a batch.
func (h *history) draw() []record.Record {
	all := make([]record.Record, 1+h.rnd.IntN(4))
	for i := range all {
		all[i] = record.Record{Timestamp: h.now.UnixMilli() + h.rnd.Int64N(100), Key: fmt.Append(nil, "key-", h.rnd.IntN(12))}
		if h.rnd.IntN(4) > 0 {
			all[i].Value = fmt.Append(nil, "value", h.rnd.Uint32())
		}
	}
	return all
}

// batch encodes records as a client does, at an offset and of a leader epoch.
func (h *history) batch(records []record.Record, s record.Stamp, codec compress.Codec, offset int64) written {
	b := record.NewBuilder(nil)
	for i := range records {
		r := &records[i]
		r.Offset = offset + int64(i)
		headers := []record.Header{{Key: "n", Value: []byte{byte(i)}}}[:i%2]
		b.Append(r.Timestamp, r.Key, r.Value, headers)
	}
	var bytes []byte
	if codec == compress.None {
		bytes = b.Seal(s)
	} else {
		c, err := h.codecs.compressor(codec, compress.DefaultLevel)
		if err != nil {
			h.wrongf("%v", err)
		}
		bytes = b.SealCompressed(nil, s, c)
	}
	record.PatchBase(bytes, offset, h.epoch)
	return h.parsed(bytes, records)
}

func (h *history) parsed(bytes []byte, records []record.Record) written {
	header, err := record.ParseHeader(bytes)
	if err != nil {
		h.wrongf("%v", err)
	}
	return written{BatchHeader: header, last: header.LastOffset(), bytes: bytes, records: records}
}

// produce appends a batch, as a leader or as a follower.
func (h *history) produce() {
	id := h.rnd.Int64N(producerCount)
	stamp := record.NoProducer()
	if p := h.next(id); id >= firstIdempotent {
		stamp = record.Stamp{ProducerID: id, ProducerEpoch: p.ProducerEpoch, BaseSequence: p.LastSequence + 1, Transactional: id >= firstTransactional}
		if !stamp.Transactional && h.rnd.IntN(10) == 0 {
			stamp.ProducerEpoch, stamp.BaseSequence = p.ProducerEpoch+1, 0
		}
	}
	offset, follows := h.end, h.rnd.IntN(6) == 0
	if follows && h.rnd.IntN(4) == 0 {
		offset += h.rnd.Int64N(5) // compaction has made a gap in the leader's log
	}
	w := h.batch(h.draw(), stamp, compress.Codec(max(0, h.rnd.IntN(20)-15)), offset)
	if follows {
		h.trace("follower appends %d to %d of producer %d", w.BaseOffset, w.last, id)
		h.append(w, func() (AppendInfo, error) { return h.l.AppendAsFollower(bytes.Clone(w.bytes), h.now) })
		return
	}
	h.trace("append %d to %d of producer %d epoch %d sequence %d", w.BaseOffset, w.last, id, stamp.ProducerEpoch, stamp.BaseSequence)
	h.append(w, func() (AppendInfo, error) { return h.send(w) })
}

// send hands a batch to a leader, in a transaction sometimes with a verification.
func (h *history) send(w written) (AppendInfo, error) {
	bytes := bytes.Clone(w.bytes)
	record.PatchBase(bytes, 0, -1)
	if !w.Transactional() || h.rnd.IntN(2) == 0 {
		return h.l.AppendAsLeader(bytes, h.epoch, FromClient, h.now)
	}
	guard, err := h.l.StartVerification(w.ProducerID, w.ProducerEpoch, w.BaseSequence, w.BaseSequence == 0, h.now)
	if err != nil {
		return AppendInfo{}, err
	}
	return h.l.AppendTransactional(bytes, h.epoch, FromClient, Verification{Required: true, Guard: guard}, h.now)
}

// append puts a batch into the model first: when the power is cut meanwhile, it may be in the log, or not.
func (h *history) append(w written, do func() (AppendInfo, error)) {
	h.add(w)
	info, err := do()
	if !h.done(err) {
		return
	}
	if info.FirstOffset != w.BaseOffset || info.LastOffset != w.last || info.Duplicate {
		h.wrongf("the batch was appended at %d to %d, duplicate %t", info.FirstOffset, info.LastOffset, info.Duplicate)
	}
	h.written = h.end
	if h.cfg.FlushMessages == 1 && info.LeaderEpoch == h.epoch {
		h.durable = max(h.durable, min(h.l.RecoveryPoint(), h.end))
	}
	if h.rnd.IntN(4) > 0 {
		h.hw = h.end
		h.l.SetHighWatermark(h.end)
	}
}

// endTransaction writes a marker, as the old protocol does or as the new one, which raises the epoch.
func (h *history) endTransaction() {
	p := h.next(firstTransactional + h.rnd.Int64N(producerCount-firstTransactional))
	if p.TxnStartOffset < 0 && h.rnd.IntN(4) > 0 {
		return
	}
	m := EndTxnMarker{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: h.rnd.IntN(2) == 0,
		CoordinatorEpoch: max(p.CoordinatorEpoch, 0) + int32(h.rnd.IntN(2))}
	if h.rnd.IntN(2) == 0 {
		m.TransactionVersion, m.ProducerEpoch = 2, p.ProducerEpoch+1
	}
	marker := record.EndTxn{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	now := millis(h.now)
	w := h.parsed(record.AppendEndTxn(nil, marker, h.end, h.epoch, now, m.ProducerID, m.ProducerEpoch), []record.Record{{Offset: h.end, Timestamp: now}})
	w.marker = &marker
	h.trace("marker at %d, producer %d epoch %d commit %t", h.end, m.ProducerID, m.ProducerEpoch, m.Commit)
	h.append(w, func() (AppendInfo, error) { return h.l.AppendEndTxnMarker(m, h.epoch, h.now) })
}

// repeat sends a batch again that the log has to know: the last one of a producer, or one of the last five since the start.
func (h *history) repeat() {
	p := h.next(firstIdempotent + h.rnd.Int64N(producerCount-firstIdempotent))
	if p.LastSequence < 0 || h.vague { // it may have begun anew, with the same sequences
		return
	}
	back := h.rnd.IntN(keptBatches)
	for i := len(h.batches) - 1; i >= 0; i-- {
		w := h.batches[i]
		if w.ProducerID != p.ProducerID || w.marker != nil {
			continue
		}
		if w.ProducerEpoch != p.ProducerEpoch || w.last < h.producersFrom || h.cfg.CleanupCompact && w.last < h.start {
			return
		}
		if back--; back >= 0 && i > h.since {
			continue
		}
		h.trace("producer %d sends the batch at %d again", p.ProducerID, w.BaseOffset)
		bytes := bytes.Clone(w.bytes)
		record.PatchBase(bytes, 0, -1)
		info, err := h.l.AppendAsLeader(bytes, h.epoch, FromClient, h.now)
		if h.done(err) && (!info.Duplicate || info.FirstOffset != w.BaseOffset || info.LastOffset != w.last) {
			h.wrongf("the repeated batch is at %d to %d, duplicate %t", info.FirstOffset, info.LastOffset, info.Duplicate)
		}
		return
	}
}

// misbehave leaves out a sequence, or comes with an old epoch.
func (h *history) misbehave() {
	p := h.next(firstIdempotent + h.rnd.Int64N(producerCount-firstIdempotent))
	if p.LastSequence < 0 {
		return
	}
	stamp := record.Stamp{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, BaseSequence: p.LastSequence + 3, Transactional: p.ProducerID >= firstTransactional}
	want := errcode.OutOfOrderSequenceNumber
	if p.ProducerEpoch > 0 && h.rnd.IntN(2) == 0 {
		stamp.ProducerEpoch, want = p.ProducerEpoch-1, errcode.InvalidProducerEpoch
	}
	h.trace("producer %d sends epoch %d sequence %d", p.ProducerID, stamp.ProducerEpoch, stamp.BaseSequence)
	w := h.batch(h.draw(), stamp, compress.None, 0)
	_, err := h.l.AppendAsLeader(w.bytes, h.epoch, FromClient, h.now)
	h.refused(err, want)
}
