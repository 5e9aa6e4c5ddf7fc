package admin

import (
	"fmt"
	"time"
)

// Where is a place in a partition. ListOffsets returns its offset, and ResetGroupOffsets moves a group there. Package consumer
// uses the same names for the places where a consumer starts.
type Where struct {
	name      string
	kind      placeKind
	n         int64 // inLog: the ListOffsets timestamp; atOffset: the offset; fromCommitted: the shift
	isolation int8  // 1: read_committed
	since     int16 // the first version of ListOffsets that knows the place; an older broker would take it for a time
}

type placeKind uint8

const (
	inLog placeKind = iota + 1 // the partition's leader finds it
	atOffset
	fromCommitted
)

// The places in a partition. At, ByDuration, AtOffset and ShiftBy make more.
var (
	// Earliest is the first offset that still exists.
	Earliest = Where{name: "earliest", kind: inLog, n: -2}
	// Latest is the offset of the next record.
	Latest = Where{name: "latest", kind: inLog, n: -1}
	// LastStable is the end for consumers with read_committed: the start of the first open transaction. Without one it is
	// Latest.
	LastStable = Where{name: "last stable", kind: inLog, n: -1, isolation: 1, since: 2}
	// MaxTimestamp is the record with the largest timestamp. It needs brokers from 3.0 on.
	MaxTimestamp = Where{name: "max timestamp", kind: inLog, n: -3, since: 7}
	// EarliestLocal is the first offset on the leader's own disk, if the topic uses tiered storage. It needs brokers from 3.5
	// on.
	EarliestLocal = Where{name: "earliest local", kind: inLog, n: -4, since: 8}
	// LatestTiered is the last offset in tiered storage. It needs brokers from 3.9 on.
	LatestTiered = Where{name: "latest tiered", kind: inLog, n: -5, since: 9}
	// Committed is the committed offset of the group, or Latest if the group has none. Only resets accept it.
	Committed = Where{name: "committed", kind: fromCommitted}
)

// At is the first record with this timestamp or a later one.
func At(t time.Time) Where {
	return Where{name: "time " + t.Format(time.RFC3339Nano), kind: inLog, n: max(t.UnixMilli(), 0)} // negative timestamps have special meanings
}

// ByDuration is At for the time d before now.
func ByDuration(d time.Duration) Where {
	w := At(time.Now().Add(-d))
	w.name = "now - " + d.String()
	return w
}

// AtOffset is an offset. If the partition no longer has it or does not have it yet, a reset uses the nearest one. Only resets
// accept AtOffset.
func AtOffset(offset int64) Where {
	return Where{name: fmt.Sprintf("offset %d", offset), kind: atOffset, n: offset}
}

// ShiftBy is n records after the committed offset of the group, or before it if n is negative. Only resets accept it.
func ShiftBy(n int64) Where {
	return Where{name: fmt.Sprintf("committed%+d", n), kind: fromCommitted, n: n}
}

// String returns the place in words, such as "earliest" or "committed-10".
func (w Where) String() string { return w.name }

// unlisted says why ListOffsets cannot find the place.
func (w Where) unlisted() string {
	if w.kind == 0 {
		return "no place is given: use Earliest, Latest, At(t) or another"
	}
	return fmt.Sprintf("the place \"%v\" is only for resets", w)
}
