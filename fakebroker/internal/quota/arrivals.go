package quota

import (
	"math"
	"time"
)

// Arrivals measures connection creation rates: of the broker, of a listener, or of an IP address. It is not safe for
// concurrent use.
type Arrivals struct {
	Windows Windows

	rates map[string]*rate
}

// Unlimited is the connection rate that means no limit.
const Unlimited = math.MaxInt32

// Admit counts a new connection and returns how long later ones should wait, at most one window. With strict, a
// connection over the limit is not counted.
func (a *Arrivals) Admit(whose string, limit float64, strict bool, now time.Time) time.Duration {
	if limit >= Unlimited {
		return 0
	}
	r, ms := meterOf(&a.rates, whose), now.UnixMilli()
	r.record(a.Windows, 1, ms)
	wait := min(r.throttle(a.Windows, max(limit, 1e-9), ms), a.Windows.Size)
	if wait > 0 && strict {
		r.record(a.Windows, -1, ms)
	}
	return wait
}
