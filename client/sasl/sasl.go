package sasl

import "context"

// Mechanism is a SASL mechanism. Plain, SCRAM256, SCRAM512 and Bearer return one, and the example implements another.
// The client uses one Mechanism for all connections, from several goroutines at once.
type Mechanism interface {
	// Name is Kafka's name of the mechanism, such as "SCRAM-SHA-512".
	Name() string
	// Start gets the credentials for one login. It may wait for a server or a file, until ctx ends.
	// The client treats its errors as temporary and tries again later, except for a *FinalError.
	Start(ctx context.Context, peer Peer) (Session, error)
}

// FinalError marks an error of a token source or a function for credentials that a retry cannot fix, such as a wrong
// secret. The login fails at once, and so do the requests that need it.
type FinalError struct{ Err error }

// Error returns the text of Err.
func (e *FinalError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *FinalError) Unwrap() error { return e.Err }

// Peer is the broker that a login is for.
type Peer struct {
	Host   string // without the port
	Broker int32  // the broker's id; negative if not known yet
}

// Session is one login on one connection. One goroutine uses it.
type Session interface {
	// Next returns the token to send. Its argument is the broker's response to the last token, nil at first. If that
	// response completes the login, done is true and nothing is sent. An error ends the login, and the client does not
	// retry the request that needed it.
	Next(response []byte) (token []byte, done bool, err error)
}
