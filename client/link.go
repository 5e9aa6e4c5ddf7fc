package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/internal/window"
)

type linkKey struct {
	broker  int32 // negative for a bootstrap server; see machine.SeedID
	purpose core.Purpose
}

// link is the request queue for one broker and purpose. It outlives its connections: calls wait here while there is
// none.
//
// One goroutine (run) connects, writes and cleans up. It starts with the first call, and ends when the connection has
// closed and the queue is empty, or with Client.Close. Each connection has a second goroutine that reads (conn.read).
//
//	no goroutine --Issue--> connecting --up--> serving --idle, closed--> no goroutine
//	                            |  ^               |
//	                            failed: every queued call fails, the next one waits for the back-off
type link struct {
	c       *Client
	purpose core.Purpose
	label   string // the purpose's name, for observers and the log
	usage   atomic.Pointer[usage]
	wake    chan struct{} // wakes the goroutine; capacity 1

	mu       sync.Mutex
	broker   int32 // changes once, when the id of a bootstrap server becomes known
	queue    []*core.Call
	spare    []*core.Call // the last queue, for reuse
	inflight inflight
	conn     *conn // nil while none is up
	running  bool  // the goroutine exists
	ahead    bool  // connect although no call is queued
	closed   bool
	retired  bool // close the connection once it is idle
	moved    bool // the broker has a new address, so conn takes no more calls
	muted    time.Time
	retryAt  time.Time
	failures int
	lastErr  error // of the newest attempt to connect
	trouble  linkTrouble
	served   time.Time     // when the last request that has had its response was sent
	latency  time.Duration // of that request, without the time that the broker was allowed to hold it
	replaces *link         // whose connection seemed dead; nil after the first response

	cancelDial context.CancelCauseFunc // ends the running attempt to connect; nil if there is none

	gauge       window.Gauge
	sender      window.Sender
	responded   int64 // bytes of the Produce requests that have had a response
	respondedAt time.Time
}

// inflight is a *machine.Inflight. Go would compile that generic type again in each package that names a Client.
type inflight interface {
	Started(now time.Time, firstCorrelationID int32)
	Len() int
	Correlation() int32
	Send(machine.Sent[*core.Call])
	Touch(now time.Time)
	Postpone(time.Duration)
	Answer(now time.Time, correlationID int32) (machine.Sent[*core.Call], error)
	Oldest() (machine.Sent[*core.Call], bool)
	Values() []*core.Call
	Deadline() time.Time
	Expired(now time.Time) (machine.Sent[*core.Call], bool)
	Idle(now time.Time) bool
}

// newInflight is not inlined, so that only this package compiles the generic type.
//
//go:noinline
func newInflight(maxIdle time.Duration) inflight {
	return &machine.Inflight[*core.Call]{MaxIdle: maxIdle}
}

func (c *Client) newLink(broker int32, p core.Purpose) *link {
	l := &link{c: c, broker: broker, purpose: p, label: p.String(), wake: make(chan struct{}, 1)}
	l.inflight = newInflight(0)
	l.usage.Store(c.usages.of(broker, p))
	return l
}

// signal wakes the link's goroutine. It never blocks.
func (l *link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *link) timeoutOf(call *core.Call) time.Duration {
	if call.Timeout > 0 {
		return call.Timeout
	}
	return l.c.cfg.RequestTimeout
}

func (l *link) issue(call *core.Call) {
	now := time.Now()
	call.State = core.CallState{Deadline: now.Add(l.timeoutOf(call)), Unordered: call.State.Unordered,
		Cached: l.c.cachedCoordinator(call), LookedUp: -1}
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		l.refuse(call, ErrClosed, "")
		return
	}
	if n := len(l.queue) + l.inflight.Len(); n >= l.c.cfg.MaxQueued {
		l.mu.Unlock()
		l.refuse(call, fmt.Errorf("%w: %d, the limit is Config.MaxQueued", ErrQueueFull, n), "")
		return
	}
	call.State.Deadline = call.State.Deadline.Add(l.throttleLeft(now))
	l.queue = append(l.queue, call)
	start := !l.running
	if start {
		l.running = l.c.life.Go(l.run)
		if !l.running { // the client closed in the meantime
			l.queue = l.queue[:len(l.queue)-1]
		}
	}
	running := l.running
	l.mu.Unlock()
	switch {
	case !running:
		l.refuse(call, ErrClosed, "")
	case !start:
		l.signal()
	}
}

// connectAhead connects before the first call, unless the link is in use.
func (l *link) connectAhead() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.running && !l.closed {
		l.running = l.c.life.Go(l.run)
		l.ahead = l.running
	}
}

// needsConnection reports whether a call waits or is expected. The caller holds l.mu.
func (l *link) needsConnection() bool { return len(l.queue) > 0 || l.ahead }

// refuse fails a call that was never written.
func (l *link) refuse(call *core.Call, err error, hint string) {
	l.finish(call, core.Reply{Err: l.callError(call, err, hint)})
}

// finish notifies the observers and calls Done. The caller must not hold l.mu.
func (l *link) finish(call *core.Call, r core.Reply) {
	if r.Err != nil {
		l.c.traffic.requestErrors.Add(1)
	}
	l.usage.Load().count(&r)
	if len(l.c.cfg.Observers) > 0 {
		e := RequestEvent{Broker: l.id(), Purpose: l.label, Key: call.Key, Version: r.Version, RequestBytes: r.Size,
			ResponseBytes: len(r.Body), Latency: r.Latency, Err: r.Err}
		for _, o := range l.c.cfg.Observers {
			o.Requested(e)
		}
	}
	call.Done(r)
}

func (l *link) id() int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.broker
}

// callError wraps the error of a call in an OpError.
func (l *link) callError(call *core.Call, err error, hint string) error {
	return l.c.brokerError(call.Key, l.id(), err, hint)
}

// run is the link's goroutine.
func (l *link) run() {
	l.c.countWorker(l, 1)
	defer l.c.countWorker(l, -1)
	l.c.waits.startLogging()
	l.c.watching.Do(func() { l.c.life.Go(l.c.watchFailovers) })
	for l.hasWork() {
		c := l.connect()
		l.mu.Lock()
		l.ahead = false
		l.trouble.dialing = time.Time{}
		l.cancelDial = nil
		l.mu.Unlock()
		if c != nil {
			timedOut, cause := l.serve(c)
			l.tearDown(c, cause, timedOut)
		}
	}
}

// hasWork reports whether the link's goroutine should continue. If not, it clears l.running and fails any queued calls.
func (l *link) hasWork() bool {
	l.mu.Lock()
	if !l.closed && l.c.ctx.Err() == nil && l.needsConnection() {
		l.mu.Unlock()
		return true
	}
	l.running = false
	calls := l.queue
	l.queue = nil
	l.mu.Unlock()
	for _, call := range calls {
		l.refuse(call, ErrClosed, "")
	}
	return false
}

// expireQueued fails the queued calls that have timed out. It returns the next deadline, or zero.
func (l *link) expireQueued(now time.Time) time.Time {
	var next time.Time
	var late []*core.Call
	l.mu.Lock()
	kept := l.queue[:0]
	for _, call := range l.queue {
		if !call.State.Deadline.After(now) {
			late = append(late, call)
			continue
		}
		if next.IsZero() || call.State.Deadline.Before(next) {
			next = call.State.Deadline
		}
		kept = append(kept, call)
	}
	clear(l.queue[len(kept):])
	l.queue = kept
	lastErr := l.lastErr
	l.mu.Unlock()
	for _, call := range late {
		err := fmt.Errorf("%w: it was not sent, because there was no connection or the broker was throttling the client", ErrTimeout)
		var hint string
		if lastErr != nil {
			err = fmt.Errorf("%w; the last attempt to connect said: %w", err, lastErr)
			hint = hintOf(lastErr)
		}
		l.refuse(call, err, hint)
	}
	return next
}

// failQueued fails all queued calls, in order.
func (l *link) failQueued(err error, hint string) {
	l.mu.Lock()
	calls := l.queue
	l.queue = nil
	l.mu.Unlock()
	for _, call := range calls {
		l.refuse(call, err, hint)
	}
}

// maxThrottleExtension limits how much one throttle extends the timeout of a call.
const maxThrottleExtension = 5 * time.Minute

// throttleLeft returns how long the link stays muted. Timeouts of calls are extended by that much. The caller holds
// l.mu.
func (l *link) throttleLeft(now time.Time) time.Duration {
	return min(max(l.muted.Sub(now), 0), maxThrottleExtension)
}

// mute stops writing for d (KIP-219). The broker reads nothing during that time, so the timeouts of queued calls, of
// calls in flight and of a blocked write are all extended.
func (l *link) mute(now time.Time, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	until := now.Add(d)
	if !until.After(l.muted) {
		return
	}
	before := l.throttleLeft(now)
	l.muted = until
	more := l.throttleLeft(now) - before
	for _, call := range l.queue {
		call.State.Deadline = call.State.Deadline.Add(more)
	}
	l.inflight.Postpone(more)
	if l.conn != nil {
		l.conn.writeUntil = now.Add(l.throttleLeft(now) + l.c.writeLimit)
		l.conn.nc.SetWriteDeadline(l.conn.writeUntil)
	}
	l.signal()
}

// close closes the link permanently. Its goroutine fails the remaining calls.
func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	c := l.conn
	l.mu.Unlock()
	if c != nil {
		c.nc.Close() // ends a write or read that blocks
	}
	l.signal()
}

// retire closes the connection as soon as it is idle. The link can still be used afterwards.
func (l *link) retire() {
	l.mu.Lock()
	l.retired = true
	l.mu.Unlock()
	l.signal()
}

// connected reports whether the link has a connection, and how many calls are queued or in flight.
func (l *link) connected() (up bool, load int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn != nil, len(l.queue) + l.inflight.Len()
}

// servedSince reports whether the broker has responded to a request that was sent after then.
func (l *link) servedSince(then time.Time) bool { return l.lastServed().After(then) }

// lastServed returns when the last request that has had its response was sent.
func (l *link) lastServed() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.served
}

// inBackoff reports whether the link is waiting to reconnect after a failure.
func (l *link) inBackoff(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn == nil && l.retryAt.After(now)
}
