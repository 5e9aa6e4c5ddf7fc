package clockwork

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// A Connection holds the requests of a client that have no result yet.
type Connection struct {
	Out, In time.Time // when the last request and the last response arrive; see Network.SendInOrder
	calls   []*Call
}

// A Call is a request on a Connection.
type Call struct {
	To   int32 // the broker
	conn *Connection
	done func(message.Response, error) // nil after End
}

// Start adds a call. Its first End runs done.
func (c *Connection) Start(to int32, done func(message.Response, error)) *Call {
	call := &Call{To: to, conn: c, done: done}
	c.calls = append(c.calls, call)
	return call
}

// Calls returns the calls that have not ended, oldest first.
func (c *Connection) Calls() []*Call { return slices.Clone(c.calls) }

// Ended reports whether the call has its result.
func (c *Call) Ended() bool { return c.done == nil }

// End gives the call its result, unless it has one.
func (c *Call) End(resp message.Response, err error) {
	if c.Ended() {
		return
	}
	done := c.done
	c.done = nil
	c.conn.calls = slices.DeleteFunc(c.conn.calls, (*Call).Ended)
	done(resp, err)
}
