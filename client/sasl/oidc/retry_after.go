package oidc

import (
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// longestPause bounds Retry-After, so that a wrong header does not stop all logins forever.
const longestPause = 10 * time.Minute

// A pause is the time in which the provider wants no requests (Retry-After). It holds for all logins with the same
// source.
type pause struct {
	mu    sync.Mutex
	until time.Time
	cause error // of the response that had the header
}

// note reads the header Retry-After (RFC 9110, 10.2.3) of a response that failed with cause.
func (p *pause) note(now time.Time, header string, cause error) {
	var wait time.Duration
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(header); err == nil {
		wait = at.Sub(now)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if until := now.Add(min(wait, longestPause)); wait > 0 && until.After(p.until) {
		p.until, p.cause = until, cause
	}
}

// left returns how long the pause still lasts, and an error that says so. The error is nil if there is no pause.
func (p *pause) left(now time.Time) (time.Duration, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait := p.until.Sub(now)
	if wait <= 0 {
		return 0, nil
	}
	return wait, fmt.Errorf("%w; it wants no request for another %s (Retry-After)", p.cause, wait.Round(time.Second))
}
