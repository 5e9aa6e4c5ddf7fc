package records

import (
	"math"
	"strconv"
	"time"
)

// topicLimits are the configs that each record is checked against, parsed once. The largest number is no limit.
type topicLimits struct {
	maxMessageBytes, segmentBytes      int64
	maxBefore, maxAfter, maxDifference int64 // of a timestamp from now, in ms
	retention                          int64 // in ms
	compacts, logAppendTime            bool
}

func (c topicConfigs) limits() topicLimits {
	l := topicLimits{
		maxMessageBytes: c.limit("max.message.bytes"),
		segmentBytes:    c.limit("segment.bytes"),
		maxBefore:       c.limit("message.timestamp.before.max.ms"),
		maxAfter:        c.limit("message.timestamp.after.max.ms"),
		maxDifference:   c.limit("message.timestamp.difference.max.ms"),
		retention:       math.MaxInt64,
		compacts:        c.compacts(),
		logAppendTime:   c.value("message.timestamp.type") == "LogAppendTime",
	}
	if c.deletes() {
		l.retention = c.limit("retention.ms")
	}
	return l
}

// limit returns a numeric config, or the largest number if it sets no limit or is unknown.
func (c topicConfigs) limit(name string) int64 {
	n, err := strconv.ParseInt(c.value(name), 10, 64)
	if err != nil || n < 0 {
		return math.MaxInt64
	}
	return n
}

// isPast reports whether a timestamp is older than the topic's retention.
func (l *topicLimits) isPast(t, now time.Time) bool {
	return !t.IsZero() && now.UnixMilli()-t.UnixMilli() > l.retention
}

// expires reports whether retention may delete a new record with this timestamp at once.
func (l *topicLimits) expires(t, now time.Time) bool { return !l.logAppendTime && l.isPast(t, now) }
