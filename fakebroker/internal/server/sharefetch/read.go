package sharefetch

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// firstShareRead limits one read of the log. A member asks for a number of records, whose size is unknown at first.
const firstShareRead = 256 << 10

// shareReadSlack is added to the estimated size of a read, because the last batch extends beyond the last wanted
// record.
const shareReadSlack = 16 << 10

// read acquires records of one partition, and returns the log's batches that hold them.
func (f *shareFetch) read(l *shareLeader, maxBytes int, maxRecords int64) (records []byte,
	got []sharepartition.Acquisition, code errcode.Code) {
	bound := f.all.shareSettings(l.key.Group).bound
	l.mu.Lock()
	f.leaders[l] = l.changes
	failed := l.failed
	l.mu.Unlock()
	f.seen[l.p] = l.p.Log.Readable(bound)
	for maxRecords > 0 && len(records) < max(1, maxBytes) {
		var next int64
		full := false
		if !l.withState(func(s *sharepartition.Partition) { next, full = s.Next(), s.Full() }) {
			if failed != errcode.None {
				return records, got, shareLoadCode(failed)
			}
			break // unloaded; the next request gets the error
		}
		if full {
			break
		}
		limit := min(maxBytes-len(records), firstShareRead)
		if size := l.recordSize.Load(); size > 0 {
			limit = int(min(int64(limit), maxRecords*size+shareReadSlack))
		}
		data, err := l.p.Log.Read(next, limit, bound, len(records) == 0)
		if storage.CodeOf(err) == errcode.OffsetOutOfRange {
			start := l.p.Log.LogStartOffset()
			moved := false
			l.withState(func(s *sharepartition.Partition) {
				before := s.Start()
				s.MoveStart(start)
				moved = s.Start() != before
			})
			if moved {
				continue
			}
		}
		if err != nil {
			return records, got, storage.CodeOf(err)
		}
		truncated := data.Records.Len >= limit
		batches, err := data.AppendBatches(nil)
		if err != nil {
			return records, got, errcode.KafkaStorageError
		}
		spans, aborted := shareSpans(batches, data.Aborted)
		if len(spans) == 0 {
			break
		}
		l.recordSize.Store(int64(len(batches))/max(data.NextOffset-spans[0].First, 1) + 1)
		var more []sharepartition.Acquisition
		onward := false // read on: all was aborted, or the size limit cut off records that no member has had yet
		l.withState(func(s *sharepartition.Partition) {
			more = s.Acquire(time.Now(), sharepartition.Fetch{Member: f.x.who.member, Offset: next, Log: spans, MaxRecords: maxRecords,
				Exact: f.req.ShareAcquireMode == 1, BatchSize: int64(f.req.BatchSize)})
			acquired := len(more) > 0
			more = s.Discard(more, aborted)
			onward = (acquired && len(more) == 0) ||
				(truncated && s.Next() == data.NextOffset && s.End() == data.NextOffset)
		})
		for _, a := range more {
			maxRecords -= a.Last - a.First + 1
		}
		got = append(got, more...)
		batches = trimBatches(batches, spans, more)
		if len(records) == 0 {
			records = batches
		} else {
			records = append(records, batches...)
		}
		if !onward {
			break
		}
	}
	return records, got, errcode.None
}

// shareLoadCode translates the error code of a failed load for the client.
func shareLoadCode(code errcode.Code) errcode.Code {
	if code == errcode.InvalidRequest { // the state is not initialized: no member subscribes to the topic
		return errcode.UnknownServerError
	}
	return shareWriteCode(code)
}

// shareSpans returns the offset ranges of all batches, and of those in aborted transactions.
func shareSpans(batches []byte, txns []storage.AbortedTxn) (spans, aborted []sharepartition.Span) {
	open := make(map[int64]bool)
	for len(batches) > 0 {
		batch, rest, err := record.Next(batches)
		if err != nil {
			break
		}
		batches = rest
		h, err := record.ParseHeader(batch)
		if err != nil {
			break
		}
		s := sharepartition.Span{First: h.BaseOffset, Last: h.LastOffset()}
		spans = append(spans, s)
		for len(txns) > 0 && txns[0].FirstOffset <= s.Last {
			open[txns[0].ProducerID] = true
			txns = txns[1:]
		}
		switch {
		case !h.Transactional() || !open[h.ProducerID]:
		case !h.Control():
			aborted = append(aborted, s)
		default:
			if _, kind, _, err := record.ReadControl(batch); err == nil && kind == record.ControlAbort {
				delete(open, h.ProducerID)
			}
		}
	}
	return spans, aborted
}

// trimBatches drops the batches before the first acquired record and after the last one.
func trimBatches(batches []byte, spans []sharepartition.Span, got []sharepartition.Acquisition) []byte {
	if len(got) == 0 {
		return nil
	}
	from, to := 0, 0
	at := 0
	for _, s := range spans {
		batch, _, err := record.Next(batches[at:])
		if err != nil {
			break
		}
		if s.Last < got[0].First {
			from = at + len(batch)
		}
		at += len(batch)
		if s.First <= got[len(got)-1].Last {
			to = at
		}
	}
	return batches[from:max(from, to)]
}
