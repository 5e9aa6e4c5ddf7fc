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

// Mechanisms lists all SASL mechanisms of this broker.
var Mechanisms = []string{GSSAPI, OAuthBearer, Plain, ScramSHA256, ScramSHA512}

// A Login is the SASL exchange of one connection. One goroutine uses it.
type Login interface {
	// Step returns the response to one token of the client. The login has succeeded when who is not nil. An error ends
	// it, and is a Refusal.
	Step(token []byte, now time.Time) (response []byte, who *Identity, err error)
}

// An Identity is the result of a successful login.
type Identity struct {
	Principal string    // such as User:alice
	Ends      time.Time // when the login's token expires; zero without a token
	ByToken   bool      // the client used a delegation token
}

// A Refusal is why a login failed. The client gets the text, which is Apache Kafka's and has no details; the log also has the cause.
type Refusal struct {
	Text  string
	Cause error // nil if Text has all details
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

// Invalid returns the refusal for wrong credentials. Its text does not reveal the cause to the client.
func Invalid(mechanism string, cause error) Refusal {
	return Refusal{"Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism, cause}
}

// user makes the principal of a name.
func user(name string) string { return "User:" + name }
