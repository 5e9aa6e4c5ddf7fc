package network

import (
	"sync/atomic"
	"time"
)

// Handler processes request frames. The server implements it.
type Handler interface {
	// Handle runs on the connection's goroutine and holds one of the num.io.threads slots. It must lead to exactly one
	// call of x.Complete, Skip or Fail, now or later, from any goroutine. It may block on disk. To wait for other
	// requests, as a delayed fetch does, it must return and complete x later. Otherwise it keeps its slot for a second.
	Handle(x *Exchange)
	// Sent is called on the connection's goroutine after a response was written or skipped.
	Sent(x *Exchange)
}

// An Exchange is one request frame and its pending response. The connection reuses it, so the Handler must not use it
// after completing it.
type Exchange struct {
	Conn *Conn
	// Responded is an optional counter that Handle may set. It is incremented before the response is written, so a
	// client that has the response also sees the count. Handler.Sent cannot guarantee that. The increment is undone if
	// Sent will not be called.
	Responded *atomic.Int64
	// Frame is the request without its size prefix. It aliases the connection's read buffer and is valid until the
	// exchange is completed.
	Frame []byte
	// Timing is filled in as the exchange proceeds; the server reads it in Sent.
	Timing Timing
	// Tag carries the Handler's own data from Handle to Sent.
	Tag any
	// Throttle is how long the connection stays muted after the response, because the client exceeded a quota
	// (KIP-219). The Handler sets it before the response is written.
	Throttle time.Duration

	response  Response
	resume    func()
	outcome   outcome
	completed time.Time
	done      chan struct{} // capacity 1; signals that the exchange is finished
	finished  atomic.Bool
	orphan    bool        // created by Orphan: the response is discarded
	left      atomic.Bool // the connection has ended and no longer waits
	working   atomic.Bool // Handle is running, so finish need not read the clock
}

type outcome uint8

const (
	outcomeRespond      outcome = iota // write the response
	outcomeSkip                        // acks=0: no bytes, read the next frame
	outcomeClose                       // close the connection
	outcomeRespondClose                // write the response, then close
	outcomeResume                      // take a slot again and run resume
)

// Timing splits a request's life as Apache Kafka's request metrics do.
type Timing struct {
	Received time.Time     // when the last byte of the frame was read
	Queue    time.Duration // waiting for a handler slot (RequestQueueTimeMs)
	Local    time.Duration // in the handler (LocalTimeMs)
	Remote   time.Duration // waiting in purgatory (RemoteTimeMs)
	Throttle time.Duration // muted for a quota (ThrottleTimeMs)
	Response time.Duration // completed, but not yet picked up by the connection (ResponseQueueTimeMs)
	Send     time.Duration // encoding and writing (ResponseSendTimeMs)

	RequestBytes, ResponseBytes int
}

// A Response is encoded on the connection's goroutine. The goroutine that completes a delayed request therefore does
// not pay for the encoding.
type Response interface {
	// AppendTo appends header and body to dst. Stored bytes that should not be copied are returned as splices, in
	// ascending order of At. An error closes the connection.
	AppendTo(dst []byte) ([]byte, []Splice, error)
}

// A Splice stands for bytes that go out between dst[:At] and dst[At:] without passing through dst.
type Splice struct {
	At int
	// Bytes are sent as they are; they must stay unchanged for ever (stored batches do).
	Bytes [][]byte
	// File, when set, is sent instead of Bytes: N bytes from Pos, by sendfile where the connection allows.
	File FileRegion
}

// Complete finishes the exchange with a response. It never blocks.
func (x *Exchange) Complete(a Response) { x.finish(outcomeRespond, a) }

// CompleteAndClose sends a response and then closes the connection, as after a failed authentication. reason is logged.
func (x *Exchange) CompleteAndClose(a Response, reason error) {
	x.Conn.reason.CompareAndSwap(nil, &reason)
	x.finish(outcomeRespondClose, a)
}

// Skip finishes the exchange without a response, for Produce with acks=0.
func (x *Exchange) Skip() { x.finish(outcomeSkip, nil) }

// Fail ends the exchange by closing its connection; reason is logged with the peer's address.
func (x *Exchange) Fail(reason error) {
	x.Conn.reason.CompareAndSwap(nil, &reason)
	x.finish(outcomeClose, nil)
}

// Resume makes the connection's goroutine take a handler slot again and run next. next must complete the exchange, now
// or later. An append or a timer calls Resume to end a wait. The remaining work, such as the second read of a delayed
// fetch, then runs on the connection that requested it.
func (x *Exchange) Resume(next func()) {
	x.resume = next
	x.finish(outcomeResume, nil)
}

// Orphan returns a detached exchange, as if c had read frame. It lets the Handler process a request whose connection
// has ended. The response is discarded, and a function passed to Resume does not run.
func Orphan(c *Conn, frame []byte) *Exchange {
	now := time.Now()
	return &Exchange{Conn: c, Frame: frame, Timing: Timing{Received: now, RequestBytes: len(frame) + 4}, orphan: true}
}

func (x *Exchange) finish(f outcome, a Response) {
	if x.finished.Swap(true) {
		panic("network: exchange completed twice")
	}
	if x.orphan {
		release(a)
		return
	}
	x.response = a
	x.outcome = f
	x.completed = time.Time{}
	if !x.working.Load() {
		x.completed = time.Now()
	}
	x.done <- struct{}{}
	if x.left.Load() {
		x.discard()
	}
}

// leave is called when the connection stops waiting. It releases the response, whether that is ready or comes later.
func (x *Exchange) leave() {
	x.left.Store(true)
	x.discard()
}

// discard releases the response if it is ready. Both leave and finish call it, and exactly one of them finds it.
func (x *Exchange) discard() {
	select {
	case <-x.done:
		release(x.response)
	default:
	}
}

func release(a Response) {
	if held, ok := a.(Releaser); ok {
		held.Release()
	}
}
