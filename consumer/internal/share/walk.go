package share

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// unpack decodes the acquired records of one partition. It acknowledges offsets without a record, such as transaction
// markers, as gaps; otherwise they would block the group. It releases unreadable batches, which another member may be
// able to read. No lock is held.
func (s *session) unpack(id wire.UUID, p *message.ShareFetchResponsePartitionData, until time.Time) Walk {
	w := Walk{acquired: p.AcquiredRecords, until: until}
	s.c.mu.Lock()
	if i, ok := s.find(id, p.PartitionIndex); ok {
		w.part = s.parts[i]
	}
	s.c.mu.Unlock()
	if w.part == nil || w.Finished() {
		return w
	}

	const plausible = 1 << 14 // do not size an allocation by the broker's numbers alone
	n := int64(0)
	for _, a := range w.acquired {
		n += a.LastOffset - a.FirstOffset + 1
	}

	w.acquisitions = make([]Acquisition, 0, max(min(n, plausible), 0))
	w.records = s.c.cfg.NewRecords()
	w.records.Grow(cap(w.acquisitions))
	for rest := p.Records; len(rest) > 0 && !w.Finished() && w.unread == nil; {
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

// A Walk visits the acquired offsets of a response in ascending order. Each offset yields a record for the application,
// or an immediate acknowledgement.
type Walk struct {
	part     *partition
	until    time.Time
	acquired []message.AcquiredRecords // the ranges that are left
	next     int64                     // all lower offsets are visited

	fetchedSet
	acks   []machine.Answer
	unread error // why some offsets are released
}

// read visits the records of one batch.
func (w *Walk) read(batch []byte) error {
	s := w.part.s
	h, err := record.ParseHeader(batch)
	if err != nil {
		return err
	}
	it := new(record.Iterator)
	if err := s.batches.Open(it, batch, h, s.limits); err != nil {
		return err
	}
	if h.Transactional() {
		s.c.warnOfIsolation(w.part.TopicPartition)
	}
	if !h.Control() {
		fetch.ReportBatch(s.c.cfg.Client.Config().OnBatch, w.part.TopicPartition, it, len(batch))
		w.records.Append(w, w.part.TopicPartition, &h, it)
	}
	if it.Err() == nil {
		w.pass(h.NextOffset(), machine.Gap)
	}
	return it.Err()
}

// Finished reports whether all acquired offsets are visited.
func (w *Walk) Finished() bool { return len(w.acquired) == 0 }

// pass acknowledges all remaining acquired offsets below to, with the given type.
func (w *Walk) pass(to int64, kind machine.AnswerKind) {
	for ; !w.Finished(); w.acquired = w.acquired[1:] {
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

// Acquire advances to the offset of a record, and reports whether this member has acquired it. If so, the caller must
// append the record.
func (w *Walk) Acquire(offset int64) bool {
	if offset < w.next {
		return false
	}
	w.pass(offset, machine.Gap)
	if w.Finished() || offset < w.acquired[0].FirstOffset {
		return false
	}
	w.next = offset + 1
	info := acquisitionInfo{part: w.part, count: w.acquired[0].DeliveryCount}
	w.acquisitions = append(w.acquisitions, Acquisition{Item: info, Offset: offset, Until: w.until})
	return true
}
