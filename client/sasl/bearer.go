package sasl

import (
	"context"
	"errors"
	"time"
)

// Bearer logs in with an OAuth 2 access token (OAUTHBEARER, RFC 7628). The token itself is sent, so use TLS.
//
// source returns a token: TokenFile, or the functions of package oidc, or your own. The client calls it when it connects for the
// first time, and keeps the token for all connections. It fetches the next one when 80 % of the token's life are over; refresh
// changes that. If source fails then, the client uses the old token until that expires.
func Bearer(source func(context.Context) (Token, error), refresh ...Refresh) Mechanism {
	t := &tokens{source: source, refresh: DefaultRefresh()}
	if len(refresh) > 0 {
		t.refresh = refresh[0]
	}
	return bearer{t}
}

type bearer struct{ tokens *tokens }

func (bearer) Name() string { return "OAUTHBEARER" }

func (b bearer) Start(ctx context.Context, _ Peer) (Session, error) {
	t, err := b.tokens.get(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.validate(time.Now()); err != nil {
		return failedSession{err}, nil
	}
	return &bearerSession{tokens: b.tokens, token: t}, nil
}

// User returns the subject of the token. The client names it in errors, and notices when it changes.
func (s *bearerSession) User() string { return readClaims(s.token.Value).Subject }

type bearerSession struct {
	tokens   *tokens
	token    Token
	sent     bool
	response string // the broker's error message, once it has refused the token
}

func (s *bearerSession) Next(response []byte) (token []byte, done bool, err error) {
	switch {
	case !s.sent:
		s.sent = true
		return s.token.message(), false, nil
	case s.response != "":
		reason, _ := s.Refused("")
		return nil, false, errors.New(reason)
	case len(response) == 0:
		return nil, true, nil
	}
	// The broker has refused the token. It fails the login, and logs why, only after it gets this byte (RFC 7628,
	// 3.2.3).
	s.response = string(response)
	return []byte{1}, false, nil
}

// Refused returns the reason for a failed login and a hint what to do. The client calls it.
func (s *bearerSession) Refused(text string) (reason, hint string) {
	s.tokens.forget(s.token)
	if s.response != "" {
		text = s.response
	}
	return s.token.refusal(text, time.Now())
}
