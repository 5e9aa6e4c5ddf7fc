package consumer

import (
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// unpack decodes the acquired records of one partition. It acknowledges offsets without a record, such as transaction
// markers, as gaps; otherwise they would block the group. It releases unreadable batches, which another member may be
// able to read. No lock is held.
func (s *shareSession) unpack(id wire.UUID, p *message.ShareFetchResponsePartitionData, until time.Time) walk {
	w := walk{acquired: p.AcquiredRecords, until: until}
	s.q.mu.Lock()
	if i, ok := s.find(id, p.PartitionIndex); ok {
		w.part = s.parts[i]
	}
	if n := len(s.q.spares); n > 0 && !w.finished() {
		w.records = s.q.spares[n-1]
		s.q.spares = slices.Delete(s.q.spares, n-1, n)
	}
	s.q.mu.Unlock()
	if w.part == nil || w.finished() {
		return w
	}
	const plausible = 1 << 14 // do not size an allocation by the broker's numbers alone
	n := int64(0)
	for _, a := range w.acquired {
		n += a.LastOffset - a.FirstOffset + 1
	}
	w.acquisitions = make([]acquisition, 0, max(min(n, plausible), 0))
	w.records = slices.Grow(w.records, cap(w.acquisitions))
	for rest := p.Records; len(rest) > 0 && !w.finished() && w.unread == nil; {
		var batch []byte
		batch, rest, w.unread = record.Next(rest)
		if w.unread == nil {
			w.unread = w.read(batch)
		}
	}
	if w.unread != nil {
		w.pass(math.MaxInt64, machine.Release)
	}
	w.pass(math.MaxInt64, machine.Gap)
	return w
}

// A walk visits the acquired offsets of a response in ascending order. Each offset yields a record for the application,
// or an immediate acknowledgement.
type walk struct {
	part     *sharedPart
	until    time.Time
	acquired []message.AcquiredRecords // the ranges that are left
	next     int64                     // all lower offsets are visited

	fetchedSet
	acks   []machine.Answer
	unread error // why some offsets are released
}

// read visits the records of one batch.
func (w *walk) read(batch []byte) error {
	c := w.part.s.q.c
	h, err := record.ParseHeader(batch)
	if err != nil {
		return err
	}
	it, err := record.Open(batch, record.ReadOptions{Decompressor: w.part.s.codecs, Limit: c.cfg.MaxDecompressed, SkipCRC: !c.cfg.CheckCRC})
	if err != nil {
		return err
	}
	if !h.Control() {
		fetch.ReportBatch(c.cl.Config().OnBatch, w.part.TopicPartition, &it, len(batch))
	}
	shared := newTemplate(w.part.Topic, w.part.Partition, h.PartitionLeaderEpoch, timestampType(&h), nil)
	for !h.Control() && !w.finished() && it.Advance() {
		count, ours := w.reach(it.Offset())
		if !ours {
			continue
		}
		shared.Key, shared.Value = it.KeyValue()
		shared.Timestamp, shared.Headers = shared.rest(&it)
		w.acquisitions = append(w.acquisitions, acquisition{Item: acquisitionInfo{part: w.part, count: count}, Offset: shared.Offset, Until: w.until})
		w.records = append(w.records, shared.Record)
		if len(c.cfg.Interceptors) > 0 {
			w.records[len(w.records)-1] = c.intercept(shared.Record)
		}
	}
	if it.Err() == nil {
		w.pass(h.NextOffset(), machine.Gap)
	}
	return it.Err()
}

func (w *walk) finished() bool { return len(w.acquired) == 0 }

// pass acknowledges all remaining acquired offsets below to, with the given type.
func (w *walk) pass(to int64, kind machine.AnswerKind) {
	for ; !w.finished(); w.acquired = w.acquired[1:] {
		r := &w.acquired[0]
		first, last := max(w.next, r.FirstOffset), min(r.LastOffset, to-1)
		if first <= last {
			w.acks = append(w.acks, machine.Answer{First: first, Last: last, Kind: kind})
		}
		if r.LastOffset >= to {
			break
		}
	}
	w.next = max(w.next, to)
}

// reach advances to the offset of a record. It returns the record's delivery count, and whether this member acquired
// it.
func (w *walk) reach(offset int64) (count int16, ours bool) {
	if offset < w.next {
		return 0, false
	}
	w.pass(offset, machine.Gap)
	if w.finished() || offset < w.acquired[0].FirstOffset {
		return 0, false
	}
	w.next = offset + 1
	return w.acquired[0].DeliveryCount, true
}
