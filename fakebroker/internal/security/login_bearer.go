package security

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// bearerLogin is OAUTHBEARER (RFC 7628). A bad token gets an error message in JSON, and the client's next message ends
// the login.
type bearerLogin struct {
	check     func(token string, now time.Time) (*Claims, error)
	errorSent string // the error message that was sent for a bad token
	why       error  // what is wrong with that token, for the broker's log
}

const separator = "\x01"

var (
	bearerForm = lazy.Regexp(`^n,(?:a=((?:[\x01-\x2b\x2d-\x3c\x3e-\x7f]|=2C|=3D)+))?,\x01((?:[A-Za-z]+=[\x21-\x7E \t\r\n]+\x01)*)\x01$`)
	schemeForm = lazy.Regexp(`^(\w+) +([-_.a-zA-Z0-9]+)$`)
)

// Step implements Login.
func (l *bearerLogin) Step(token []byte, now time.Time) ([]byte, *Identity, error) {
	if l.errorSent != "" {
		return nil, nil, Refusal{l.errorSent, l.why}
	}
	authzID, bearer, err := parseBearer(string(token))
	if err != nil {
		return nil, nil, Invalid(OAuthBearer, err)
	}
	claims, err := l.check(bearer, now)
	if err != nil {
		l.errorSent, l.why = `{"status":"invalid_token"}`, err
		var scope missingScope
		if errors.As(err, &scope) {
			l.errorSent = fmt.Sprintf(`{"status":"insufficient_scope", "scope":"[%s]"}`, strings.Join(scope, ", "))
		}
		return []byte(l.errorSent), nil, nil
	}
	if authzID != "" && authzID != claims.Subject {
		return nil, nil, Refusal{Text: fmt.Sprintf("Authentication failed: "+
			"Client requested an authorization id (%s) that is different from the token's principal name (%s)",
			authzID, claims.Subject)}
	}
	return nil, &Identity{Principal: user(claims.Subject), Ends: claims.Ends}, nil
}

// parseBearer reads the first message. Extensions are allowed and have no effect; the last value of a name counts.
func parseBearer(message string) (authzID, token string, err error) {
	m := bearerForm().FindStringSubmatch(message)
	if m == nil {
		return "", "", errors.New("the message has not the form of RFC 7628")
	}
	auth := ""
	for _, pair := range strings.Split(strings.TrimSuffix(m[2], separator), separator) {
		if name, value, _ := strings.Cut(pair, "="); name == "auth" {
			auth = value
		}
	}
	scheme := schemeForm().FindStringSubmatch(auth)
	if scheme == nil || !strings.EqualFold(scheme[1], "bearer") {
		return "", "", errors.New("the message has no auth=Bearer TOKEN")
	}
	return m[1], scheme[2], nil
}
