package replicas

import "github.com/ottla-kafka/ottla/fakebroker/internal/storage"

// Timestamps of ListOffsets that are questions, with the version that brought them.
const (
	LatestTimestamp        = -1 // high watermark, or last stable offset with read_committed
	EarliestTimestamp      = -2 // log start
	MaxTimestamp           = -3 // first record with the largest timestamp
	EarliestLocalTimestamp = -4 // log start of what is on local disk: the same without tiered storage
	LatestTieredTimestamp  = -5 // nothing is tiered: -1
	EarliestPendingUpload  = -6 // nothing waits to be tiered: -1
)

// early reports whether a new leader cannot give an answer yet: what is committed may reach further than it knows.
func (p *Partition) OffsetNotAvailable(timestamp int64, found storage.TimestampOffset) bool {
	return (timestamp == LatestTimestamp || timestamp >= 0 && found.Offset < 0) && !p.Replica.Settled()
}

// OffsetFor answers one question about offsets. The epoch it returns is that of the record, not the current one, except
// for the latest offset, where there is no record yet.
func (p *Partition) OffsetFor(timestamp int64, bound storage.Bound) (storage.TimestampOffset, error) {
	none := storage.TimestampOffset{Timestamp: -1, Offset: -1, LeaderEpoch: -1}
	start, stable, high, end := p.Log.Offsets()
	switch timestamp {
	case LatestTimestamp:
		none.Offset, none.LeaderEpoch = high, p.Replica.Registration().LeaderEpoch
		switch bound {
		case storage.BoundStable:
			none.Offset = stable
		case storage.BoundLogEnd:
			none.Offset = end
		}
		return none, nil
	case EarliestTimestamp, EarliestLocalTimestamp:
		none.Offset, none.LeaderEpoch = start, p.Log.EpochForOffset(start)
		return none, nil
	case MaxTimestamp:
		return p.Log.MaxTimestampOffset()
	case LatestTieredTimestamp, EarliestPendingUpload:
		return none, nil
	}
	return p.Log.OffsetForTimestamp(timestamp, bound)
}
