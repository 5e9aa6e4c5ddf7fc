package sasl

import "time"

// Refresh says when Bearer fetches the next token. The fields are Kafka's sasl.login.refresh.* keys.
type Refresh struct {
	// Window is the part of a token's life after which the next one is fetched, from 0.5 to 1.
	Window float64
	// Jitter is the most that is added to Window at random, from 0 to 0.25. It keeps clients from refreshing together.
	Jitter float64
	// MinPeriod is the least time between two tokens.
	MinPeriod time.Duration
	// Buffer is the least time that a token has left when the next one is fetched.
	Buffer time.Duration
}

// DefaultRefresh returns Kafka's values. MinPeriod and Buffer are ignored for tokens that live for a shorter time than both together.
func DefaultRefresh() Refresh {
	return Refresh{Window: 0.8, Jitter: 0.05, MinPeriod: time.Minute, Buffer: 5 * time.Minute}
}

// due returns when to fetch the next token. random is from 0 to 1.
func (r Refresh) due(now, issued, expires time.Time, random float64) time.Time {
	part := r.Window + r.Jitter*random
	if expires.Sub(now) < r.MinPeriod+r.Buffer {
		return now.Add(time.Duration(float64(expires.Sub(now)) * part))
	}
	if issued.IsZero() || issued.After(now) {
		issued = now
	}
	at := issued.Add(time.Duration(float64(expires.Sub(issued)) * part))
	if last := expires.Add(-r.Buffer); at.After(last) {
		at = last
	}
	if first := now.Add(r.MinPeriod); at.Before(first) {
		at = first
	}
	return at
}
