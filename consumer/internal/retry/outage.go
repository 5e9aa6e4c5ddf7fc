package retry

import "time"

// The wait between two probes doubles from firstProbe up to lastProbe. It does not follow RetryBackoff, which may be zero or an hour.
const (
	firstProbe = 100 * time.Millisecond
	lastProbe  = 10 * time.Second
)

// warnEvery is how often an outage is reported again.
const warnEvery = time.Minute

// Outage is the time in which another system is down. The zero value is none, and assigning it ends one.
type Outage struct {
	since  time.Time
	next   time.Time
	warned time.Time
	wait   time.Duration
}

// On reports whether the system is down.
func (o *Outage) On() bool { return !o.since.IsZero() }

// Next is when the next probe may begin.
func (o *Outage) Next() time.Time { return o.next }

// Age is how long the system has been down.
func (o *Outage) Age(now time.Time) time.Duration { return now.Sub(o.since) }

// Failed notes a call that found the system down, and the delay that it asked for. Only a probe makes the wait longer: other calls
// were under way when the outage began. warn is true at the start, and then once a minute.
func (o *Outage) Failed(now time.Time, probe bool, delay time.Duration) (warn bool) {
	if !o.On() {
		o.since, probe = now, true
	}
	if probe {
		o.wait = min(max(2*o.wait, firstProbe), lastProbe)
		if delay == 0 {
			delay = o.wait
		}
	}
	if at := now.Add(delay); at.After(o.next) {
		o.next = at
	}
	if warn = o.warned.IsZero() || now.Sub(o.warned) >= warnEvery; warn {
		o.warned = now
	}
	return warn
}
