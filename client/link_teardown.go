package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/window"
)

// tearDown closes a connection, waits for its reader to stop, and then fails the calls in flight, oldest first. Only
// then is it certain that the socket no longer reads their buffers.
//
// Queued calls fail after them, so that a caller who retries keeps its order. After an orderly close with nothing in
// flight, the queue is kept for the next connection.
func (l *link) tearDown(c *conn, cause error, timedOut *core.Call) {
	tooSlow := timedOut != nil || errors.Is(cause, os.ErrDeadlineExceeded)
	l.mu.Lock()
	retried := !c.unsolicited.possible // requests with acks=0 are not sent again
	l.mu.Unlock()
	if tooSlow && retried {
		discardUnsent(c.nc)
	}
	c.nc.Close()
	l.mu.Lock()
	c.stopped = true
	if c.relogin != nil {
		c.relogin.cancel()
	}
	if errors.Is(cause, errExpired) {
		l.retryAt = c.session.NextLogin()
	}
	l.mu.Unlock()
	c.signalProgress()
	<-c.readerGone
	now := time.Now()

	l.mu.Lock()
	if c.readErr != nil && errors.Is(cause, net.ErrClosed) {
		cause = c.readErr // the write failed because the reader closed the socket; use the reader's error
	}
	cause = cmp.Or(c.brokenOff, cause)
	l.conn = nil
	calls := l.inflight.Values()
	l.inflight = newInflight(0)
	measured := l.measureEnd(calls, tooSlow)
	normal := len(calls) == 0 && (isOrderly(cause) || (hangUp(cause) && (c.responses > 0 || len(l.queue) == 0)))
	normal = normal || isAny(cause, errAbandoned, errReplaced, errRebootstrap)
	var queued []*core.Call
	if !normal || l.closed {
		queued, l.queue = l.queue, nil
	}
	closed, broker := l.closed, l.broker
	l.mu.Unlock()

	l.c.traffic.connections.Add(-1)
	if !isOrderly(cause) {
		l.c.dials.disturbed.Store(true)
	}
	unexpected := !normal && !closed
	if unexpected {
		l.backOff(now, cause)
	}
	l.report(c, broker, cause, !unexpected)
	if closed {
		cause = ErrClosed
	}
	hint := cmp.Or(sizeHint(calls, cause), l.endHint(c, cause))
	if unexpected && c.responses == 0 && hangUp(cause) { // no request succeeded, so count it as a failure to connect
		l.cannotConnect(now, cause, hint)
	}
	for _, call := range calls {
		r := core.Reply{Version: call.State.Version, Written: c.reached(call), Size: call.State.Size, Window: measured}
		r.Err = l.callError(call, endError(cause, call == timedOut), hint)
		l.finish(call, r)
	}
	for _, call := range queued {
		l.refuse(call, endError(cause, false), hint)
	}
	if unexpected && broker >= 0 {
		l.c.RefreshMetadata()
	}
}

// measureEnd returns the window after a connection has ended with calls in flight. The caller holds l.mu.
func (l *link) measureEnd(calls []*core.Call, tooSlow bool) window.Window {
	if tooSlow {
		l.sender.Restart()
	}
	switch {
	case len(calls) == 0:
		return window.Window{}
	case l.purpose.Base() == core.Produce:
		return l.sender.Window(l.gauge.RoundTrip())
	}

	timeout := l.timeoutOf(calls[0])
	if tooSlow {
		l.gauge.TimedOut(timeout)
	}
	return l.gauge.Window(timeout)
}

// discardUnsent makes Close drop the bytes that the system has not sent yet. They would compete with their own retry
// for a link with low bandwidth.
func discardUnsent(nc net.Conn) {
	if socket, ok := socketOf(nc).(interface{ SetLinger(seconds int) error }); ok {
		socket.SetLinger(0)
	}
}

// socketOf returns the connection that the dialer has opened, without TLS.
func socketOf(nc net.Conn) net.Conn {
	if secure, ok := nc.(*tls.Conn); ok {
		nc = secure.NetConn()
	}
	if watched, ok := nc.(*watchedConn); ok {
		nc = watched.Conn
	}
	return nc
}

// endError returns the error for one call of a connection that closed with cause.
func endError(cause error, timedOut bool) error {
	switch {
	case errors.Is(cause, ErrClosed):
		return ErrClosed
	case timedOut, errors.Is(cause, errTakenOver):
		return cause
	case errors.Is(cause, ErrTimeout):
		// Another call timed out, and that closed the connection.
		return fmt.Errorf("%w because of another request: %v", ErrDisconnected, cause)
	}
	return fmt.Errorf("%w: %w", ErrDisconnected, cause)
}

// isOrderly reports whether the client closed the connection deliberately, without a failure.
func isOrderly(err error) bool {
	return isAny(err, errIdle, errExpired, errRetired, errMoved, ErrClosed)
}

// hangUp reports whether the peer closed the connection, as brokers do with idle ones.
func hangUp(err error) bool {
	return isAny(err, io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe) ||
		isErrno(err, syscall.ECONNRESET) || isErrno(err, syscall.EPIPE)
}

func (l *link) report(c *conn, broker int32, cause error, normal bool) {
	e := DisconnectEvent{Broker: broker, Purpose: l.label, Addr: c.addr, Err: cause}
	if normal {
		e.Err = nil
		l.c.log.Debug("kafka: connection closed", "broker", broker, "purpose", l.label, "addr", c.addr, "why", cause)
	} else {
		l.c.log.Info("kafka: connection lost", "broker", broker, "purpose", l.label, "addr", c.addr, "error", cause)
	}
	for _, o := range l.c.cfg.Observers {
		o.Disconnected(e)
	}
}

// endHint returns a hint if the way in which a connection closed suggests a wrong configuration.
func (l *link) endHint(c *conn, cause error) string {
	if hint := hintOf(cause); hint != "" {
		return hint
	}
	if c.responses == 0 && hangUp(cause) {
		return l.c.hungUpHint(nil)
	}
	if errors.Is(cause, os.ErrDeadlineExceeded) {
		return "the broker took no bytes within the write limit (Config.WriteTimeout): it is stopped, overloaded or unreachable"
	}
	return ""
}

// hungUpHint explains why a broker closed the connection at the first request. mechanisms are the SASL mechanisms of
// the port, if known.
func (c *Client) hungUpHint(mechanisms []string) string {
	switch {
	case !c.cfg.Security.UsesSASL():
		return "the broker hung up at the first request after ApiVersions, as it does without a login; " +
			protocolHint(security(c.cfg.Security.UsesTLS(), true), mechanisms)
	case c.cfg.SASL.Name() == "OAUTHBEARER":
		return "the broker took the token and hung up at the first request; Apache Kafka does that when a token has expired by its clock: compare the clocks"
	}
	return ""
}
