package machine

import "slices"

// After an abort a task takes the same records again. Fetching them anew would also fetch all that is queued after
// them, for each record that fails. So an input keeps what its open transaction has taken, up to the limits of fetched.

// kept is Input.fetched as it would be without the open transaction.
type kept struct {
	batches        []batch
	records, bytes int  // that have left fetched
	whole          bool // batches begins at the committed offset
	wholeQueues    bool // the queues can put back all records that the transaction has taken
}

func (k *kept) drop() { k.batches, k.whole = nil, false }

// left counts a record that has left fetched.
func (k *kept) left(bytes int) {
	k.records++
	k.bytes += bytes
	if k.records > maxFetchedRecords || k.bytes > maxFetchedBytes {
		k.drop()
	}
}

// keep begins a transaction.
func (in *Input) keep() {
	in.kept = kept{wholeQueues: true}
	if in.queues.IsEmpty() && !in.seeks {
		in.kept.batches = slices.Clone(in.fetched)
		in.kept.whole = true
	}
}

// Inherit takes over the records of the input that has read the partition before an abort. If it returns false, the
// consumer must go back to Start.
func (in *Input) Inherit(old *Input) bool {
	in.Gaps = old.Gaps
	switch {
	case old.kept.wholeQueues && old.queues.RollBack():
		in.queues = old.queues
		in.fetched = old.fetched
		in.read = old.read
		in.seeks = old.seeks
		in.settleMarks()
	case old.kept.whole:
		in.fetched = old.kept.batches
	default:
		return false
	}

	for _, b := range in.fetched {
		in.count(b.records)
	}
	in.received = old.received
	in.latest = old.latest
	in.lastFetchedAt = old.lastFetchedAt
	in.advance()
	in.keep()
	return true
}
