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
	// minTokenLife is how much of a token's life a login needs.
	minTokenLife = time.Second
	// refreshWait is how long a login waits for the next token when it could use the old one.
	refreshWait = 5 * time.Second
	// cancelWait is how long a source has for its last words when its ctx has ended.
	cancelWait = 100 * time.Millisecond
	// refreshBackoff is how long a failed source is left alone while the old token is good.
	refreshBackoff = 10 * time.Second
)

// tokens keeps a token until the next one is due.
//
// Brokers end sessions with their token and clients log in again after 85 % or more of that time, so by default those logins get the
// next token.
//
//	none, or used up   every login waits for the source
//	good               logins take it
//	old                one login asks the source; all wait for a short time, then take the old one
type tokens struct {
	source  func(context.Context) (Token, error)
	refresh Refresh

	mu      sync.Mutex
	token   Token
	due     time.Time   // when to ask for the next one
	running *sourceCall // nil when nobody asks
}

// sourceCall is one call of the source, for all logins that wait for it.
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

	fallback := make(<-chan time.Time) // never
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

// late is the error of a login that waited in vain. If no other login waits, the source ends now, and may say what it was doing.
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
	if a.err == nil || errors.Is(a.err, context.Canceled) && a.err.Error() == context.Canceled.Error() {
		return cause
	}
	return fmt.Errorf("%w; %w", cause, a.err)
}

// ask calls the source, unless somebody does already. s.mu is held.
func (s *tokens) startCall(ctx context.Context) *sourceCall {
	if s.running != nil {
		return s.running
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // it is for others, too
	a := &sourceCall{done: make(chan struct{}), cancel: cancel}
	s.running = a
	go func() { // ends with the source, whose ctx ends when nobody waits any more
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
		if s.token, s.due = t, now; !t.cheap {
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

// leave ends a source's ctx when the last login that waited for it has gone. The next login asks anew.
func (s *tokens) leave(a *sourceCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.waiting--; a.waiting == 0 && s.running == a {
		a.cancel()
		s.running = nil
	}
}

// forget drops a token that a broker refused: the next login asks for another.
func (s *tokens) forget(t Token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token.Value == t.Value {
		s.token = Token{}
	}
}
