package share

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// A loop's ctx may end while the loop works on a record. That may be a stop, which has interrupted the work. Or the
// program only wakes up now and then, and begins another loop. As in a consumer group, only its next request shows that
// the record is done. Releasing it instead would repeat each record that takes longer than such a loop's deadline.

// Interrupted keeps the record of such a loop, unless the application has acknowledged it. The next loop of the same
// goroutine accepts it. Otherwise Close releases it, or its lock ends. That is renewed only if the loop has timed out, for
// at most MaxPollInterval: a worker that was canceled will hardly return, and its record would hold the partition up.
func Interrupted(l *Acquisition, timedOut bool) {
	c := l.Item.part.s.c
	if timedOut {
		Defer(l, c.cfg.MaxPollInterval)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interrupted = slices.DeleteFunc(c.interrupted, isSettled)
	if r := l.Item.reader; !isSettled(l) {
		l.Item.reader = &Reader{Keeps: timedOut, id: r.id, ctx: r.ctx}
		c.interrupted = append(c.interrupted, l)
	}
}

func isSettled(l *Acquisition) bool { return !l.Open() || l.Item.releasing }

// Resume accepts the records that Interrupted has kept for the goroutine of a loop. Its ctx has not ended.
func (c *Consumer) Resume(r *Reader) {
	c.mu.Lock()
	var done []*Acquisition
	c.interrupted = slices.DeleteFunc(c.interrupted, func(l *Acquisition) bool {
		own := l.Item.reader.id == r.id
		if own && !isSettled(l) && time.Now().Before(l.Until) {
			l.Item.reader, done = r, append(done, l)
		}
		return own
	})
	c.mu.Unlock()

	for _, l := range done {
		Acknowledge(l, machine.Accept)
	}
}
