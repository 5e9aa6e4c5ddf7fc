package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"unicode"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// login is one SASL authentication on one connection. It gets the tokens for machine.Handshake from the mechanism.
type login struct {
	mechanism sasl.Mechanism
	peer      sasl.Peer
	session   sasl.Session // nil before the first token
}

func newLogin(mechanism sasl.Mechanism, addr string, broker int32) *login {
	host, _, _ := net.SplitHostPort(addr)
	return &login{mechanism: mechanism, peer: sasl.Peer{Host: host, Broker: broker}}
}

// begin gets the credentials.
func (l *login) begin(ctx context.Context) (err error) {
	l.session, err = l.mechanism.Start(ctx, l.peer)
	if err != nil {
		l.session = nil
		if final := new(sasl.FinalError); errors.As(err, &final) {
			return &loginError{err: fmt.Errorf("SASL %s: %w", l.mechanism.Name(), err)}
		}
		return &credentialsError{l.mechanism.Name(), err}
	}
	return nil
}

// user returns the name of the authenticating user, or "" if the mechanism does not expose it.
func (l *login) user() string {
	if s, ok := l.session.(interface{ User() string }); ok {
		return s.User()
	}
	return ""
}

// next returns the token that follows the broker's challenge. done means that authentication is complete.
func (l *login) next(ctx context.Context, challenge []byte) (token []byte, done bool, err error) {
	if l.session == nil {
		if err := l.begin(ctx); err != nil {
			return nil, false, err
		}
	}
	token, done, err = l.session.Next(challenge)
	if err != nil {
		return nil, false, &loginError{err: fmt.Errorf("SASL %s: %w", l.mechanism.Name(), err)}
	}
	return token, done, nil
}

// refused builds the error for an authentication that the broker rejected. A session may explain the broker's message,
// as those of sasl.Bearer do.
//
// If this client has authenticated before, the failure counts as temporary. A new password may be on its way, or the
// broker may be unable to reach its credential store.
func (l *login) refused(e *machine.LoginError, encrypted, workedBefore bool) error {
	if strings.Contains(e.Text, tooManyConnects) {
		e.Text = oneLine(e.Text, 300)
		return &loginError{err: e, temporary: true,
			hint: "the broker limits new connections per second, as Amazon MSK does with IAM; share one client, " +
				"or raise reconnect.backoff.ms (client.ReconnectBackoff)"}
	}
	user := "the user"
	if name := l.user(); name != "" {
		user = oneLine(name, 100)
	}
	hint := loginHint(e, user)
	if errors.Is(e.Code, errcode.IllegalSaslState) {
		return &loginError{fmt.Errorf("the broker does not want a SASL login here: %w", e), protocolHint(security(encrypted, false), nil), workedBefore}
	}
	if s, ok := l.session.(interface {
		Refused(text string) (reason, hint string)
	}); ok {
		e.Text, hint = s.Refused(e.Text)
	}
	e.Text = oneLine(e.Text, 300)
	e.Offered = e.Offered[:min(len(e.Offered), 20)]
	for i, name := range e.Offered {
		e.Offered[i] = oneLine(name, 20) // longer names are not allowed (RFC 4422)
	}
	return &loginError{e, hint, workedBefore}
}

// tooManyConnects is in the error message of Amazon MSK when it limits the connection rate. The error code is the same
// as for a wrong password.
const tooManyConnects = "Too many connects"

// oneLine makes a broker's text fit for a log: one line, no control characters, at most so many characters.
func oneLine(text string, most int) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text[:min(len(text), 4*most)])
	text = strings.Join(strings.Fields(text), " ")
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most]) + "..."
	}
	return text
}

// loginError is a failed authentication. It matches ErrAuth.
type loginError struct {
	err       error
	hint      string // what to do; empty if err says it
	temporary bool   // a later attempt may succeed
}

func (e *loginError) Error() string   { return e.err.Error() }
func (e *loginError) Unwrap() []error { return []error{ErrAuth, e.err} }

// credentialsError means that the program's credentials function failed, so authentication did not start. It is
// retriable.
type credentialsError struct {
	mechanism string
	err       error
}

func (e *credentialsError) Error() string {
	return fmt.Sprintf("no credentials for SASL %s: %v", e.mechanism, e.err)
}
func (e *credentialsError) Unwrap() error { return e.err }

// mechanisms are the SASL mechanisms that properties can choose, with their login modules. Hints name the Go function.
var mechanisms = []struct{ name, module, function string }{
	{"PLAIN", plainModule, "sasl.Plain"},
	{"SCRAM-SHA-256", scramModule, "sasl.SCRAM256"},
	{"SCRAM-SHA-512", scramModule, "sasl.SCRAM512"},
	{"OAUTHBEARER", bearerModule, "sasl.Bearer"},
	{"GSSAPI", kerberosModule, "gssapi.New"},
}

// loginHint says what to do about a rejected authentication.
func loginHint(e *machine.LoginError, user string) string {
	switch e.Code {
	case errcode.UnsupportedSaslMechanism:
		var functions, names []string
		for _, m := range mechanisms {
			if slices.Contains(e.Offered, m.name) {
				functions, names = append(functions, m.function), append(names, m.name)
			}
		}
		if functions == nil {
			return "this client has none of these mechanisms; try another listener of the broker"
		}
		return fmt.Sprintf("set sasl.mechanism to %s (in Go: %s)", strings.Join(names, " or "), strings.Join(functions, " or "))
	case errcode.SaslAuthenticationFailed:
		return fmt.Sprintf("check the password of %s (client.SASL or sasl.jaas.config), and that this user exists for %s", user, e.Mechanism)
	}
	return ""
}
