package machine

import "time"

const (
	// LoginPause is the least time between an authentication and that of the next connection. It limits the rate to ten
	// a second, however short sessions are.
	LoginPause = 100 * time.Millisecond
	// renewPause is the least time between two re-authentications of a connection. Apache Kafka rejects earlier ones
	// with ILLEGAL_SASL_STATE. The first re-authentication may come at any time.
	renewPause = time.Second
	// maxHeld is the longest that requests wait for renewPause. Beyond that, a new connection is faster.
	maxHeld = 200 * time.Millisecond
	// lastPart is the fraction of a session after which no request is written. It might arrive after the session has
	// expired, and the broker would close the connection.
	lastPart = 0.95
)

// Session is the lifetime of a SASL authentication. It says when a connection must re-authenticate (KIP-368). The zero
// value never expires.
//
//	open   requests are written
//	due    re-authentication is prepared; requests are still written
//	shut   only SASL requests are written
type Session struct {
	began, due, shut time.Time
	spent            bool
}

// NewSession returns the session of an authentication whose last token was sent at sent and accepted at complete. life
// is the broker's session lifetime, or zero for unlimited. renewed is true for a re-authentication. varied is a random
// number from 0 to 1. It spreads re-authentications over 85 to 95 % of the lifetime, as in Kafka's clients.
func NewSession(sent, complete time.Time, life time.Duration, renewed bool, varied float64) Session {
	if life <= 0 {
		return Session{}
	}
	part := func(p float64) time.Time { return sent.Add(time.Duration(float64(life) * p)) }
	s := Session{began: sent, due: part(0.85 + varied*(lastPart-0.85)), shut: part(lastPart)}
	pause := complete.Add(LoginPause)
	if renewed {
		pause = complete.Add(renewPause)
	}
	switch {
	case pause.After(s.shut.Add(maxHeld)):
		s.due, s.spent = s.shut, true
	case pause.After(s.due):
		s.due = pause
	}
	return s
}

// Due reports whether it is time to re-authenticate.
func (s Session) Due(now time.Time) bool { return !s.due.IsZero() && !now.Before(s.due) }

// Shut reports whether requests must wait for re-authentication.
func (s Session) Shut(now time.Time) bool { return !s.shut.IsZero() && !now.Before(s.shut) }

// Spent reports whether the session is too short to be renewed, so that a new connection is needed.
func (s Session) Spent() bool { return s.spent }

// Deadline is when Due or Shut changes next; zero for never.
func (s Session) Deadline(now time.Time) time.Time {
	switch {
	case s.due.IsZero() || (s.Due(now) && s.Shut(now)):
		return time.Time{}
	case s.Due(now) || (!s.Shut(now) && s.shut.Before(s.due)):
		return s.shut
	}
	return s.due
}

// NextLogin returns the earliest time at which the next connection may authenticate, or zero for any time.
func (s Session) NextLogin() time.Time {
	if s.began.IsZero() {
		return time.Time{}
	}
	return s.began.Add(LoginPause)
}
