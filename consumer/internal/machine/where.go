package machine

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// TopicPartition names one partition of one topic: the client's type, which administrators use too.
type TopicPartition = client.TopicPartition

// Position is the next offset to read, with the leader epoch of what was read just before it. Epoch is -1 where
// that is unknown; such a position cannot be checked against a truncated log.
type Position struct {
	Offset int64
	Epoch  int32
}

// nowhere is the unknown position.
var nowhere = Position{-1, -1}

// whereKind says how a Where finds its offset.
type whereKind uint8

const (
	whereUnset whereKind = iota
	whereEarliest
	whereLatest
	whereNearest
	whereFail
	whereOffset
	whereTime
	whereAgo
)

// Where is a position to start from, to seek to, or to reset to. The zero value is unset, and leaves the start to the
// reset policy.
type Where struct {
	kind  whereKind
	epoch int32
	value int64 // offset, milliseconds since 1970, or nanoseconds ago
}

var (
	// Earliest is the first record that the broker still has (its log start offset).
	Earliest = Where{kind: whereEarliest}
	// Latest is the end: only records written from now on. With isolation.level=read_committed it is the last
	// stable offset, which an open transaction holds back.
	Latest = Where{kind: whereLatest}
	// Nearest is only a reset policy: the end of the log that is closer to the out-of-range offset.
	Nearest = Where{kind: whereNearest}
	// Fail is only a reset policy: report an error and halt the partition (auto.offset.reset=none).
	Fail = Where{kind: whereFail}
)

// AtOffset is one offset. If the log no longer has it, or does not yet, the position is reset.
func AtOffset(offset int64) Where { return Where{kind: whereOffset, value: offset, epoch: -1} }

// AtPosition is an offset with the leader epoch of the record before it, as a committed offset has it. The fetcher
// first checks that the log was not truncated there (KIP-320).
func AtPosition(p Position) Where { return Where{kind: whereOffset, value: p.Offset, epoch: p.Epoch} }

// At is the first record with that timestamp or a later one, or the end if there is none. The time is truncated to
// milliseconds.
func At(t time.Time) Where { return Where{kind: whereTime, value: t.UnixMilli()} }

// ByDuration is At(now minus d), where now is the time of the lookup.
func ByDuration(d time.Duration) Where { return Where{kind: whereAgo, value: int64(d)} }

// IsZero reports whether w is unset.
func (w Where) IsZero() bool { return w.kind == whereUnset }

// IsOffset reports whether w is one offset.
func (w Where) IsOffset() bool { return w.kind == whereOffset }

// PositionIn returns the position of a Where that is one offset. It is no method, because the consumer's Where embeds
// this one, and would export it.
func PositionIn(w Where) (p Position, exact bool) {
	return Position{Offset: w.value, Epoch: -1}, w.IsOffset()
}

func (w Where) isTime() bool { return w.kind == whereTime || w.kind == whereAgo }

// ValidStart explains why w cannot be a start position, nil if it can. Offsets below zero and durations below
// zero are refused.
func (w Where) ValidStart() error {
	switch {
	case w.kind == whereNearest || w.kind == whereFail:
		return fmt.Errorf("%s is a reset policy, not a place to start from", w)
	case w.kind == whereOffset && w.value < 0:
		return fmt.Errorf("offset %d is negative; use Earliest or Latest for the ends of the log", w.value)
	case w.kind == whereAgo && w.value < 0:
		return fmt.Errorf("duration %s is negative", time.Duration(w.value))
	case w.kind == whereTime && w.value < 0:
		return fmt.Errorf("%s is before 1970, which Kafka cannot look up", w)
	}
	return nil
}

// ValidReset explains why w cannot be a reset policy (auto.offset.reset), nil if it can.
func (w Where) ValidReset() error {
	switch w.kind {
	case whereEarliest, whereLatest, whereNearest, whereFail:
		return nil
	case whereAgo:
		return w.ValidStart()
	case whereUnset:
		return fmt.Errorf("auto.offset.reset is not set; it is one of earliest, latest, nearest, by_duration:<ISO 8601>, none")
	}
	return fmt.Errorf("%s cannot be a reset policy; auto.offset.reset is one of earliest, latest, nearest, by_duration:<ISO 8601>, none", w)
}

// String returns w as auto.offset.reset would spell it, where that is possible.
func (w Where) String() string {
	switch w.kind {
	case whereEarliest:
		return "earliest"
	case whereLatest:
		return "latest"
	case whereNearest:
		return "nearest"
	case whereFail:
		return "none"
	case whereOffset:
		return "offset " + strconv.FormatInt(w.value, 10)
	case whereTime:
		return "time " + time.UnixMilli(w.value).UTC().Format("2006-01-02T15:04:05.000Z")
	case whereAgo:
		return "by_duration " + time.Duration(w.value).String()
	}
	return "unset"
}

// The special timestamps of ListOffsets.
const (
	timestampLatest   int64 = -1
	timestampEarliest int64 = -2
)

// Moves reports whether new records can change the offset that w resolves to. If so, it also returns the timestamp for
// ListOffsets.
func (w Where) Moves(now time.Time) (timestamp int64, moves bool) {
	switch w.kind {
	case whereLatest, whereTime, whereAgo:
		return w.timestamp(now), true
	}
	return 0, false
}

// Relative reports whether w depends on the moment in which it is looked up.
func (w Where) Relative() bool { return w.kind == whereLatest || w.kind == whereAgo }

// timestamp returns the ListOffsets timestamp that finds w. Nearest looks up the start of the log first.
func (w Where) timestamp(now time.Time) int64 {
	switch w.kind {
	case whereEarliest, whereNearest:
		return timestampEarliest
	case whereTime:
		return w.value
	case whereAgo:
		return max(now.Add(-time.Duration(w.value)).UnixMilli(), 0)
	}
	return timestampLatest
}
