package consumer

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// unpack makes items of the records that were acquired. Offsets without a record, such as markers of transactions, are answered for
// at once, or they would hold the group up. What cannot be read is released: another member may be able to, and if none is, the group
// gives it up after some deliveries.
func (s *shareSession) unpack(at sharedPartition, p *message.ShareFetchResponsePartitionData, until time.Time) []*item {
	c, name := s.q.c, s.name(at.id)
	d := compress.NewDecompressor()
	w := walk{s: s, at: at, acquired: p.AcquiredRecords}
	var items []*item
	for rest := p.Records; len(rest) > 0 && !w.over(); {
		batch, behind, err := record.Next(rest)
		var h record.BatchHeader
		if err == nil {
			h, err = record.ParseHeader(batch)
		}
		if err != nil {
			if !errors.Is(err, record.ErrPartial) {
				c.note(machine.NoticeHalted, TopicPartition{Topic: name, Partition: at.index}, "a batch cannot be read, and is given back to the share group", err)
			}
			w.pass(math.MaxInt64, answerRelease)
			return items
		}
		if rest = behind; h.Control() {
			continue
		}
		it, err := record.Open(batch, record.ReadOptions{Decompressor: d, Limit: c.cfg.MaxDecompressed, SkipCRC: !c.cfg.CheckCRC})
		if err == nil {
			shared := newTemplate(name, at.index, h.PartitionLeaderEpoch, timestampType(&h), nil)
			for it.Advance() {
				count, ours := w.reach(it.Offset())
				if !ours {
					continue
				}
				shared.Key, shared.Value = it.KeyValue()
				shared.Timestamp, shared.Headers = shared.rest(&it)
				i := &item{s: s, part: at, record: shared.Record, count: count, until: until}
				if len(c.cfg.Interceptors) > 0 {
					i.record = c.intercept(i.record)
				}
				items = append(items, i)
			}
			err = it.Err()
		}
		if err != nil {
			c.note(machine.NoticeHalted, TopicPartition{Topic: name, Partition: at.index},
				fmt.Sprintf("the batch at offset %d cannot be read, and is given back to the share group", h.BaseOffset), err)
			w.pass(h.BaseOffset, answerGap)
			w.pass(h.NextOffset(), answerRelease)
		}
	}
	w.pass(math.MaxInt64, answerGap)
	return items
}

// A walk goes through the offsets that were acquired, upwards. Each becomes an item or gets an answer.
type walk struct {
	s        *shareSession
	at       sharedPartition
	acquired []message.AcquiredRecords // that are not behind it
	next     int64                     // offsets below are done
}

func (w *walk) over() bool { return len(w.acquired) == 0 }

// pass answers for all acquired offsets below to.
func (w *walk) pass(to int64, kind int8) {
	for ; !w.over(); w.acquired = w.acquired[1:] {
		r := &w.acquired[0]
		first, last := max(w.next, r.FirstOffset), min(r.LastOffset, to-1)
		if first <= last {
			w.s.q.mu.Lock()
			w.s.add(w.at, first, last, kind)
			w.s.q.mu.Unlock()
		}
		if r.LastOffset >= to {
			break
		}
	}
	w.next = max(w.next, to)
}

// reach comes to the offset of a record, and tells whether it was acquired, and how often it was delivered.
func (w *walk) reach(offset int64) (count int, ours bool) {
	if offset < w.next {
		return 0, false
	}
	w.pass(offset, answerGap)
	if w.over() || offset < w.acquired[0].FirstOffset {
		return 0, false
	}
	w.next = offset + 1
	return int(w.acquired[0].DeliveryCount), true
}

// report tells of answers that the broker did not take.
func (s *shareSession) report(p sharedPartition, answers []answer, err error) {
	first, last, n := answers[0].first, answers[0].last, int64(0)
	for _, a := range answers {
		first, last, n = min(first, a.first), max(last, a.last), n+a.last-a.first+1
	}
	reason := fmt.Sprintf("answers for %d records from offset %d to %d of share group %s did not count, so some of them are delivered again", n, first, last, s.q.group)
	if errors.Is(err, errcode.InvalidRecordState) {
		reason += fmt.Sprintf(": their lock of %s had ended; see share.record.lock.duration.ms, and Renew", s.q.lockTime())
	}
	s.q.c.note(machine.NoticeCommitFailed, TopicPartition{Topic: s.name(p.id), Partition: p.index}, reason, err)
}

func (q *queue) lockTime() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lock
}

func (c *Consumer) note(kind machine.NoticeKind, tp TopicPartition, reason string, err error) {
	c.notice(machine.Notice{Kind: kind, TopicPartition: tp, Broker: -1, Old: nowhere, New: nowhere, Reason: reason, Err: err})
}
