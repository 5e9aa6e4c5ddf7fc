package machine

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// Sent is a request that was passed to the socket and waits for its response.
type Sent[T any] struct {
	CorrelationID int32
	Key           wire.Key
	Version       int16
	At            time.Time // when it was passed to the socket
	Deadline      time.Time
	Value         T // the driver's data for the request
}

// Inflight is the queue of requests that wait for a response on one connection. A broker responds in order, so a
// response must match the oldest request. Any other correlation id means that the stream is out of sync, and the
// connection must be closed.
//
//	Send                      appends a request
//	Answer                    removes the oldest request, or returns an error if the response does not match it
//	Deadline, Expired, Idle   say when to check for timeouts, and what has timed out
//	Drain                     removes the remaining requests, oldest first, after the connection has closed
type Inflight[T any] struct {
	// MaxIdle is how long the connection may stay without a request; zero or less keeps it for ever.
	MaxIdle time.Duration

	ring   []Sent[T] // its length is a power of two
	head   int
	n      int
	next   int32
	active time.Time
}

// Started sets the moment from which idleness counts and the first correlation id.
func (f *Inflight[T]) Started(now time.Time, firstCorrelationID int32) {
	f.active, f.next = now, firstCorrelationID
}

// Len returns how many requests wait for a response.
func (f *Inflight[T]) Len() int { return f.n }

// Correlation gives the next correlation id. It is taken before the request is encoded; a request that fails to
// encode wastes it, which does no harm.
func (f *Inflight[T]) Correlation() int32 {
	id := f.next
	f.next = (f.next + 1) & 0x7fffffff // negative ids are legal but no client sends them
	return id
}

// Send puts a request at the end of the queue.
func (f *Inflight[T]) Send(s Sent[T]) {
	if f.n == len(f.ring) {
		f.grow()
	}
	*f.at(f.n) = s
	f.n++
	f.active = s.At
}

func (f *Inflight[T]) grow() {
	ring := make([]Sent[T], max(8, 2*len(f.ring)))
	for i := range f.n {
		ring[i] = *f.at(i)
	}
	f.ring, f.head = ring, 0
}

// Touch resets the idle time, for a request that gets no response.
func (f *Inflight[T]) Touch(now time.Time) { f.active = now }

// Postpone gives every waiting request d more time. A broker that throttles reads none of them meanwhile.
func (f *Inflight[T]) Postpone(d time.Duration) {
	for i := range f.n {
		f.at(i).Deadline = f.at(i).Deadline.Add(d)
	}
}

// Answer removes and returns the oldest request, if a response with this correlation id matches it.
func (f *Inflight[T]) Answer(now time.Time, correlationID int32) (Sent[T], error) {
	if f.n == 0 {
		return Sent[T]{}, &CorrelationError{Got: correlationID, None: true}
	}
	s := &f.ring[f.head]
	if s.CorrelationID != correlationID {
		return Sent[T]{}, &CorrelationError{Want: s.CorrelationID, Got: correlationID, Key: s.Key}
	}
	f.active = now
	return f.pop(), nil
}

// Oldest returns the request that the next response must match. ok is false if the queue is empty.
func (f *Inflight[T]) Oldest() (s Sent[T], ok bool) {
	if f.n == 0 {
		return s, false
	}
	return f.ring[f.head], true
}

// Values returns the Value of each request, oldest first.
func (f *Inflight[T]) Values() []T {
	values := make([]T, f.n)
	for i := range values {
		values[i] = f.at(i).Value
	}
	return values
}

func (f *Inflight[T]) pop() Sent[T] {
	s := f.ring[f.head]
	f.ring[f.head] = Sent[T]{} // let go of the driver's value
	f.head = (f.head + 1) & (len(f.ring) - 1)
	f.n--
	return s
}

// Drain removes and returns the oldest request without a response.
func (f *Inflight[T]) Drain() (Sent[T], bool) {
	if f.n == 0 {
		return Sent[T]{}, false
	}
	return f.pop(), true
}

// Deadline returns the earliest time at which Expired or Idle can become true, or zero for never.
func (f *Inflight[T]) Deadline() time.Time {
	if f.n == 0 {
		if f.MaxIdle <= 0 {
			return time.Time{}
		}
		return f.active.Add(f.MaxIdle)
	}
	first := f.at(0).Deadline
	for i := 1; i < f.n; i++ {
		if d := f.at(i).Deadline; d.Before(first) {
			first = d
		}
	}
	return first
}

// Expired is the oldest request whose deadline has passed.
func (f *Inflight[T]) Expired(now time.Time) (Sent[T], bool) {
	for i := range f.n {
		if s := f.at(i); !s.Deadline.After(now) {
			return *s, true
		}
	}
	return Sent[T]{}, false
}

// Idle reports whether the connection has had no request or response for MaxIdle.
func (f *Inflight[T]) Idle(now time.Time) bool {
	return f.n == 0 && f.MaxIdle > 0 && !now.Before(f.active.Add(f.MaxIdle))
}

func (f *Inflight[T]) at(i int) *Sent[T] { return &f.ring[(f.head+i)&(len(f.ring)-1)] }

// CorrelationError is a response whose correlation id does not match the oldest request in flight.
type CorrelationError struct {
	Want, Got int32
	Key       wire.Key
	None      bool // no request was waiting
}

// Error names the id that came and the one that was due.
func (e *CorrelationError) Error() string {
	if e.None {
		return fmt.Sprintf("response with correlation id %d came though no request waits", e.Got)
	}
	return fmt.Sprintf("response has correlation id %d, the oldest request (%v) has %d", e.Got, e.Key, e.Want)
}
