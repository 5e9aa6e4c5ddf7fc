package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/waits"
	"github.com/ottla-kafka/ottla/wire"
)

var (
	errNoResponse = errors.New("the broker has not responded yet")
	errThrottled  = errors.New("a broker slows this client down, because it is over a quota")
)

// arrivalPause is the longest time between two bytes of a response that still counts as arriving.
const arrivalPause = 10 * time.Second

// period is a time in which something has happened again and again.
type period struct{ since, until time.Time }

// extend adds the time from..to. After a pause of more than gap it begins a new period, and returns true.
func (p *period) extend(from, to time.Time, gap time.Duration) (began bool) {
	began = from.Sub(p.until) > gap
	if began {
		p.since = from
	}
	p.until = to
	return began
}

// linkTrouble is what keeps a link's calls waiting. link.mu protects it.
type linkTrouble struct {
	dialing   time.Time // when the running attempt to connect began; otherwise zero
	down      period    // of the failed attempts to connect, since the last response
	downErr   error
	arrivedAt time.Time // when bytes of a slow response last arrived
	throttled period
	quotaKey  wire.Key // of the request that was throttled last
}

// cannotConnect records a failed attempt to connect. It warns at once if a retry will not help, or an operator may
// have to act: the program may end before that becomes a wait.
func (l *link) cannotConnect(began time.Time, err error, hint string) {
	l.mu.Lock()
	first := l.trouble.down.extend(began, time.Now(), time.Minute)
	l.trouble.downErr = &OpError{Op: "cannot connect", Partition: -1, Hint: hint, Err: err}
	broker := l.broker
	l.mu.Unlock()

	addr, gone := l.c.addrOf(broker)
	lasting := !Retriable(err) || isAny(err, ErrAuth, ErrTLS, ErrWrongCluster)
	if first && lasting && gone == nil {
		l.c.waits.warn("kafka: cannot connect", "cause", causeOf(err), "addr", addr, "error", err, "hint", hint)
	}
}

// ofLinks returns the waits of all links.
func (t *waitTable) ofLinks() (list []waits.Wait) {
	c, now := t.c, time.Now()
	for _, l := range c.allLinks() {
		w := l.wait(now)
		if w.Err == nil {
			continue
		}
		// No call waits for a connection to a broker that has left the cluster. One may wait for its response.
		if _, gone := c.addrOf(l.id()); gone == nil || errors.Is(w.Err, errNoResponse) {
			w.Role = waits.Connection
			w.Broker = c.BrokerName(l.id())
			w.Partition = -1
			list = append(list, w)
		}
	}
	return list
}

// wait returns what the link's calls wait for. Its Err is nil if they do not wait.
func (l *link) wait(now time.Time) waits.Wait {
	l.mu.Lock()
	defer l.mu.Unlock()
	t, cfg := &l.trouble, l.c.cfg
	// The queue is empty between two attempts of a caller. A failure that no attempt follows is no wait.
	retried := func(p period) bool { return now.Sub(p.until) < l.retryGap() }

	needed := len(l.queue) > 0 || !t.dialing.IsZero()

	switch {
	case t.downErr != nil && (needed || retried(t.down)):
		return waits.Wait{Since: t.down.since, Cause: connectCause(t.downErr), Err: t.downErr}
	case !t.dialing.IsZero():
		addr, _ := l.c.addrOf(l.broker)
		slow := &dialError{stage: "connect", addr: addr, err: errStillConnecting,
			hint: l.c.reached.hint(addr, l.broker, timeoutHint("connect"))}
		return waits.Wait{Since: t.dialing, Err: &OpError{Op: "cannot connect", Partition: -1, Hint: slow.hint, Err: slow}}
	case retried(t.throttled):
		return waits.Wait{Since: t.throttled.since, Err: fmt.Errorf("%w, probably %s", errThrottled, quotaOf(t.quotaKey))}
	}

	oldest, ok := l.inflight.Oldest()
	if !ok {
		return waits.Wait{}
	}
	var held time.Duration
	switch oldest.Key {
	case wire.KeyFetch, wire.KeyShareFetch, wire.KeyJoinGroup, wire.KeySyncGroup:
		// A broker may hold these. Such a call has that much more than request.timeout.ms.
		held = max(oldest.Deadline.Sub(oldest.At)-cfg.RequestTimeout, 0)
	}
	if now.Sub(oldest.At) <= held {
		return waits.Wait{}
	}
	if t.arrivedAt.After(oldest.At) && now.Sub(t.arrivedAt) < arrivalPause {
		return waits.Wait{} // the work moves; a consumer reports a response that takes too long
	}
	return waits.Wait{Since: oldest.At.Add(held), Err: fmt.Errorf("%v: %w", oldest.Key, errNoResponse)}
}

// connectCause is causeOf for a failure to connect, which need not be a dialError.
func connectCause(err error) string {
	if cause := causeOf(err); cause != "other" {
		return cause
	}
	return "connection"
}

// retryGap is longer than the pause between two attempts of any caller.
func (l *link) retryGap() time.Duration {
	return 2 * max(l.c.cfg.RetryBackoffMax, l.c.cfg.ReconnectBackoffMax, time.Second)
}

// errStillConnecting is the error of a wait for a slow dial.
var errStillConnecting = fmt.Errorf("%w: still connecting", ErrTimeout)
