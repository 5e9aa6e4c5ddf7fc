package raft

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Transport sends Kafka requests to the controller listeners of other nodes.
type Transport interface {
	// Send returns at once. It calls done once, on another goroutine, with the response or with an error such as a
	// timeout. Requests to one node may be reordered.
	Send(to machine.Node, req message.Request, timeout time.Duration, done func(message.Response, error))
}

// ErrClosed is the error of a request that is unfinished when the node closes.
var ErrClosed = errors.New("raft: closed")
