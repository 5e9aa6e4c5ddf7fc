package client

import (
	"context"
	"crypto/tls"
	"errors"
	"github.com/ottla-kafka/ottla/client/internal/door"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
)

// Secret is a password or key that never prints.
type Secret = sasl.Secret

// Client connects to one cluster. Any number of producers, consumers and other roles share it. Its methods are safe for
// concurrent use.
type Client struct {
	cfg        *Config // a pointer: fmt does not follow it, and so prints no secret
	log        *slog.Logger
	tls        func() *tls.Config // for the next connection
	writeLimit time.Duration
	traffic    traffic
	usages     usages
	meter      door.Meter
	budget     *door.Budget

	roles   roles
	outages outages
	probes  probes
	hellos  hellos
	life    lifetime
	ctx     context.Context // of the client's own goroutines; ends with Close
	cancel  context.CancelFunc

	meta      metadata
	coords    coordinators
	telemetry telemetry

	features atomic.Pointer[machine.Features] // nil until a broker has told of any
	loggedIn atomic.Bool                      // a broker has accepted a login

	linksMu sync.RWMutex
	links   map[linkKey]*link
	working map[*link]int // see attend
	lanes   atomic.Uint32 // made so far

	randMu sync.Mutex
	rand   machine.Rand
}

// New makes a client. It does not connect; the first call that needs a broker does. The error lists everything that is wrong
// with the configuration, as errors.Join of *FieldError.
func New(opts ...Option) (*Client, error) {
	cfg := DefaultConfig()
	for _, opt := range opts {
		if opt != nil {
			opt(&cfg)
		}
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	c := &Client{cfg: &cfg, log: cfg.Logger, budget: door.NewBudget(cfg.MemoryBudget), links: make(map[linkKey]*link), working: make(map[*link]int)}
	if c.log == nil {
		c.log = slog.New(warnings{slog.Default().Handler()})
	}
	c.outages.log = c.log
	c.tls = func() *tls.Config { return cfg.TLS }
	if cfg.Security.UsesTLS() && cfg.TLS == nil {
		files, err := watchTLS(&cfg.SSL, c.log)
		if err != nil {
			return nil, err
		}
		c.tls = files.config
	}
	c.writeLimit = min(cfg.WriteTimeout, cfg.RequestTimeout)
	seed := cfg.Seed
	if seed == 0 {
		seed = rand.Uint64()
	}
	c.rand = machine.NewRand(seed)
	c.life.gone = make(chan struct{})
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.meta.init(c)
	c.telemetry.init(c)
	c.coords.nodes = make(map[coordKey]int32)
	for _, w := range cfg.Lint() {
		c.log.Warn("kafka: configuration: " + w)
	}
	return c, nil
}

// Close closes everything on the client, then its connections. It takes at most CloseTimeout (30 s). See Shutdown.
func (c *Client) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.CloseTimeout)
	defer cancel()
	return c.Shutdown(ctx)
}

// Shutdown closes the producers, consumers, group members and transactional sessions on the client, then its connections.
// Consumers and members come first, then sessions, then producers, so that a consumer's handlers can still send.
// Each kind has an equal share of the time that ctx leaves. Shutdown returns when every goroutine of the client has ended,
// or with context.Cause(ctx) when ctx ends first; connections are closed then too. The error joins those of the roles,
// which say what was lost. Calls under way end with ErrClosed. Shutdown may be called again, also at the same time.
func (c *Client) Shutdown(ctx context.Context) error {
	lost := c.roles.shutDown(ctx)
	c.telemetry.last(ctx)
	if c.life.close() {
		c.cancel()
		for _, l := range c.atWork() {
			l.close()
		}
	}
	late := c.life.wait(ctx)
	if errors.Is(lost, late) { // it says already that the time is over
		return lost
	}
	return errors.Join(lost, late)
}

// attend counts the goroutines of a link: one more when it begins, before it looks at c.ctx, one less when it ends. A
// lane that was freed is at work until its last answer, and found here alone.
func (c *Client) attend(l *link, by int) {
	c.linksMu.Lock()
	defer c.linksMu.Unlock()
	if c.working[l] += by; c.working[l] == 0 {
		delete(c.working, l)
	}
}

func (c *Client) atWork() []*link {
	c.linksMu.RLock()
	defer c.linksMu.RUnlock()
	return slices.Collect(maps.Keys(c.working))
}

// closing is closed when Close has been called.
func (c *Client) closing() <-chan struct{} { return c.ctx.Done() }

// Config returns a copy of the configuration.
func (c *Client) Config() Config { return *c.cfg }

// Logger returns the logger that the client writes to. It is never nil.
func (c *Client) Logger() *slog.Logger { return c.log }

// issue sends one request to one broker, once. It does not block: the outcome goes to call.Done. Calls of one
// broker and purpose are written in the order in which they are issued, and pipelined.
func (c *Client) issue(broker int32, p door.Purpose, call *door.Call) {
	l, err := c.link(broker, p)
	if err != nil {
		c.newLink(broker, p).refuse(call, err) // a link only to word the error
		return
	}
	l.issue(call)
}

// link finds or makes the link; not when the broker is not known or the client is closed.
func (c *Client) link(broker int32, p door.Purpose) (*link, error) {
	key := linkKey{broker, p}
	c.linksMu.RLock()
	l := c.links[key]
	c.linksMu.RUnlock()
	if l != nil {
		return l, nil
	}
	if c.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if _, err := c.addrOf(broker); err != nil {
		return nil, err
	}
	c.linksMu.Lock()
	defer c.linksMu.Unlock()
	if l = c.links[key]; l == nil {
		l = c.newLink(broker, p)
		c.links[key] = l
	}
	return l, nil
}

func (c *Client) allLinks() []*link {
	c.linksMu.RLock()
	defer c.linksMu.RUnlock()
	out := make([]*link, 0, len(c.links))
	for _, l := range c.links {
		out = append(out, l)
	}
	return out
}

// existing is the link if there is one.
func (c *Client) existing(broker int32, p door.Purpose) *link {
	c.linksMu.RLock()
	defer c.linksMu.RUnlock()
	return c.links[linkKey{broker, p}]
}

// adoptSeeds gives the links to seeds the ids that metadata has for their addresses, so that there are not two
// connections to one broker. A seed that is no broker's address (a load balancer, another name of a host) is
// retired: from now on there are better addresses.
func (c *Client) adoptSeeds(top *Topology) {
	byAddr := make(map[string]int32, len(top.Brokers))
	for id, n := range top.Brokers {
		byAddr[n.Addr()] = id
	}
	var retired []*link
	c.linksMu.Lock()
	for i, seed := range c.cfg.Seeds {
		for p := range door.Purposes {
			l := c.links[linkKey{machine.SeedID(i), p}]
			if l == nil {
				continue
			}
			id, known := byAddr[seed]
			if known && c.links[linkKey{id, p}] == nil {
				delete(c.links, linkKey{machine.SeedID(i), p})
				c.links[linkKey{id, p}] = l
				l.mu.Lock()
				l.broker = id
				l.mu.Unlock()
				l.usage.Store(c.usages.of(id, p))
			} else {
				retired = append(retired, l)
			}
		}
	}
	c.linksMu.Unlock()
	for _, l := range retired {
		l.retire()
	}
}

// throttle mutes the connection of a broker and purpose for d, as an answer's throttle_time_ms asks (KIP-219).
// The client does it by itself for answers that begin with that field, which are nearly all; a producer calls
// it, because a produce answer has the field at its end.
func (c *Client) throttle(broker int32, p door.Purpose, key wire.Key, d time.Duration) {
	if l := c.existing(broker, p); l != nil && d > 0 {
		l.throttled(time.Now(), key, d)
	}
}

// jittered draws a wait.
func (c *Client) jittered(b machine.Backoff, failures int) time.Duration {
	c.randMu.Lock()
	defer c.randMu.Unlock()
	return b.After(failures, &c.rand)
}

// varied draws a number from 0 to 1.
func (c *Client) varied() float64 {
	c.randMu.Lock()
	defer c.randMu.Unlock()
	return c.rand.Float64()
}
