package storage

import (
	"errors"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// EndTxnMarker is one partition's part of a WriteTxnMarkers request.
type EndTxnMarker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool
	CoordinatorEpoch int32
	// TransactionVersion decides which epoch the marker must have (KIP-890).
	TransactionVersion int8
}

// appender describes the source of an append and its transaction.
type appender struct {
	origin             Origin
	verification       Verification
	transactionVersion int8  // of markers
	leaderHigh         int64 // for a follower: its leader's high watermark, if known
}

// AppendAsLeader validates record batches and appends them in one write. It sets their offsets, their leader epoch and,
// with message.timestamp.type=LogAppendTime, their timestamp. It changes the bytes in place and does not keep them.
//
// A rejection is an *Error (see CodeOf) that lists any invalid records. Nothing is appended then, and the info's
// LogStartOffset is the one for the produce response. A duplicate batch is no error: see AppendInfo.Duplicate.
func (l *Log) AppendAsLeader(batches []byte, leaderEpoch int32, origin Origin, now time.Time) (AppendInfo, error) {
	return l.appendAsLeader(batches, leaderEpoch, appender{origin: origin}, now)
}

// AppendTransactional is AppendAsLeader for transactional batches. A batch that would open a transaction without
// verification fails with InvalidTxnState.
func (l *Log) AppendTransactional(batches []byte, leaderEpoch int32, origin Origin, with Verification, now time.Time) (AppendInfo, error) {
	return l.appendAsLeader(batches, leaderEpoch, appender{origin: origin, verification: with}, now)
}

func (l *Log) appendAsLeader(batches []byte, leaderEpoch int32, by appender, now time.Time) (AppendInfo, error) {
	l.ensureOpen()
	var one [1]record.BatchHeader
	data, v, err := newValidator(l, by.origin, leaderEpoch, now).run(batches, one[:0])
	if err != nil {
		return l.refused(err)
	}
	return l.appendAndFlush(data, &v, leaderEpoch, by, now)
}

// appendAndFlush appends validated batches under writeLock, and flushes if flush.messages says so. Batches of a quorum
// or a leader have their offsets already; others get them here, with leaderEpoch.
func (l *Log) appendAndFlush(data []byte, v *validated, leaderEpoch int32, by appender,
	now time.Time) (info AppendInfo, err error) {
	flush := false
	err = l.write(func() error {
		const misplaced = "append to %s begins at offset %d, the log ends at %d"
		switch first := v.headers[0].BaseOffset; by.origin {
		case FromRaft:
			if first != l.end {
				return refuse(errcode.InvalidRecord, misplaced, l.partition, first, l.end)
			}
		case fromLeader:
			if first < l.end {
				return refuse(errcode.OffsetOutOfRange, misplaced, l.partition, first, l.end)
			}
		default:
			l.assignOffsets(data, v, leaderEpoch)
		}
		info, err = l.appendValid(data, v, by, now)
		flush = l.unflushed.Load() >= l.config.Load().FlushMessages
		return err
	})
	if err == nil && flush {
		err = l.Flush(now)
	}
	if err != nil {
		return l.refused(err)
	}
	return info, nil
}

// AppendEndTxnMarker appends the marker that commits or aborts a producer's transaction in this partition. It rejects a
// stale producer epoch or coordinator epoch. A marker without an open transaction is appended, as in Kafka: a
// coordinator resends a marker if it got no response.
func (l *Log) AppendEndTxnMarker(m EndTxnMarker, leaderEpoch int32, now time.Time) (AppendInfo, error) {
	marker := record.EndTxn{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	batch := record.AppendEndTxn(nil, marker, 0, leaderEpoch, millis(now), m.ProducerID, m.ProducerEpoch)
	return l.appendAsLeader(batch, leaderEpoch, appender{origin: FromCoordinator, transactionVersion: m.TransactionVersion}, now)
}

// AppendAsFollower appends batches as the leader stored them, with their offsets, epochs and timestamps. Offsets may
// have gaps, but must not be below the log end.
func (l *Log) AppendAsFollower(batches []byte, now time.Time) (AppendInfo, error) {
	return l.AppendFetched(batches, noOffset, now)
}

// AppendFetched is AppendAsFollower with the leader's high watermark, which makes it cheaper to copy a compacted log.
func (l *Log) AppendFetched(batches []byte, leaderHigh int64, now time.Time) (AppendInfo, error) {
	l.ensureOpen()
	data, v, err := storedBatches(batches, l.partition)
	if err != nil {
		return l.refused(err)
	}
	return l.appendAndFlush(data, v, checkpoint.NoEpoch, appender{origin: fromLeader, leaderHigh: leaderHigh}, now)
}

// fromLeader is the origin of batches that a follower fetched. They skip the producer checks.
const fromLeader Origin = math.MaxUint8

// storedBatches splits a leader's response into batches. It drops a partial batch at the end.
func storedBatches(batches []byte, p TopicPartition) (data []byte, v *validated, err error) {
	v = &validated{maxTimestamp: noTimestamp, logAppendTime: noTimestamp}
	last := int64(-1)
	rest := batches
	for {
		batch, next, err := record.Next(rest)
		if errors.Is(err, record.ErrPartial) {
			break
		}
		if err == nil {
			err = record.Validate(batch)
		}
		var h record.BatchHeader
		if err == nil {
			h, err = record.ParseHeader(batch)
		}
		if err != nil {
			return nil, nil, badAppend(errcode.CorruptMessage, p, err)
		}
		if h.BaseOffset <= last || h.LastOffsetDelta < 0 {
			return nil, nil, refuse(errcode.CorruptMessage, "append to %s: offsets %d to %d after %d", p,
				h.BaseOffset, h.LastOffset(), last)
		}
		last, rest = h.LastOffset(), next
		v.headers = append(v.headers, h)
		v.records += h.Count
		v.maxTimestamp = max(v.maxTimestamp, h.MaxTimestamp)
	}
	if len(v.headers) == 0 {
		return nil, nil, refuse(errcode.CorruptMessage, "append to %s without a record batch", p)
	}
	return batches[:len(batches)-len(rest)], v, nil
}

// refused returns the AppendInfo for a failed append. As in Kafka's ReplicaManager, it has no log start offset if the
// request as a whole or the disk was at fault.
func (l *Log) refused(err error) (AppendInfo, error) {
	info := AppendInfo{FirstOffset: noOffset, LastOffset: noOffset, LogAppendTime: noTimestamp, LogStartOffset: noOffset,
		LeaderEpoch: checkpoint.NoEpoch}
	switch CodeOf(err) {
	case errcode.MessageTooLarge, errcode.RecordListTooLarge, errcode.CorruptMessage, errcode.KafkaStorageError, errcode.UnknownTopicOrPartition:
	default:
		info.LogStartOffset = l.LogStartOffset()
	}
	return info, err
}

// assignOffsets writes the offsets and the leader epoch into the batches. The checksum does not cover these fields.
func (l *Log) assignOffsets(data []byte, v *validated, leaderEpoch int32) {
	offset, at := l.end, 0
	for i := range v.headers {
		h := &v.headers[i]
		record.PatchBase(data[at:], offset, leaderEpoch)
		h.BaseOffset, h.PartitionLeaderEpoch = offset, leaderEpoch
		offset = h.NextOffset()
		at += h.Size()
	}
}

// appendValid appends validated batches. Every append goes through it. The caller holds writeLock.
func (l *Log) appendValid(data []byte, v *validated, by appender, now time.Time) (AppendInfo, error) {
	markers, duplicate, err := l.checkProducers(data, v, by)
	if err != nil {
		return AppendInfo{}, err
	}
	info := AppendInfo{
		FirstOffset: v.headers[0].BaseOffset, LastOffset: v.headers[len(v.headers)-1].LastOffset(),
		LogAppendTime: v.logAppendTime, LogStartOffset: l.LogStartOffset(),
		LeaderEpoch: v.headers[len(v.headers)-1].PartitionLeaderEpoch,
	}
	if duplicate != nil {
		info.FirstOffset, info.LastOffset = duplicate.firstOffset(), duplicate.lastOff
		info.LogAppendTime, info.Duplicate = duplicate.timestamp, true
		return info, nil
	}
	if err := l.admit(len(data), by.origin); err != nil {
		return AppendInfo{}, err
	}
	removed := l.removed
	if err := l.noteGaps(v.headers, by); err != nil {
		return AppendInfo{}, l.failAppend("append", len(data), err)
	}
	active, size, err := l.store(data, v, now)
	if err != nil {
		l.rollBackEpochs()
		_ = l.noteCompaction(removed, l.removedInFile) // writes no file; the next append corrects it
		return AppendInfo{}, err
	}
	if l.space.full.Load() && l.provesFreeSpace(by.origin) {
		l.space.wrote(l.LogDir())
	}
	l.unflushed.Add(int64(v.records))
	info.MissedMarker = l.publishAppend(v, markers, active, size)
	return info, nil
}

// store writes the batches, after the leader epochs and topic id that must be on disk before them. It returns their
// segment and its new size.
func (l *Log) store(data []byte, v *validated, now time.Time) (active *segment, size int64, err error) {
	cfg := l.config.Load()
	if err := l.assignEpochs(v); err != nil {
		return nil, 0, l.failAppend("append", len(data), err)
	}
	if err := l.rollIfDue(len(data), v, cfg, now); err != nil {
		return nil, 0, l.failAppend("roll", len(data), err)
	}
	if err := l.writeTopicID(); err != nil {
		return nil, 0, err
	}
	if err := l.syncTopicID(); err != nil {
		return nil, 0, l.failAppend("topic id", len(data), err)
	}
	active = l.active()
	size, err = active.append(data, v.headers, cfg.IndexIntervalBytes)
	if err != nil {
		return nil, 0, l.failAppend("append", len(data), err)
	}
	return active, size, nil
}

// checkProducers checks every batch against the producer state. It returns the parsed transaction markers, in order.
func (l *Log) checkProducers(data []byte, v *validated, by appender) (markers []record.EndTxn, duplicate *batchMark,
	err error) {
	at := 0
	for i := range v.headers {
		h := &v.headers[i]
		batch := data[at : at+h.Size()]
		at += h.Size()
		if !h.HasProducer() || (by.origin == fromLeader && emptiedMarker(h)) {
			continue
		}
		if h.Control() {
			m, err := readMarker(batch)
			if err != nil {
				return nil, nil, &Error{Code: errcode.InvalidRecord, Message: "marker for " + l.partition.String(), Err: err}
			}
			if by.origin != fromLeader {
				if err := l.producers.checkMarker(h, m.CoordinatorEpoch, by.transactionVersion); err != nil {
					return nil, nil, err
				}
			}
			markers = append(markers, m)
			continue
		}
		if by.origin == fromLeader {
			continue
		}
		duplicate, err = l.checkProducer(h, by)
		if err != nil || duplicate != nil {
			return nil, duplicate, err
		}
	}
	return markers, nil, nil
}

// checkProducer checks one data batch. Verifications start without writeLock, so reading them needs mu. Most batches
// involve no verification and skip the mutex.
func (l *Log) checkProducer(h *record.BatchHeader, by appender) (*batchMark, error) {
	locked := h.Transactional() || l.verifying.Load() > 0
	if locked {
		l.mu.Lock()
		defer l.mu.Unlock()
	}
	return l.producers.check(h, by.origin, by.verification, locked, &l.epochs)
}

// emptiedMarker reports whether compaction has removed a marker and kept its empty batch. Such a batch ends no
// transaction, because no record of it was left.
func emptiedMarker(h *record.BatchHeader) bool { return h.Control() && h.Count == 0 }

// readMarker reads the transaction marker in a control batch.
func readMarker(batch []byte) (record.EndTxn, error) {
	it, err := record.Open(batch, record.ReadOptions{SkipCRC: true})
	if err != nil {
		return record.EndTxn{}, err
	}
	r, ok := it.Next()
	if !ok {
		return record.EndTxn{}, errors.Join(it.Err(), errors.New("the control batch is empty"))
	}
	return record.ParseEndTxn(r.Key, r.Value)
}

// publishAppend updates the producer state and makes written batches visible. See AppendInfo for missedMarker.
func (l *Log) publishAppend(v *validated, markers []record.EndTxn, active *segment, size int64) (missedMarker bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range v.headers {
		h := &v.headers[i]
		if emptiedMarker(h) {
			e := l.producers.entries[h.ProducerID]
			missedMarker = missedMarker || (e != nil && e.txnFirst != noOffset)
		} else if h.Control() && h.HasProducer() {
			l.endTransaction(active, h, markers[0])
			markers = markers[1:]
		} else if !h.Control() {
			l.producers.update(h)
		}
		l.producers.mapEnd = h.NextOffset()
		l.producers.appended(h.Size(), h.NextOffset())
	}
	l.end = v.headers[len(v.headers)-1].NextOffset()
	active.size.Store(size)
	l.noteUnstable()
	l.noteVerifying()
	return missedMarker
}

// endTransaction applies a marker to the producer state. An aborted transaction is added to the transaction index of
// the marker's segment.
func (l *Log) endTransaction(s *segment, h *record.BatchHeader, m record.EndTxn) {
	done := l.producers.updateMarker(h, m)
	if !done.aborted {
		return
	}
	if x := s.idx.Load(); x != nil { // append has loaded it
		x.addTxn(done.TxnEntry)
	}
}
