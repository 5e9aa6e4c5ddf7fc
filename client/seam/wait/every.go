package wait

import "time"

// Every limits something, usually a warning, to once in a period. The zero value is due at once. Every is a plain value
// that reads no clock. It is not safe for concurrent use.
type Every struct {
	last time.Time // when Due last returned true
}

// Due reports whether period has passed since it last returned true. If so, the next period begins now.
func (e *Every) Due(now time.Time, period time.Duration) bool {
	if !e.last.IsZero() && now.Sub(e.last) < period {
		return false
	}
	e.last = now
	return true
}
