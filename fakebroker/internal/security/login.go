package security

import (
	"time"
)

// The SASL mechanisms.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
)

// Mechanisms are all of them.
var Mechanisms = []string{GSSAPI, OAuthBearer, Plain, ScramSHA256, ScramSHA512}

// A Login is what one connection has to say to become somebody. One goroutine uses it.
type Login interface {
	// Step answers one token of the client. The login is over with an error, which is a Refusal, or when who is not nil.
	Step(token []byte, now time.Time) (response []byte, who *Identity, err error)
}

// An Identity is who a connection belongs to.
type Identity struct {
	Principal string    // such as User:alice
	Ends      time.Time // when the token that proved it ends; zero if there is none
	ByToken   bool      // a delegation token proved it
}

// A Refusal is why a login failed. The client gets the text, which is Apache Kafka's and has no details; the log also has the cause.
type Refusal struct {
	Text  string
	Cause error // nil if the text says it all
}

// Error returns the text with the cause.
func (r Refusal) Error() string {
	if r.Cause != nil {
		return r.Text + ": " + r.Cause.Error()
	}
	return r.Text
}

// Unwrap returns the cause.
func (r Refusal) Unwrap() error { return r.Cause }

// invalid is the refusal that tells the client nothing.
func invalid(mechanism string, cause error) Refusal {
	return Refusal{"Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism, cause}
}

// user makes the principal of a name.
func user(name string) string { return "User:" + name }
