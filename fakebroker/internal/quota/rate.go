package quota

import (
	"math"
	"time"
)

// Windows sets the period over which rates are measured: quota.window.num and quota.window.size.seconds.
type Windows struct {
	Samples int
	Size    time.Duration
}

// A rate is a sum over windows, divided by the time that they cover, as Apache Kafka measures it: one window more than there are
// samples, reused in turn. Times are milliseconds.
type rate struct {
	windows []window
	current int
}

type window struct {
	start, last int64
	sum         float64
}

func (r *rate) record(w Windows, amount float64, now int64) {
	size := w.Size.Milliseconds()
	if len(r.windows) == 0 {
		r.windows = append(r.windows, window{start: now, last: now})
	}
	if now-r.windows[r.current].start >= size {
		r.current = (r.current + 1) % (w.Samples + 1)
		if r.current >= len(r.windows) {
			r.windows = append(r.windows, window{})
		}
		r.windows[r.current] = window{start: now, last: now}
	}
	c := &r.windows[r.current]
	c.last = now
	c.sum += amount
}

// measure returns the rate per second and the period that it covers, in ms. The period is at least Samples-1 whole
// windows, so that a client's first requests do not look like a burst.
func (r *rate) measure(w Windows, now int64) (perSecond float64, over int64) {
	size := w.Size.Milliseconds()
	oldest, total := int64(math.MaxInt64), 0.0
	for i := range r.windows {
		c := &r.windows[i]
		if now-c.last >= int64(w.Samples)*size {
			*c = window{start: now, last: now}
		}
		oldest, total = min(oldest, c.start), total+c.sum
	}
	over = now - oldest
	if whole := over / size; whole < int64(w.Samples)-1 {
		over += (int64(w.Samples) - 1 - whole) * size
	}
	over = max(over, 1)
	return total / (float64(over) / 1000), over
}

// throttle returns how long a client must pause for its rate to fall to the limit.
func (r *rate) throttle(w Windows, limit float64, now int64) time.Duration {
	perSecond, over := r.measure(w, now)
	if perSecond <= limit {
		return 0
	}
	return time.Duration(math.Floor((perSecond-limit)/limit*float64(over)+0.5)) * time.Millisecond
}

// A bucket is the token bucket for controller mutations. It fills at the quota's rate, up to the amount of all windows
// together. One mutation may overdraw it; later ones then wait.
type bucket struct {
	tokens float64
	last   int64
	used   bool
}

// take removes tokens and returns the throttle time. With strict, an overdrawn bucket refuses.
func (b *bucket) take(w Windows, limit, amount float64, strict bool, now int64) (wait time.Duration, refused bool) {
	most := float64(w.Samples) * w.Size.Seconds() * limit
	if !b.used {
		b.tokens, b.used = most, true
	} else {
		b.tokens = min(most, b.tokens+float64(now-b.last)/1000*limit)
	}
	b.last = now
	refused = strict && b.tokens < 0
	if !refused {
		b.tokens = min(most, b.tokens-amount)
	}
	if b.tokens < 0 && (refused || !strict) {
		wait = time.Duration(math.Floor(-b.tokens/limit*1000+0.5)) * time.Millisecond
	}
	return wait, refused
}
