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

// drop frees the batches. After an abort, their records are fetched again.
func (k *kept) drop() { k.batches, k.whole = nil, false }

// left counts a record that has left fetched.
func (k *kept) left(bytes int) {
	k.records++
	k.bytes += bytes
	if k.records > maxFetchedRecords || k.bytes > maxFetchedBytes {
		k.drop()
	}
}

// keep begins a transaction: it remembers the fetched records, which an abort may have to put back.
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
	in.lead = old.lead
	switch {
	case old.kept.wholeQueues && old.queues.RollBack():
		// All that the transaction has taken came from the queues, and is back in them. So reading continues where it
		// was. The marks after those records count only when they are processed again.
		in.queues = old.queues
		in.fetched = old.fetched
		in.read = old.read
		in.seeks = old.seeks
		in.settleMarks()
	case old.kept.whole:
		// Some records have bypassed the queues, which cannot put those back. But the queues were empty at the last
		// commit, so the kept batches have all records from the committed offset on.
		in.fetched = old.kept.batches
	default:
		// The transaction has taken more than memory keeps, or both ways at once. Going on would lose those records.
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
