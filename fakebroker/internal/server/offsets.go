package server

import "github.com/ottla-kafka/ottla/fakebroker/internal/storage"

// Timestamps of ListOffsets that are questions, with the version that brought them.
const (
	latestTimestamp        = -1 // high watermark, or last stable offset with read_committed
	earliestTimestamp      = -2 // log start
	maxTimestamp           = -3 // first record with the largest timestamp
	earliestLocalTimestamp = -4 // log start of what is on local disk: the same without tiered storage
	latestTieredTimestamp  = -5 // nothing is tiered: -1
	earliestPendingUpload  = -6 // nothing waits to be tiered: -1
)

// early reports whether a new leader cannot give an answer yet: what is committed may reach further than it knows.
func (p *partition) OffsetNotAvailable(timestamp int64, found storage.TimestampOffset) bool {
	return (timestamp == latestTimestamp || timestamp >= 0 && found.Offset < 0) && !p.Replica.Settled()
}

// OffsetFor answers one question about offsets. The epoch it returns is that of the record, not the current one, except
// for the latest offset, where there is no record yet.
func (p *partition) OffsetFor(timestamp int64, bound storage.Bound) (storage.TimestampOffset, error) {
	none := storage.TimestampOffset{Timestamp: -1, Offset: -1, LeaderEpoch: -1}
	start, stable, high, end := p.Log.Offsets()
	switch timestamp {
	case latestTimestamp:
		none.Offset, none.LeaderEpoch = high, p.Replica.Registration().LeaderEpoch
		switch bound {
		case storage.BoundStable:
			none.Offset = stable
		case storage.BoundLogEnd:
			none.Offset = end
		}
		return none, nil
	case earliestTimestamp, earliestLocalTimestamp:
		none.Offset, none.LeaderEpoch = start, p.Log.EpochForOffset(start)
		return none, nil
	case maxTimestamp:
		return p.Log.MaxTimestampOffset()
	case latestTieredTimestamp, earliestPendingUpload:
		return none, nil
	}
	return p.Log.OffsetForTimestamp(timestamp, bound)
}
