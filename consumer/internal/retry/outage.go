package retry

import (
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// The wait between two probes doubles from firstProbe up to lastProbe. It does not follow RetryBackoff, which may be zero or an hour.
const (
	firstProbe = 100 * time.Millisecond
	lastProbe  = 10 * time.Second
)

// warnEvery is how often an outage is reported again.
const warnEvery = time.Minute

// Outage tracks how long another system has been down, and when to probe it. The zero value means no outage; assign it
// to end one.
type Outage struct {
	since   time.Time
	next    time.Time
	warning wait.Every
	probes  int // that have failed
}

// On reports whether the system is down.
func (o *Outage) On() bool { return !o.since.IsZero() }

// Next is when the next probe may begin.
func (o *Outage) Next() time.Time { return o.next }

// Age is how long the system has been down.
func (o *Outage) Age(now time.Time) time.Duration { return now.Sub(o.since) }

// Failed records a call that found the system down, with the delay of its RetryAfter. Only a probe extends the backoff,
// because other calls had started before the outage. warn is true at the start, and then once a minute.
func (o *Outage) Failed(now time.Time, probe bool, delay time.Duration) (warn bool) {
	if !o.On() {
		o.since, probe = now, true
	}
	if probe {
		o.probes++
		if delay == 0 {
			delay = machine.Backoff{First: firstProbe, Most: lastProbe}.Exact(o.probes)
		}
	}
	if at := now.Add(delay); at.After(o.next) {
		o.next = at
	}
	return o.warning.Due(now, warnEvery)
}
