package channel

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Patience is for how long a request looks for an active controller that answers it, unless it says otherwise. Apache Kafka's
// brokers forward as long as that.
const Patience = time.Minute

// attemptTimeout is for how long one controller may think about a request (controller.socket.timeout.ms).
const attemptTimeout = 30 * time.Second

// A Local is the controller of this node.
type Local interface {
	// Submit carries out req and calls done once, from a goroutine of its own choice. The error is errcode.NotController, or wraps
	// it, when this node is not the active controller, or has ceased to be before req was committed.
	Submit(req message.Request, done func(message.Response, error))
}

// ControllerOptions say how a node finds the active controller.
type ControllerOptions struct {
	// NodeID is this node's id.
	NodeID int32
	// Local is this node's controller; nil for a node that is only a broker.
	Local Local
	// Active returns the active controller as this node's copy of the quorum knows it, with the address of its controller
	// listener. It is called often, from any goroutine, and must not wait. Nil: it is always Local.
	Active func() (node Node, known bool)
	// Channel is how other nodes are reached. It does not matter while Active is nil.
	Channel Options
	// Pause is how long to wait when the active controller is not known, or has refused. It begins with a sixteenth and doubles. Default:
	// 100 ms.
	Pause time.Duration
	// Queue is how many requests may look for a controller at a time. Default: 10,000.
	Queue int
}

// A Controller is the way to the active controller, which may be this node. Then a request is a Go call; else it goes over the
// network, and again when the controller has moved or the connection ended, until its time is over.
//
// As with Apache Kafka, a request may so be carried out twice: when the connection ended after the first time. The second
// answer of CreateTopics is then TOPIC_ALREADY_EXISTS.
type Controller struct {
	o       ControllerOptions
	own     *Channel // requests of this node; nil, as clients, when there is no other
	clients *Channel // forwarded ones, which must not hold up heartbeats

	mu      sync.Mutex
	closed  bool
	under   int           // requests under way
	asked   Node          // the controller that requests were sent to last
	waiting []*quest      // those that wait for a controller, oldest first
	pause   time.Duration // of the last ones
	timer   *time.Timer
}

// A quest is a request that looks for the active controller.
type quest struct {
	req     message.Request // for this node's controller
	frame   message.Request // for others: req itself, or the envelope around it
	through *Channel
	end     time.Time
	gone    func() error // why nobody waits for it any more, or nil; may be nil itself
	done    func(message.Response, error)
	asked   Node  // last
	why     error // it came to nothing
}

// NewController returns a Controller. It connects to nobody until there is a request for another node.
func NewController(o ControllerOptions) *Controller {
	def(&o.Pause, 100*time.Millisecond)
	def(&o.Queue, 10_000)
	c := &Controller{o: o}
	if o.Active != nil {
		c.own, c.clients = New(o.Channel), New(o.Channel)
	}
	return c
}

// Submit is Ask with the usual patience.
func (c *Controller) Submit(req message.Request, done func(message.Response, error)) {
	c.Ask(req, Patience, done)
}

// SubmitUntil is Submit, but the request is not sent again after ctx has ended. A node that comes back from a split does not repeat
// what its caller has given up long ago.
func (c *Controller) SubmitUntil(ctx context.Context, req message.Request, done func(message.Response, error)) {
	if c.o.Active == nil {
		c.o.Local.Submit(req, done)
		return
	}
	c.begin(&quest{req: req, frame: req, through: c.own, end: time.Now().Add(Patience), gone: ctx.Err, done: done})
}

// Ask takes a request of this node to the active controller. done runs once and must not block: with the answer, with
// errcode.RequestTimedOut when no controller answered in time, or with another error that repeating does not help against. req must
// not be changed until then.
//
// When the active controller is this node, timeout does not count, and done runs after this node follows what came of the request.
// Otherwise the change is committed, and this node learns of it a moment later.
func (c *Controller) Ask(req message.Request, timeout time.Duration, done func(message.Response, error)) {
	if c.o.Active == nil {
		c.o.Local.Submit(req, done)
		return
	}
	c.begin(&quest{req: req, frame: req, through: c.own, end: time.Now().Add(timeout), done: done})
}

// Forward is Ask for a request of a client. Another node gets it in an Envelope, and judges it as the client's.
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
	c.begin(&quest{req: req, frame: envelope, through: c.clients, end: time.Now().Add(Patience), done: unwrap})
}

func (c *Controller) begin(q *quest) {
	c.mu.Lock()
	var err error
	switch {
	case c.closed:
		err = ErrClosed
	case c.under >= c.o.Queue:
		err = fmt.Errorf("%w: %d requests look for the active controller", ErrFull, c.under)
	default:
		c.under++
	}
	c.mu.Unlock()
	if err != nil {
		q.done(nil, err)
		return
	}
	c.try(q)
}

// try asks whoever is the active controller now.
func (c *Controller) try(q *quest) {
	left := time.Until(q.end)
	to, known := c.o.Active()
	q.asked = to
	switch {
	case q.gone != nil && q.gone() != nil:
		c.finish(q, nil, q.gone())
	case left <= 0:
		c.finish(q, nil, fmt.Errorf("%w: no answer from an active controller: %w", errcode.RequestTimedOut, q.why))
	case !known:
		c.again(q, errors.New("there is none"))
	case to.ID == c.o.NodeID && c.o.Local != nil:
		c.o.Local.Submit(q.req, func(resp message.Response, err error) {
			if err != nil && !errors.Is(err, errcode.NotController) {
				c.finish(q, nil, err)
				return
			}
			c.answered(q, resp, err)
		})
	default:
		c.mu.Lock()
		c.asked = to
		c.mu.Unlock()
		q.through.Send(to, q.frame, min(left, attemptTimeout), func(resp message.Response, err error) { c.answered(q, resp, err) })
	}
}

// answered decides whether an outcome is the last one.
func (c *Controller) answered(q *quest, resp message.Response, err error) {
	switch {
	case err == nil && !Refused(resp), errors.Is(err, ErrClosed), errors.Is(err, ErrFull), errors.Is(err, wire.ErrUnsupportedVersion):
		c.finish(q, resp, err)
	case err == nil:
		c.again(q, errcode.NotController)
	default:
		c.again(q, err)
	}
}

func (c *Controller) finish(q *quest, resp message.Response, err error) {
	c.mu.Lock()
	c.under--
	c.pause = 0
	c.mu.Unlock()
	q.done(resp, err)
}

// again has a request wait for a moment, or for another controller if there is none yet.
func (c *Controller) again(q *quest, why error) {
	q.why = why
	asked := q.asked
	if now, known := c.o.Active(); known && now != asked {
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
		c.pause = min(max(2*c.pause, c.o.Pause/16), c.o.Pause)
		c.timer = time.AfterFunc(c.pause, c.Changed) // until Close
	}
	c.mu.Unlock()
	if now, known := c.o.Active(); known && now != asked { // Changed came before q waited
		c.Changed()
	}
}

// Changed has all requests that wait look for the active controller at once, and those that the last one has not answered: perhaps the
// network does not reach it any more. It is called when another node leads, and may be at any time; it does not wait.
func (c *Controller) Changed() {
	now, known := c.o.Active()
	c.mu.Lock()
	last := c.asked
	c.mu.Unlock()
	if known && now != last {
		c.own.HangUp(last)
		c.clients.HangUp(last)
	}
	for _, q := range c.takeWaiting() {
		c.try(q)
	}
}

func (c *Controller) takeWaiting() []*quest {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.waiting
	if c.waiting = nil; c.timer != nil {
		c.timer.Stop()
	}
	return all
}

// Close answers all who wait with ErrClosed, and ends all connections. Requests that this node's own controller has are its to answer.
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
