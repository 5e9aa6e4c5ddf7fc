package sending

import (
	"slices"
	"time"
)

// LongTimeout is Kafka's default for transaction.max.timeout.ms.
const LongTimeout = 15 * time.Minute

// Timeout chooses the transaction timeout of a process's sessions. Pages shrink when Kafka is slow, but a unit cannot be
// split, so a large one may never fit into the usual timeout. The long timeout is not the default, because a transaction
// that no sender ends blocks the readers of its partitions for that long.
type Timeout struct {
	Usual time.Duration // the time that a transaction has without the long timeout

	needed time.Time // when a large unit last took that long
}

// IsLong reports whether a session should have LongTimeout now.
func (t *Timeout) IsLong(now time.Time) bool {
	return !t.needed.IsZero() && now.Sub(t.needed) < LongTimeout
}

// Took reports a Kafka transaction that has ended, with or without success.
func (t *Timeout) Took(began, now time.Time, units []Unit) {
	if now.Sub(began) >= t.Usual && slices.ContainsFunc(units, func(u Unit) bool { return u.Bytes > minBytes }) {
		t.needed = now
	}
}
