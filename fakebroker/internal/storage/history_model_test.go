package storage

import (
	"cmp"
	"slices"

	"github.com/ottla-kafka/ottla/wire/record"
)

// model is what a history knows of its log, in the plainest way: a list of batches, and offsets. Everything else is read
// off the list. It shares no code with the log.
type model struct {
	batches []written
	base    int64 // where the list begins
	start   int64 // log start offset
	end     int64 // log end offset
	hw      int64 // high watermark

	// What a power cut may take, and what not.
	durable   int64 // the log end offset does not fall below
	written   int64 // nor below this after a kill
	savedLow  int64 // the log start offset does not fall below
	restartAt int64 // the log may have been emptied and begin here; -1 no

	producersFrom int64 // nothing is known of what producers did below: their snapshot was lost
	epochless     bool  // nor of the leader epochs of some records
	past          *past // of the list as it is; nil: not known
}

// written is one batch.
type written struct {
	record.BatchHeader
	last    int64
	bytes   []byte          // as they are stored
	marker  *record.EndTxn  // of a control batch
	records []record.Record // with their offsets
}

// past is the state that producers have left.
type past struct {
	producers map[int64]ActiveProducer
	open      map[int64]int64 // first offsets
	ended     []TxnEntry      // by marker; LastStableOffset is -1 if it was committed
}

func newModel(base int64) model {
	return model{base: base, start: base, end: base, hw: base, restartAt: -1, producersFrom: base}
}

func (m *model) add(w written) {
	m.batches, m.end, m.past = append(m.batches, w), w.last+1, nil
}

// truncateModel drops the batches that reach an offset.
func (m *model) truncateModel(offset int64) {
	for n := len(m.batches); n > 0 && m.batches[n-1].last >= offset; n-- {
		m.batches = m.batches[:n-1]
	}
	m.end, m.hw, m.past = offset, min(m.hw, offset), nil
}

// from returns the batches that reach an offset.
func (m *model) from(offset int64) []written {
	i, _ := slices.BinarySearchFunc(m.batches, offset, func(w written, at int64) int { return cmp.Compare(w.last, at) })
	return m.batches[i:]
}

// producers returns what producers have left in the list.
func (m *model) producers() *past {
	if m.past == nil {
		m.past = replayed(m.from(m.producersFrom))
	}
	return m.past
}

func replayed(batches []written) *past {
	p := &past{producers: make(map[int64]ActiveProducer), open: make(map[int64]int64)}
	for i := range batches {
		w := &batches[i]
		if w.ProducerID < 0 {
			continue
		}
		e, ok := p.producers[w.ProducerID]
		if !ok {
			e = ActiveProducer{ProducerID: w.ProducerID, ProducerEpoch: w.ProducerEpoch, LastSequence: -1, CoordinatorEpoch: -1, TxnStartOffset: -1}
		}
		if w.ProducerEpoch != e.ProducerEpoch {
			e.ProducerEpoch, e.LastSequence = w.ProducerEpoch, -1
		}
		e.LastTimestamp = w.MaxTimestamp
		switch {
		case w.marker != nil:
			e.CoordinatorEpoch = w.marker.CoordinatorEpoch
			if e.TxnStartOffset >= 0 {
				t := TxnEntry{ProducerID: w.ProducerID, FirstOffset: e.TxnStartOffset, LastOffset: w.last, LastStableOffset: -1}
				delete(p.open, w.ProducerID)
				if !w.marker.Commit {
					t.LastStableOffset = w.last + 1
					for _, first := range p.open {
						t.LastStableOffset = min(t.LastStableOffset, first)
					}
				}
				p.ended, e.TxnStartOffset = append(p.ended, t), -1
			}
		default:
			e.LastSequence = w.BaseSequence + w.LastOffsetDelta
			if w.Transactional() && e.TxnStartOffset < 0 {
				e.TxnStartOffset, p.open[w.ProducerID] = w.BaseOffset, w.BaseOffset
			}
		}
		p.producers[w.ProducerID] = e
	}
	return p
}

func (p *past) list() []ActiveProducer {
	all := make([]ActiveProducer, 0, len(p.producers))
	for _, e := range p.producers {
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b ActiveProducer) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return all
}

// aborted returns the aborted transactions in the order of their markers.
func (p *past) aborted() []TxnEntry {
	var all []TxnEntry
	for _, t := range p.ended {
		if t.LastStableOffset >= 0 {
			all = append(all, t)
		}
	}
	return all
}

// stable is the last stable offset. What open transactions have written below an offset does not count.
func (m *model) stable(above int64) int64 {
	first := m.hw
	unstable := func(id, from, to int64) {
		for _, w := range m.from(max(from, above)) {
			if w.ProducerID == id && w.BaseOffset < to {
				first = min(first, w.BaseOffset)
				break
			}
		}
	}
	for id, offset := range m.producers().open {
		unstable(id, offset, m.end)
	}
	for _, t := range m.producers().ended {
		if t.LastOffset >= m.hw {
			unstable(t.ProducerID, t.FirstOffset, t.LastOffset)
		}
	}
	return max(first, m.start)
}

// committed returns the records that a reader of committed data is to see.
func (m *model) committed(stable int64) []record.Record {
	var all []record.Record
	for i, w := range m.batches {
		if w.BaseOffset >= stable {
			break
		}
		if w.marker != nil || w.Transactional() && !commits(m.batches[i:]) {
			continue
		}
		for _, r := range w.records {
			if r.Offset >= m.start && r.Offset < stable {
				all = append(all, r)
			}
		}
	}
	return all
}

// commits reports whether the transaction of the first batch commits.
func commits(batches []written) bool {
	for _, w := range batches {
		if w.marker != nil && w.ProducerID == batches[0].ProducerID {
			return w.marker.Commit
		}
	}
	return false
}

// lastValues is what compaction has to keep.
func lastValues(records []record.Record) map[string]string {
	last := make(map[string]string)
	for _, r := range records {
		if r.Value == nil {
			delete(last, string(r.Key))
		} else {
			last[string(r.Key)] = string(r.Value)
		}
	}
	return last
}

// retained says which offset retention leaves as the first one, given where the segments begin.
func (m *model) retained(segments []int64, cfg *LogConfig, now int64) int64 {
	size := make([]int64, len(segments))
	newest := make([]int64, len(segments))
	total := int64(0)
	for _, w := range m.batches {
		if i := segmentOf(segments, w.last); i >= 0 {
			size[i] += int64(len(w.bytes))
			newest[i] = max(newest[i], w.MaxTimestamp)
			total += int64(len(w.bytes))
		}
	}
	for i, base := range segments {
		next, last := m.end, i == len(segments)-1
		if !last {
			next = segments[i+1]
		}
		below := next <= m.start && !last
		over := cfg.RetentionBytes >= 0 && total-size[i] >= cfg.RetentionBytes
		old := cfg.RetentionMs >= 0 && now-newest[i] > cfg.RetentionMs
		if m.hw < next || last && size[i] == 0 || !below && !over && !old {
			return max(base, m.start)
		}
		total -= size[i]
	}
	return m.end
}

// segmentOf returns the index of the segment that an offset lies in; -1 if it is before the first.
func segmentOf(segments []int64, offset int64) int {
	i, ok := slices.BinarySearch(segments, offset)
	if ok {
		return i
	}
	return i - 1
}

// firstAt is the expected result of a search by timestamp. As in Apache Kafka, only the first segment whose newest
// record is not older than ts counts.
func (m *model) firstAt(segments []int64, ts int64) int64 {
	for i := range segments {
		newest, found := int64(-1), int64(-1)
		for _, w := range m.from(segments[i]) {
			if segmentOf(segments, w.last) != i {
				break
			}
			newest = max(newest, w.MaxTimestamp)
			for _, r := range w.records {
				if found < 0 && r.Timestamp >= ts && r.Offset >= m.start {
					found = r.Offset
				}
			}
		}
		if newest >= ts {
			return found
		}
	}
	return -1
}
