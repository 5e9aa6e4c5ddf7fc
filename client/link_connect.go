package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

type dialed struct {
	conn *conn
	err  error
}

// connect waits for the reconnect back-off and then dials. Meanwhile it fails queued calls that time out. It returns
// nil if the dial failed, which also fails the queue, if no call is left, or if the client closed.
func (l *link) connect() *conn {
	ctx, cancel := context.WithCancelCause(l.c.ctx)
	defer cancel(nil)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var result chan dialed // nil until dialling has begun
	var target string      // the address that is being dialled
	var began time.Time
	for {
		now := time.Now()
		next := l.expireQueued(now)
		l.mu.Lock()
		idle := !l.needsConnection()
		retryAt := l.retryAt
		failures := l.failures
		l.mu.Unlock()
		if result == nil {
			if idle {
				return nil // all queued calls have expired
			}
			if !retryAt.After(now) {
				began = now
				result = make(chan dialed, 1)
				target, _ = l.c.addrOf(l.id())
				l.startDial(ctx, cancel, failures, result)
			} else if next.IsZero() || retryAt.Before(next) {
				next = retryAt
			}
		}
		if next.IsZero() {
			next = now.Add(time.Hour)
		}
		timer.Reset(next.Sub(now))
		select {
		case d := <-result:
			return l.dialEnded(d, began)
		case <-timer.C:
		case <-l.wake:
			switch addr, err := l.c.addrOf(l.id()); {
			case result == nil:
			case err != nil:
				cancel(err) // the broker has left the cluster; fail its calls so that they go to others
			case addr != target:
				cancel(errMoved)
			}
		case <-l.c.ctx.Done():
			if result != nil { // ctx cancels the dial; close the connection if it succeeded anyway
				if d := <-result; d.conn != nil {
					d.conn.nc.Close()
				}
			}
			return nil
		}
	}
}

// startDial dials on a new goroutine, which ends with ctx or after socket.connection.setup.timeout.ms.
func (l *link) startDial(ctx context.Context, cancel context.CancelCauseFunc, failures int, result chan<- dialed) {
	l.mu.Lock()
	l.cancelDial = cancel
	l.trouble.dialing = time.Now()
	l.mu.Unlock()

	setup := backoff.Exponential{First: l.c.cfg.SetupTimeout, Most: l.c.cfg.SetupTimeoutMax}
	limit := setup.Exact(failures + 1)
	run := func() {
		ctx, cancel := context.WithTimeoutCause(ctx, limit,
			fmt.Errorf("%w: connecting took more than %s (socket.connection.setup.timeout.ms)", ErrTimeout, limit))
		defer cancel()
		c, err := l.dial(ctx)
		result <- dialed{c, err}
	}
	if !l.c.life.Go(run) {
		result <- dialed{nil, ErrClosed}
	}
}

func (l *link) dialEnded(d dialed, began time.Time) *conn {
	now := time.Now()
	l.c.traffic.dials.Add(1)
	id := l.id()
	addr, _ := l.c.addrOf(id)
	for _, o := range l.c.cfg.Observers {
		o.Connected(ConnectEvent{Broker: id, Purpose: l.label, Addr: addr, Took: now.Sub(began), Err: d.err})
	}
	if d.err == nil {
		l.mu.Lock()
		l.lastErr = nil
		l.mu.Unlock()
		l.c.dials.succeeded(id, now.Sub(began))
		l.usage.Load().connections.Add(1)
		l.c.telemetry.onConnect(d.conn.versions)
		l.c.log.Debug("kafka: connected", "broker", id, "purpose", l.label, "addr", d.conn.addr, "took", now.Sub(began))
		return d.conn
	}
	if errors.Is(d.err, ErrClosed) {
		return nil
	}
	l.c.traffic.dialErrors.Add(1)
	l.c.dials.disturbed.Store(true)
	l.backOff(now, d.err)
	hint := hintOf(d.err)
	l.c.log.Debug("kafka: attempt to connect failed", "broker", id, "purpose", l.label, "addr", addr, "error", d.err, "hint", hint)
	l.cannotConnect(began, d.err, hint)
	switch {
	case errors.Is(d.err, errcode.RebootstrapRequired):
		l.c.meta.restart()
	case id >= 0:
		l.c.RefreshMetadata() // the broker may have a new address
	}
	l.failQueued(d.err, hint)
	return nil
}

// backOff notes a failure and sets when to try again.
func (l *link) backOff(now time.Time, err error) {
	b := backoff.Exponential{First: l.c.cfg.ReconnectBackoff, Most: l.c.cfg.ReconnectBackoffMax}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures++
	l.lastErr = err
	l.retryAt = now.Add(l.c.jittered(b, l.failures))
}
