package sasl

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// minTokenLife is how long a token must still be valid to be used for a login.
	minTokenLife = time.Second
	// refreshWait is how long a login waits for the next token when it could use the old one.
	refreshWait = 5 * time.Second
	// cancelWait is how long a canceled source may take to return its error.
	cancelWait = 100 * time.Millisecond
	// refreshBackoff is the pause after a failed call of the source, while the old token is still valid.
	refreshBackoff = 10 * time.Second
)

// tokens caches a token until the next one is due.
//
// A broker ends a session when its token expires, and the client logs in again after 85 % or more of that time. So by
// default those logins get the next token.
//
//	no token, or expired   every login waits for the source
//	valid                  logins use it
//	valid, but due         one login calls the source; all wait briefly, and then use the old token
type tokens struct {
	source  func(context.Context) (Token, error)
	refresh Refresh

	mu      sync.Mutex
	token   Token
	due     time.Time   // when to fetch the next token
	running *sourceCall // nil unless the source is running
}

// sourceCall is one call of the source, shared by all logins that wait for it.
type sourceCall struct {
	done    chan struct{} // closed when token and err are set
	token   Token
	err     error
	waiting int
	cancel  context.CancelFunc
}

func (t Token) good(now time.Time) bool { return t.Value != "" && t.Expires.Sub(now) > minTokenLife }

func (s *tokens) get(ctx context.Context) (Token, error) {
	now := time.Now()
	s.mu.Lock()
	old := s.token
	if old.good(now) && now.Before(s.due) {
		s.mu.Unlock()
		return old, nil
	}
	a := s.startCall(ctx)
	a.waiting++
	s.mu.Unlock()
	defer s.leave(a)

	var fallback <-chan time.Time // never fires: without a valid token there is no fallback
	if old.good(now) {
		wait := refreshWait
		if end, ok := ctx.Deadline(); ok {
			wait = min(wait, end.Sub(now)/2) // the other half is for the login
		}
		timer := time.NewTimer(wait)
		defer timer.Stop()
		fallback = timer.C
	}
	err := error(nil)
	select {
	case <-a.done:
		err = a.err
	case <-fallback:
		return old, nil
	case <-ctx.Done():
		return Token{}, s.timeoutError(a, context.Cause(ctx))
	}
	if now := time.Now(); (err != nil || a.token.validate(now) != nil) && old.good(now) {
		return old, nil
	}
	return a.token, err
}

// timeoutError returns the error of a login whose ctx ended while it waited. If no other login waits, it cancels the
// source and adds the source's error, which says what was slow.
func (s *tokens) timeoutError(a *sourceCall, cause error) error {
	s.mu.Lock()
	alone := a.waiting == 1
	s.mu.Unlock()
	if !alone {
		return cause
	}
	a.cancel()
	timer := time.NewTimer(cancelWait)
	defer timer.Stop()
	select {
	case <-a.done:
	case <-timer.C:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.err == nil || (errors.Is(a.err, context.Canceled) && a.err.Error() == context.Canceled.Error()) {
		return cause
	}
	return fmt.Errorf("%w; %w", cause, a.err)
}

// startCall calls the source, or returns the call that is running. s.mu is held.
func (s *tokens) startCall(ctx context.Context) *sourceCall {
	if s.running != nil {
		return s.running
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // other logins wait for this call, too
	a := &sourceCall{done: make(chan struct{}), cancel: cancel}
	s.running = a
	go func() { // ends with the source, which is canceled when no login waits any more
		defer cancel()
		t, err := s.source(ctx)
		s.finishCall(a, t, err)
	}()
	return a
}

func (s *tokens) finishCall(a *sourceCall, t Token, err error) {
	now := time.Now()
	said := readClaims(t.Value)
	if t.Expires.IsZero() {
		t.Expires = said.Expires
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a.token, a.err = t, err
	if err == nil && t.validate(now) == nil {
		s.token, s.due = t, now
		if !t.cheap {
			s.due = s.refresh.due(now, said.Issued, t.Expires, rand.Float64())
		}
	} else {
		s.due = now.Add(refreshBackoff)
	}
	if s.running == a {
		s.running = nil
	}
	close(a.done)
}

// leave cancels the source when the last login stops waiting for it. The next login calls it again.
func (s *tokens) leave(a *sourceCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.waiting--
	if a.waiting == 0 && s.running == a {
		a.cancel()
		s.running = nil
	}
}

// forget drops a token that a broker refused, so the next login fetches another.
func (s *tokens) forget(t Token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token.Value == t.Value {
		s.token = Token{}
	}
}
