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
	// ErrClosed is what requests get that a Channel has not answered when it closes, and all that come later.
	ErrClosed = errors.New("channel: closed")
	// ErrLost means that the connection ended after the request was sent and before the answer came. It may have taken effect.
	ErrLost = errors.New("channel: the connection ended before the answer")
	// ErrTimeout means that there was no answer in time. The request may have taken effect.
	ErrTimeout = errors.New("channel: no answer in time")
	// ErrLogin means that the other side does not take this node for who it says it is, or speaks another security protocol. Nothing was sent.
	ErrLogin = errors.New("channel: cannot log in")
	// ErrFull means that too many requests wait for the node already (Options.Queue). Nothing was sent.
	ErrFull = errors.New("channel: too many requests wait for the node")
)

// A Node is where requests go. Two nodes with different addresses have nothing in common, also if their ids are the same.
type Node struct {
	ID   int32  // who has to be there; negative: not known yet
	Addr string // host:port of the listener
}

func (n Node) String() string {
	if n.ID < 0 {
		return n.Addr
	}
	return fmt.Sprintf("node %d at %s", n.ID, n.Addr)
}

// Options say how a Channel reaches others. Only Dial must be set.
type Options struct {
	// Dial opens a connection.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Login is how this node shows the others who it is. The zero value is for listeners that do not ask.
	Login Login
	// ClientID is the client id of the requests: the number of this node, as with Apache Kafka.
	ClientID string
	// ClusterID is checked by the other side, together with the node's id, if it can do that. Empty: not checked.
	ClusterID string
	// Connections is the largest number of connections to one node. Default: 4.
	Connections int
	// Queue is how many requests may wait for one node. Default: 1,000.
	Queue int
	// MaxIdle is for how long a connection may rest before it is closed. Default: 1 minute.
	MaxIdle time.Duration
	// DialTimeout is the most that a new connection may take until it knows the other side's versions. Default: 10 s.
	DialTimeout time.Duration
	// Backoff is the first pause after a node could not be reached. It doubles up to ten times that. Default: 50 ms.
	Backoff time.Duration
	// MaxResponseBytes bounds one answer. Default: 100 MiB.
	MaxResponseBytes int
	// Watch is shared with the other Channels of the node. Nil: one of its own.
	Watch *Watch
	// Patient leaves a connection open that waits for a response when another one to the node is found dead. It is for requests that
	// must not be sent twice without need, or have a short timeout anyway.
	Patient bool
	Logger  *slog.Logger // nil: silent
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
	ctx  context.Context // ends with Close, and the connections that are being opened with it
	stop context.CancelFunc
	work sync.WaitGroup // lines, and the functions that take answers

	mu     sync.Mutex // of everything below, and of all peers, lines and calls
	closed bool
	peers  []*peer
	barred error // see Barred
}

// Barred returns why another node refuses to deal with this one: an error that matches ErrLogin, nil after any other answer.
func (c *Channel) Barred() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.barred
}

// bar notes a refusal of a node, or nil for an answer. Requests are repeated for ever, so a refusal is logged once: when it comes the
// second time. A node that stops or starts may close one connection, too.
func (c *Channel) bar(p *peer, err error) {
	c.mu.Lock()
	c.barred = err
	if p.refusals++; err == nil || p.refusal == nil || p.refusal.Error() != err.Error() {
		p.refusals = 1
	}
	p.refusal = err
	news := p.refusals == 2
	c.mu.Unlock()
	if news {
		c.o.Logger.Warn("another node does not deal with this one, which tries it again and again", "err", err)
	}
}

// New returns a Channel. It connects to nobody until there is a request.
func New(o Options) *Channel {
	o.complete()
	c := &Channel{o: o}
	c.ctx, c.stop = context.WithCancel(context.Background())
	o.Watch.add(c)
	return c
}

// A call is a request on its way. Whoever sets over, with the Channel's lock, answers it.
type call struct {
	p       *peer // where it goes
	req     message.Request
	timeout time.Duration
	done    func(message.Response, error)
	timer   *time.Timer
	line    *line // that carries it; nil while it waits
	over    bool

	end, sent time.Time // of its timeout; when a line took it
	alarm     time.Time // of timer, once a line has taken it
	heard     int64     // of its line, when the timer was set
}

// Send sends req to a node, in the newest version that both sides know, and returns at once. done runs once, on another
// goroutine: with the answer, or with an error when there is none in time. req must not be changed until then.
//
// Errors: wire.ErrUnsupportedVersion when there is no common version, or it has no place for a field of req; ErrLost, ErrTimeout,
// ErrFull, ErrClosed; and those of Dial.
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

// finish answers a call, unless somebody has already. The lock is held.
func (c *Channel) finish(k *call, resp message.Response, err error) {
	if k.over {
		return
	}
	k.over = true
	if k.timer != nil {
		k.timer.Stop()
	}
	c.work.Go(func() { k.done(resp, err) }) // ends with done
}

// peer returns what is known of a node. Nodes that nobody uses any more are forgotten on the way. The lock is held.
func (c *Channel) peer(n Node) *peer {
	for _, p := range c.peers {
		if p.node == n {
			return p
		}
	}
	now := time.Now()
	c.peers = slices.DeleteFunc(c.peers, func(p *peer) bool { return len(p.lines) == 0 && len(p.waiting) == 0 && now.Sub(p.retry) >= c.o.MaxIdle })
	p := &peer{c: c, node: n}
	c.peers = append(c.peers, p)
	return p
}

// HangUp closes the connections to a node. Requests that it has not answered get ErrLost.
func (c *Channel) HangUp(n Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if p.node != n {
			continue
		}
		for _, k := range p.waiting {
			c.finish(k, nil, ErrLost)
		}
		p.waiting = nil
		for _, l := range p.lines {
			l.hangUp()
		}
	}
}

// Close closes all connections, answers all who wait with ErrClosed, and returns when their functions have.
func (c *Channel) Close() error {
	c.mu.Lock()
	c.closed = true
	for _, p := range c.peers {
		for _, k := range p.waiting {
			c.finish(k, nil, ErrClosed)
		}
		p.waiting = nil
		for _, l := range p.lines {
			if l.call != nil {
				c.finish(l.call, nil, ErrClosed)
			}
			l.hangUp()
		}
	}
	c.mu.Unlock()
	c.stop() // now that all who waited know why
	c.o.Watch.closed()
	c.work.Wait()
	return nil
}
