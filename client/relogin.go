package client

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// relogin is the SASL re-authentication of a connection whose session expires (KIP-368). Its goroutine takes three
// steps:
//
//	get the credentials    requests are still written until the session is nearly over
//	wait for its turn      nothing is written, and the responses in flight arrive
//	authenticate           it writes the SASL requests, and the reader passes it the responses
//
// It ends after that, or by cancel. The fields are guarded by link.mu.
type relogin struct {
	cancel  context.CancelFunc
	ready   bool          // the credentials are fetched or have failed; requests wait from now on
	hasTurn bool          // nothing is in flight, so the SASL exchange may use the connection
	turn    chan struct{} // closed with hasTurn
	frames  chan []byte   // the broker's responses
	done    bool
	err     error
	login   *login // login, session and next are the result if done and err is nil
	session machine.Session
	next    int32 // correlation id
}

// heldBack reports whether requests must wait for re-authentication. The caller holds link.mu.
func (c *conn) heldBack(now time.Time) bool {
	return (c.relogin != nil && c.relogin.ready) || c.session.Shut(now)
}

// keepLoggedIn starts or advances re-authentication when it is due. It returns an error if the connection must close
// instead. The caller holds link.mu.
func (c *conn) keepLoggedIn(now time.Time) error {
	l, r := c.l, c.relogin
	switch {
	case r == nil && (!c.session.Due(now) || len(l.queue)+l.inflight.Len() == 0):
	case r == nil && c.session.Spent():
		if l.inflight.Len() == 0 {
			return errExpired
		}
	case r == nil:
		ctx, cancel := context.WithCancel(l.c.ctx)
		r = &relogin{cancel: cancel, turn: make(chan struct{}), frames: make(chan []byte, 1)}
		if !l.c.life.Go(func() { c.logInAgain(ctx, r) }) {
			cancel()
			return ErrClosed
		}
		c.relogin = r
	case r.done && l.inflight.Len() > 0: // it failed early; let the responses in flight arrive first
	case r.done:
		c.relogin = nil
		r.cancel()
		if r.err != nil {
			return fmt.Errorf("%w: %w", errExpired, r.err)
		}
		c.login, c.session = r.login, r.session
		l.inflight.Started(now, r.next)
	case r.ready && !r.hasTurn && l.inflight.Len() == 0:
		r.hasTurn, r.next = true, l.inflight.Correlation()
		close(r.turn)
	}
	return nil
}

// deliver passes a response from the reader to the re-authentication. The caller holds link.mu.
func (r *relogin) deliver(frame []byte) error {
	select {
	case r.frames <- frame:
		return nil
	default:
		return fmt.Errorf("%w: the broker sent an unexpected response during re-authentication", ErrProtocol)
	}
}

// logInAgain is the goroutine of r. If it fails, the connection closes, and the next connection authenticates or
// reports the error.
func (c *conn) logInAgain(ctx context.Context, r *relogin) {
	login, session, next, err := c.renew(ctx, r)
	l := c.l
	l.mu.Lock()
	r.login = login
	r.session = session
	r.next = next
	r.err = err
	r.ready = true
	r.done = true
	broker := l.broker
	l.mu.Unlock()
	l.signal()
	if ctx.Err() == nil {
		l.c.log.Debug("kafka: logged in again", "broker", broker, "purpose", l.label, "addr", c.addr, "error", err)
	}
}

func (c *conn) renew(ctx context.Context, r *relogin) (login *login, session machine.Session, next int32, err error) {
	l, cl := c.l, c.l.c
	login = newLogin(cl.cfg.SASL, c.addr, l.id())
	began := time.Now()
	for tries := 1; ; tries++ {
		err = login.begin(ctx)
		if err == nil {
			break
		}
		// Retry while the old session lasts: the failure may be brief.
		pause := cl.jittered(cl.retryBackoff(), tries)
		tooLate := c.session.Shut(time.Now().Add(pause)) || time.Since(began) > cl.cfg.SetupTimeout
		if tooLate || wait.Sleep(ctx, pause) != nil {
			return nil, session, 0, err
		}
	}
	if old, now := c.login.user(), login.user(); old != now { // brokers reject a change of principal
		return nil, session, 0, fmt.Errorf("the login is for %s now, and was for %s", oneLine(now, 100), oneLine(old, 100))
	}
	l.mu.Lock()
	r.ready = true
	l.mu.Unlock()
	l.signal()
	select {
	case <-r.turn:
	case <-ctx.Done():
		return nil, session, 0, context.Cause(ctx)
	}
	limit := cl.cfg.SetupTimeout
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("%w: the login took more than %s (socket.connection.setup.timeout.ms)", ErrTimeout, limit))
	defer cancel()
	h := machine.NewLogin(cl.hello(l.id()), c.versions, r.next)
	_, sent, err := c.runHandshake(ctx, h, login, func(frame []byte) ([]byte, error) { return c.exchangeSASL(ctx, r, frame) })
	return login, machine.NewSession(sent, time.Now(), h.SessionLifetime(), true, cl.randomFraction()), h.NextCorrelation(), err
}

// exchangeSASL writes one request of a re-authentication and waits for the response.
func (c *conn) exchangeSASL(ctx context.Context, r *relogin, frame []byte) ([]byte, error) {
	c.l.mu.Lock()
	c.extendWrites(time.Now())
	c.l.mu.Unlock()
	c.l.c.traffic.bytesOut.Add(int64(len(frame)))
	if _, err := c.nc.Write(frame); err != nil {
		return nil, err
	}
	select {
	case response := <-r.frames:
		return response, nil
	case <-c.readerGone:
		return nil, fmt.Errorf("%w during a login", ErrDisconnected)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
