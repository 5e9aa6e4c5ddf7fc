package core

import (
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/window"
	"github.com/ottla-kafka/ottla/wire"
)

// Purpose separates the connections to one broker. A broker handles the requests of a connection one at a time, and a
// heartbeat must not wait for a fetch. There is at most one connection for each broker and purpose. seam.Lane creates
// further purposes.
type Purpose uint32

// The purposes that all producers and consumers of a client share.
const (
	Metadata     Purpose = iota // Metadata, FindCoordinator and admin requests
	Produce                     // produce requests
	Fetch                       // fetch requests, and offsets of a leader's partitions
	Group                       // of members to their group coordinator
	Transactions                // of transactional producers to coordinators, also those of groups
	Purposes                    // their number
)

// ClassShift is the number of low bits of a Purpose that hold the shared purpose. The bits above hold a class's number.
const ClassShift = 8

// Base returns the shared purpose from which a connection class was created.
func (p Purpose) Base() Purpose { return p & (1<<ClassShift - 1) }

// String returns the purpose's name in lower case, followed by the number if it is a connection class.
func (p Purpose) String() string {
	base, class := p.Base(), p>>ClassShift
	switch {
	case int(base) >= len(purposeNames):
		return "unknown"
	case class > 0:
		return purposeNames[base] + "-" + strconv.Itoa(int(class))
	}
	return purposeNames[base]
}

var purposeNames = [Purposes]string{"metadata", "produce", "fetch", "group", "transactions"}

// Call is one attempt at one request, for seam.Issue. The caller fills the fields, and must not touch the call until
// Done has run. Then it may be reused, so that a producer sends without allocating.
type Call struct {
	Key wire.Key
	// MinVersion and MaxVersion bound the version. Zero MaxVersion means the latest stable one that both sides
	// know.
	MinVersion, MaxVersion int16
	// Append writes the body (no header) at the end of dst. It runs on the connection's goroutine, once, when
	// the version is known; it must not block or call the client. An error ends the call with Written false.
	Append func(dst []byte, version int16) ([]byte, error)
	// AppendVec is the alternative to Append for bodies with large parts that should not be copied. The parts it
	// refers to belong to the call until Done has run.
	AppendVec func(v *Vec, version int16) error
	// Timeout bounds the attempt from Issue to the response, including connecting. Zero means request.timeout.ms. If it
	// expires after the request was written, the connection is closed, because later responses are stuck after this
	// one. A throttle time (KIP-219) extends it by up to five minutes. It begins again while responses arrive on the
	// connection, and at the end of a large write.
	Timeout time.Duration
	// MaxResponse is the largest response that the request allows, in bytes, or zero if unknown. A response up to that
	// size gets one allocation. The buffer of a larger one grows as bytes arrive.
	MaxResponse int
	// Memory, if not nil, allocates the buffer for a response of n bytes, header included. It must return a slice of
	// that length, and Reply.Body is then a part of it. It is used only for responses above 64 KiB and up to
	// MaxResponse. It runs at most once, on the connection's reader goroutine, and must not block or call the client.
	// If the call fails, the buffer must not be reused.
	Memory func(n int) []byte
	// Arriving, if not nil, is called about once a second while a slow response is arriving. It gets the number of bytes
	// that are missing, and the window for the link as it is now. If it returns false, the connection is closed and
	// its calls fail, without a backoff. It runs on the connection's reader goroutine, and must not block.
	Arriving func(missing int, w window.Window) (goOn bool)
	// NoResponse is set for requests without a response (Produce with acks=0). Done then runs when the socket has taken
	// the bytes.
	NoResponse bool
	// CoordinatorKind and CoordinatorKey name the group or transactional id whose coordinator the call is for, and
	// Moved reports whether the call's partitions have other leaders. If a broker is silent, its connection is closed
	// before the timeout once all its calls belong to another one. A call with neither does when its broker has left the
	// metadata. Moved may run at any time before Done. It must not block, and may call only Client.Topology.
	CoordinatorKind int8
	CoordinatorKey  string
	Moved           func() bool
	// TransactionalID is set if the broker may ask the coordinator of that id before it responds (KIP-890). A healthy
	// broker waits 30 s for a silent coordinator. So if the call is late, its connection is also closed once the
	// coordinator's broker has left the metadata.
	TransactionalID string
	// Done receives the reply, exactly once. It runs on the connection's reader goroutine after a response, on its
	// writer goroutine after a failure, or inside Issue if the call is rejected at once. It must not block, but may
	// call Issue.
	//
	// The calls of one connection complete in the order in which they were issued. The exceptions are calls that are
	// rejected at once, and calls that time out before they are written.
	Done func(Reply)

	State CallState // private to package client
}

// CallState is what package client knows of a call between Issue and Done.
type CallState struct {
	Deadline    time.Time
	Correlation int32
	Version     int16
	Refs        bool   // the socket reads from the caller's buffers
	Size        int    // on the wire
	Write       uint64 // number of the socket write that contained it
	Start       int64  // its offset in that write
	Responded   int64  // bytes of the link's requests that had their responses when it was written
	Unordered   bool   // a later call may overtake it on another connection
	Overdue     bool   // its caller's deadline has passed

	// With Call.TransactionalID, the brokers that may coordinate that id, or -1. The first is from the cache at Issue. The
	// cache may be old, so the second is from a lookup when the call became late.
	Cached, LookedUp int32
}

// Reply is the outcome of a Call.
type Reply struct {
	// Version is the API version that was used, or zero if nothing was sent.
	Version int16
	// Body is the response without its header. The receiver owns it.
	Body []byte
	// Err is nil if a response arrived or, with NoResponse, if the bytes were written.
	Err error
	// Written reports that bytes of the request may have reached the broker. If it is false, the request had no effect.
	Written bool
	// Latency is the time from the write to the response, or zero without one.
	Latency time.Duration
	// Held is how long the client held the response until the request's write had finished. Subtract it from the
	// throttle time, which counts from the response's arrival.
	Held time.Duration
	// Size is how many bytes the request had on the wire.
	Size int
	// Window is what the connection has measured: towards the broker for the purpose Produce, otherwise from it. It is
	// set if Written is.
	Window window.Window
}

// Vec builds a request body for a vectored write. Small parts are appended to one buffer. Large parts are referred to
// and not copied.
type Vec struct {
	// B is the buffer small parts are appended to: v.B = wire.AppendInt32(v.B, n).
	B []byte
	// Refs are the large parts, and Size is their total length. Only package client uses them.
	Refs []VecRef
	Size int
}

// VecRef is a large part and its position in B.
type VecRef struct {
	At   int
	Part []byte
}

// refMin is the smallest part that gets its own entry in a vectored write. Copying a smaller one is cheaper.
const refMin = 1 << 10

// Ref adds a part that belongs to the call until Done has run. It is not copied unless it is small.
func (v *Vec) Ref(part []byte) {
	if len(part) < refMin {
		v.B = append(v.B, part...)
		return
	}
	v.Refs = append(v.Refs, VecRef{At: len(v.B), Part: part})
	v.Size += len(part)
}

// Len is the size of the body so far, in bytes.
func (v *Vec) Len() int { return len(v.B) + v.Size }
