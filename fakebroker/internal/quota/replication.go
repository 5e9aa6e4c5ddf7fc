package quota

import "time"

// Replication measures the bytes that a broker sends or fetches for throttled replicas (KIP-73). The caller does the
// locking.
type Replication struct {
	Windows Windows // replication.quota.window.num and replication.quota.window.size.seconds
	rate    rate
}

// Record counts bytes.
func (r *Replication) Record(now time.Time, bytes int) {
	r.rate.record(r.Windows, float64(bytes), now.UnixMilli())
}

// Exceeded reports whether the rate is above a limit, in bytes a second.
func (r *Replication) Exceeded(now time.Time, limit float64) bool {
	if len(r.rate.windows) == 0 {
		return false
	}
	perSecond, _ := r.rate.measure(r.Windows, now.UnixMilli())
	return perSecond > limit
}
