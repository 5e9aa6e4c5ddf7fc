package sasl

import "context"

// Mechanism is a way to log in. Plain, SCRAM256, SCRAM512 and Bearer return one. Implement it to log in another way; its
// example has one.
// The client uses one Mechanism for all connections, from several goroutines at once.
type Mechanism interface {
	// Name is Kafka's name of the mechanism, such as "SCRAM-SHA-512".
	Name() string
	// Start gets the credentials for one login. It may wait for a server or a file, until ctx ends.
	// The client treats its errors as temporary and tries again later, except for a *FinalError.
	Start(ctx context.Context, peer Peer) (Session, error)
}

// FinalError is an error of a token source or a function for credentials that does not go away by itself, such as a wrong secret.
// The login fails at once, and so do the requests that need it.
type FinalError struct{ Err error }

// Error is that of Err.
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
	// Next returns the token to send. Its argument is the broker's answer to the last token, nil at first.
	// done means that the broker's answer completes the login; nothing is sent then.
	// An error ends the login: the client does not try again with the same request.
	Next(response []byte) (token []byte, done bool, err error)
}
