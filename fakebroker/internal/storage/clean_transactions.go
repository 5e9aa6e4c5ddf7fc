package storage

import "github.com/ottla-kafka/ottla/wire/record"

// txnTracker follows the transactions of a log while compaction reads its batches in order. It finds aborted data, and
// markers whose transactions have no records left.
type txnTracker struct {
	aborted   []TxnEntry     // aborted transactions that have not begun yet, by first offset
	aborting  map[int64]bool // by producer whose aborted transaction the pass is in: data of it was read
	committed map[int64]bool // by producer: data of a committed transaction was read, its marker was not
}

func newTxnTracker(aborted []TxnEntry) txnTracker {
	return txnTracker{aborted: aborted, aborting: make(map[int64]bool), committed: make(map[int64]bool)}
}

// advanceTo opens the aborted transactions that begin at or before a batch. It skips those that ended before the batch,
// in a part of the log that is not read.
func (t *txnTracker) advanceTo(h *record.BatchHeader) {
	for len(t.aborted) > 0 && t.aborted[0].FirstOffset <= h.LastOffset() {
		if e := t.aborted[0]; e.LastOffset >= h.BaseOffset && !t.aborting[e.ProducerID] {
			t.aborting[e.ProducerID] = false
		}
		t.aborted = t.aborted[1:]
	}
}

// data tracks a data batch and reports whether it was aborted.
func (t *txnTracker) data(h *record.BatchHeader) bool {
	t.advanceTo(h)
	if !h.Transactional() {
		return false
	}
	if _, aborted := t.aborting[h.ProducerID]; aborted {
		t.aborting[h.ProducerID] = true
		return true
	}
	t.committed[h.ProducerID] = true
	return false
}

// marker tracks a control batch and reports whether its transaction has no records left. An earlier pass may have
// emptied the batch itself.
func (t *txnTracker) marker(h *record.BatchHeader, batch []byte) (bool, error) {
	t.advanceTo(h)
	if h.Count == 0 {
		return true, nil
	}
	_, kind, _, err := record.ReadControl(batch)
	if err != nil {
		return false, err
	}
	switch kind {
	case record.ControlAbort:
		had := t.aborting[h.ProducerID]
		delete(t.aborting, h.ProducerID)
		return !had, nil
	case record.ControlCommit:
		had := t.committed[h.ProducerID]
		delete(t.committed, h.ProducerID)
		return !had, nil
	}
	return false, nil
}
