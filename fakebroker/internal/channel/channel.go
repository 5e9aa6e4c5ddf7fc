package channel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

var (
	// ErrClosed is the error of requests that are pending when the Channel closes, and of all later ones.
	ErrClosed = errors.New("channel: closed")
	// ErrLost means that the connection ended between request and response. The request may have taken effect.
	ErrLost = errors.New("channel: the connection ended before the response")
	// ErrTimeout means that no response came in time. The request may have taken effect.
	ErrTimeout = errors.New("channel: no response in time")
	// ErrLogin means that authentication failed, or that the peer uses another security protocol. Nothing was sent.
	ErrLogin = errors.New("channel: cannot log in")
	// ErrFull means that the node's queue is full (Options.Queue). Nothing was sent.
	ErrFull = errors.New("channel: too many requests wait for the node")
)

// A Node is the destination of requests. Nodes with different addresses are unrelated, even if their ids are equal.
type Node struct {
	ID   int32  // the expected node id; negative if unknown
	Addr string // host:port of the listener
}

func (n Node) String() string {
	if n.ID < 0 {
		return n.Addr
	}
	return fmt.Sprintf("node %d at %s", n.ID, n.Addr)
}

// Options configure a Channel. Only Dial is required.
type Options struct {
	// Dial opens a connection.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Login holds this node's credentials. The zero value suits listeners without authentication.
	Login Login
	// ClientID is the client id of the requests. As in Apache Kafka, it is this node's id.
	ClientID string
	// Connections is the largest number of connections to one node. Default: 4.
	Connections int
	// Queue is how many requests may wait for one node. Default: 1,000.
	Queue int
	// MaxIdle is how long a connection may be idle before it is closed. Default: 1 minute.
	MaxIdle time.Duration
	// DialTimeout limits connecting, authenticating and the ApiVersions exchange together. Default: 10 s.
	DialTimeout time.Duration
	// Backoff is the first pause after a node could not be reached. It doubles up to ten times that. Default: 50 ms.
	Backoff time.Duration
	// MaxResponseBytes limits the size of one response. Default: 100 MiB.
	MaxResponseBytes int
	// Watch is shared with the node's other Channels. If it is nil, the Channel creates its own.
	Watch *Watch
	// KeepInFlight keeps a connection with a request in flight open when another connection to the same node is found
	// dead. Use it for requests that should not be sent twice, or that have a short timeout anyway.
	KeepInFlight bool
	// ReuseFrames reads large responses into the memory of earlier ones. A response is then valid only until its
	// callback returns.
	ReuseFrames bool
	Logger      *slog.Logger // nil: no logging
}

func (o *Options) complete() {
	def(&o.Connections, 4)
	def(&o.Queue, 1000)
	def(&o.MaxIdle, time.Minute)
	def(&o.DialTimeout, 10*time.Second)
	def(&o.Backoff, 50*time.Millisecond)
	def(&o.MaxResponseBytes, 100<<20)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Watch == nil {
		o.Watch = NewWatch(o.Logger, slog.LevelInfo, o.DialTimeout)
	}
}

func def[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// A Channel sends requests to other nodes. Its methods may be called from any goroutine.
type Channel struct {
	o    Options
	ctx  context.Context // cancelled by Close, which aborts dials
	stop context.CancelFunc
	work sync.WaitGroup // goroutines of connections and callbacks

	buffers *buffers // nil without Options.ReuseFrames

	mu        sync.Mutex // protects the fields below, and all peers, connections and calls
	closed    bool
	peers     []*peer
	rejection error // see Rejection
}

// Rejection returns why another node rejects this one, as an error that matches ErrLogin. Any normal response resets it
// to nil.
func (c *Channel) Rejection() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rejection
}

// closingTime is how long closed connections may just be those of a node that stops or starts.
const closingTime = 100 * time.Millisecond

// recordRejection records that p rejected this node or, with a nil err, that it responded normally. Requests are
// retried forever, so a rejection is logged only once, when it has lasted for closingTime.
func (c *Channel) recordRejection(p *peer, err error) {
	c.mu.Lock()
	c.rejection = err
	shouldLog := false
	switch {
	case err == nil:
	case p.refusal == nil || p.refusal.Error() != err.Error():
		p.warnAt = time.Now().Add(closingTime)
	case !p.warnAt.IsZero() && time.Now().After(p.warnAt):
		p.warnAt = time.Time{}
		shouldLog = true
	}
	p.refusal = err
	c.mu.Unlock()
	if shouldLog {
		c.o.Logger.Warn("another node does not deal with this one, which tries it again and again", "err", err)
	}
}

// New returns a Channel. It opens no connection before the first request.
func New(o Options) *Channel {
	o.complete()
	c := &Channel{o: o}
	if o.ReuseFrames {
		c.buffers = new(buffers)
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	o.Watch.add(c)
	return c
}

// A call is a pending request. The goroutine that sets finished, under the Channel's lock, must run done.
type call struct {
	p          *peer // the destination
	req        message.Request
	timeout    time.Duration
	done       func(message.Response, error)
	timer      *time.Timer
	connection *connection // nil while the call is queued
	frame      []byte      // of the response, which points into it
	finished   bool

	end, sent time.Time // its deadline; when a connection took it
	alarm     time.Time // when timer fires, once a connection has the call
	readCount int64     // the connection's read count when timer was set
}

// Send sends req to a node, in the newest version that both sides support, and returns at once. done runs once, on
// another goroutine, with the response or an error. req must not be changed until then.
//
// The error is wire.ErrUnsupportedVersion if there is no common version or that version lacks a field that req sets.
// Other errors are ErrLost, ErrTimeout, ErrFull, ErrClosed and those of Dial.
func (c *Channel) Send(to Node, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		go done(nil, ErrClosed) // ends with done
		return
	}
	p := c.peer(to)
	k := &call{p: p, req: req, timeout: timeout, done: done, end: time.Now().Add(timeout)}
	if len(p.waiting) >= c.o.Queue {
		c.finish(k, nil, fmt.Errorf("%w: %d for %s", ErrFull, len(p.waiting), to))
		return
	}
	k.timer = time.AfterFunc(timeout, func() { c.timedOut(k) })
	p.add(k)
}

// finish runs the callback of k, unless k is already finished. c.mu must be held.
func (c *Channel) finish(k *call, resp message.Response, err error) {
	if k.finished {
		return
	}
	k.finished = true
	if k.timer != nil {
		k.timer.Stop()
	}
	frame := k.frame
	c.work.Go(func() { // ends with done
		k.done(resp, err)
		c.buffers.put(frame)
	})
}

// peer returns the state of a node, and creates it if needed. It then also removes unused peers. c.mu must be held.
func (c *Channel) peer(n Node) *peer {
	for _, p := range c.peers {
		if p.node == n {
			return p
		}
	}
	now := time.Now()
	c.peers = slices.DeleteFunc(c.peers, func(p *peer) bool { return len(p.conns) == 0 && len(p.waiting) == 0 && now.Sub(p.retry) >= c.o.MaxIdle })
	p := &peer{c: c, node: n}
	c.peers = append(c.peers, p)
	return p
}

// HangUp closes the connections to a node. Its pending requests fail with ErrLost.
func (c *Channel) HangUp(n Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if p.node != n {
			continue
		}
		p.failWaiting(ErrLost)
		for _, cn := range p.conns {
			cn.hangUp()
		}
	}
}

// Close closes all connections, fails pending requests with ErrClosed, and waits for their callbacks.
func (c *Channel) Close() error {
	c.mu.Lock()
	c.closed = true
	for _, p := range c.peers {
		p.failWaiting(ErrClosed)
		for _, cn := range p.conns {
			if cn.call != nil {
				c.finish(cn.call, nil, ErrClosed)
			}
			cn.hangUp()
		}
	}
	c.mu.Unlock()
	c.stop() // only now, so that pending calls fail with ErrClosed
	c.o.Watch.closed()
	c.work.Wait()
	return nil
}
