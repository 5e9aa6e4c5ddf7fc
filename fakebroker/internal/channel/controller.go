package channel

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// DefaultTimeout is how long a request is retried until an active controller responds. Apache Kafka's brokers use the
// same limit for forwarding.
const DefaultTimeout = time.Minute

// attemptTimeout limits one attempt at one controller (controller.socket.timeout.ms).
const attemptTimeout = 30 * time.Second

// A Local is the controller of this node.
type Local interface {
	// Submit executes req and calls done once, from any goroutine. The error matches errcode.NotController if this node
	// is not the active controller, or loses that role before req is committed.
	Submit(req message.Request, done func(message.Response, error))
}

// ControllerOptions say how a node finds the active controller.
type ControllerOptions struct {
	// NodeID is this node's id.
	NodeID int32
	// Local is this node's controller; nil for a node that is only a broker.
	Local Local
	// Active returns the active controller as this node knows it, with the address of its controller listener. It is
	// called often, from any goroutine, and must not block. If Active is nil, Local is always the active controller.
	Active func() (node Node, known bool)
	// Channel configures the connections to other nodes. It is unused if Active is nil.
	Channel Options
	// Pause is the longest backoff when the active controller is unknown or has refused. The backoff starts at a
	// sixteenth of it and doubles. Default: 100 ms.
	Pause time.Duration
	// Queue limits the number of pending requests. Default: 10,000.
	Queue int
}

// A Controller sends requests to the active controller. If that is this node, a request is a function call. Otherwise
// it goes over the network. It is retried until its timeout when the controller changes or the connection ends.
//
// As in Apache Kafka, a retry after a lost connection may execute a request twice. The second CreateTopics then returns
// TOPIC_ALREADY_EXISTS.
type Controller struct {
	o       ControllerOptions
	own     *Channel // for this node's requests; nil, like clients, on a single node
	clients *Channel // for forwarded requests, which must not delay heartbeats

	mu      sync.Mutex
	closed  bool
	pending int               // requests that are not finished
	target  Node              // the controller that was sent the last request
	waiting []*controllerCall // requests that wait for a retry, oldest first
	pauses  int               // since the last request that was finished
	timer   *time.Timer
}

// A controllerCall is a request for the active controller, with its retry state.
type controllerCall struct {
	req       message.Request // for this node's controller
	frame     message.Request // for a remote one: req itself, or its Envelope
	through   *Channel
	end       time.Time
	cancelled func() error // optional; returns an error once the caller has given up
	done      func(message.Response, error)
	target    Node  // of the last attempt
	lastErr   error // why the last attempt failed
}

// NewController returns a Controller. It opens no connection before the first request for another node.
func NewController(o ControllerOptions) *Controller {
	def(&o.Pause, 100*time.Millisecond)
	def(&o.Queue, 10_000)
	c := &Controller{o: o}
	if o.Active != nil {
		c.own, c.clients = New(o.Channel), New(o.Channel)
	}
	return c
}

// Submit sends a request of this node to the active controller. done runs once and must not block. It gets the
// response, errcode.RequestTimedOut if no controller responded within DefaultTimeout, or another non-retriable error.
// req must not be changed until then.
//
// If this node is the active controller, there is no timeout, and done runs after this node has applied the change.
// Otherwise the change is committed when done runs, and this node applies it shortly afterwards.
func (c *Controller) Submit(req message.Request, done func(message.Response, error)) {
	c.SubmitUntil(context.Background(), req, done)
}

// SubmitUntil is like Submit, but stops retrying when ctx ends. After a network partition the node then does not resend
// requests that their callers gave up long ago.
func (c *Controller) SubmitUntil(ctx context.Context, req message.Request, done func(message.Response, error)) {
	if c.o.Active == nil {
		c.o.Local.Submit(req, done)
		return
	}
	c.begin(&controllerCall{req: req, frame: req, through: c.own, end: time.Now().Add(DefaultTimeout), cancelled: ctx.Err, done: done})
}

// Forward is Submit for a client's request. A remote controller receives it in an Envelope, and authorizes it as that
// client.
func (c *Controller) Forward(from Client, req message.Request, done func(message.Response, error)) {
	if c.o.Active == nil {
		c.o.Local.Submit(req, done)
		return
	}
	envelope, err := from.wrap(req)
	if err != nil {
		done(nil, err)
		return
	}
	unwrap := func(resp message.Response, err error) {
		if e, ok := resp.(*message.EnvelopeResponse); ok {
			resp, err = from.unwrap(req, e)
		}
		done(resp, err)
	}
	c.begin(&controllerCall{req: req, frame: envelope, through: c.clients, end: time.Now().Add(DefaultTimeout), done: unwrap})
}

func (c *Controller) begin(q *controllerCall) {
	c.mu.Lock()
	var err error
	switch {
	case c.closed:
		err = ErrClosed
	case c.pending >= c.o.Queue:
		err = fmt.Errorf("%w: %d requests look for the active controller", ErrFull, c.pending)
	default:
		c.pending++
	}
	c.mu.Unlock()
	if err != nil {
		q.done(nil, err)
		return
	}
	c.try(q)
}

// try sends q to the current active controller.
func (c *Controller) try(q *controllerCall) {
	left := time.Until(q.end)
	to, known := c.o.Active()
	q.target = to
	switch {
	case q.cancelled != nil && q.cancelled() != nil:
		c.finish(q, nil, q.cancelled())
	case left <= 0:
		err := fmt.Errorf("%w: no response from an active controller: %w", errcode.RequestTimedOut, q.lastErr)
		c.finish(q, nil, err)
	case !known:
		c.retry(q, errors.New("there is none"))
	case to.ID == c.o.NodeID && c.o.Local != nil:
		c.o.Local.Submit(q.req, func(resp message.Response, err error) {
			if err != nil && !errors.Is(err, errcode.NotController) {
				c.finish(q, nil, err)
				return
			}
			c.handleResult(q, resp, err)
		})
	default:
		c.mu.Lock()
		c.target = to
		c.mu.Unlock()
		q.through.Send(to, q.frame, min(left, attemptTimeout), func(resp message.Response, err error) { c.handleResult(q, resp, err) })
	}
}

// handleResult finishes q or schedules a retry.
func (c *Controller) handleResult(q *controllerCall, resp message.Response, err error) {
	switch {
	case err == nil && !Refused(resp), errors.Is(err, ErrClosed), errors.Is(err, ErrFull), errors.Is(err, wire.ErrUnsupportedVersion):
		c.finish(q, resp, err)
	case err == nil:
		c.retry(q, errcode.NotController)
	default:
		c.retry(q, err)
	}
}

func (c *Controller) finish(q *controllerCall, resp message.Response, err error) {
	c.mu.Lock()
	c.pending--
	c.pauses = 0
	c.mu.Unlock()
	q.done(resp, err)
}

// retry sends q again at once if the active controller has changed, and otherwise after a backoff.
func (c *Controller) retry(q *controllerCall, lastErr error) {
	q.lastErr = lastErr
	target := q.target
	if now, known := c.o.Active(); known && now != target {
		c.try(q)
		return
	}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		c.finish(q, nil, ErrClosed)
		return
	}
	c.waiting = append(c.waiting, q)
	if len(c.waiting) == 1 {
		c.pauses++
		backoff := wait.Backoff{First: c.o.Pause / 16, Most: c.o.Pause}
		c.timer = time.AfterFunc(backoff.After(c.pauses), c.Changed) // until Close
	}
	c.mu.Unlock()
	if now, known := c.o.Active(); known && now != target { // Changed ran before q was queued
		c.Changed()
	}
}

// Changed retries all waiting requests at once. If the active controller has changed, it also retries those in flight
// to the old one, which may be unreachable. Call it when the quorum has a new leader. Extra calls are harmless, and it
// does not block.
func (c *Controller) Changed() {
	now, known := c.o.Active()
	c.mu.Lock()
	last := c.target
	c.mu.Unlock()
	if known && now != last {
		c.own.HangUp(last)
		c.clients.HangUp(last)
	}
	for _, q := range c.takeWaiting() {
		c.try(q)
	}
}

func (c *Controller) takeWaiting() []*controllerCall {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.waiting
	c.waiting = nil
	if c.timer != nil {
		c.timer.Stop()
	}
	return all
}

// Close fails waiting requests with ErrClosed and closes all connections. The local controller finishes the requests
// that it already has.
func (c *Controller) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	for _, q := range c.takeWaiting() {
		c.finish(q, nil, ErrClosed)
	}
	if c.o.Active == nil {
		return nil
	}
	return errors.Join(c.own.Close(), c.clients.Close())
}
