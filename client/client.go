package client

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire"
)

// Secret is a password or key that is redacted when it is printed.
type Secret = sasl.Secret

// Client connects to one cluster. Any number of producers, consumers and admin clients can share it. Its methods are
// safe for concurrent use.
type Client struct {
	cfg        *Config // a pointer: fmt does not follow it, and so prints no secret
	log        *slog.Logger
	tls        func() *tls.Config // for the next connection
	writeLimit time.Duration
	traffic    traffic
	usages     usages
	meter      core.Meter
	budget     *core.Budget

	roles       roles
	shared      sharedValues
	process     core.Process
	waits       waitTable
	reached     reachedAddresses
	dials       dialHistory
	watching    sync.Once // starts watchFailovers
	probes      probes
	apiVersions apiVersionsCache
	life        core.Goroutines
	ctx         context.Context // of the client's own goroutines; ends with Close
	cancel      context.CancelFunc

	meta      metadata
	coords    coordinators
	telemetry telemetry

	features atomic.Pointer[machine.Features] // nil until a broker has reported feature levels
	loggedIn atomic.Bool                      // authentication has succeeded at least once

	linksMu     sync.RWMutex
	links       map[linkKey]*link
	working     map[*link]int // links with a running goroutine; see countWorker
	connClasses atomic.Uint32 // number of connection classes created

	randMu sync.Mutex
	rand   backoff.Rand
}

// New creates a client. It does not connect until a call needs a broker. The error lists everything that is wrong with
// the configuration: one [*FieldError] for each problem, combined with errors.Join.
func New(opts ...Option) (*Client, error) {
	cfg := DefaultConfig()
	for _, opt := range opts {
		if opt != nil {
			opt(&cfg)
		}
	}
	if cfg.TLS == cfg.defaultTLS && cfg.Security.UsesTLS() && !reflect.ValueOf(cfg.SSL).IsZero() {
		cfg.TLS = nil // TLS(nil) only turns it on, and the ssl.* properties say how
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	c := &Client{cfg: &cfg, log: cfg.Logger, budget: cfg.newBudget(), links: make(map[linkKey]*link), working: make(map[*link]int)}
	if c.log == nil {
		c.log = slog.New(warnings{slog.Default().Handler()})
	}
	c.log = slog.New(escapingHandler{c.log.Handler()})
	c.waits.init(c)
	c.tls = func() *tls.Config { return cfg.TLS }
	if cfg.Security.UsesTLS() && cfg.TLS == nil {
		current, err := watchTLS(&cfg.SSL, c.log)
		if err != nil {
			return nil, err
		}
		c.tls = current
	}
	c.writeLimit = min(cfg.WriteTimeout, cfg.RequestTimeout)
	seed := cfg.Seed
	if seed == 0 {
		seed = rand.Uint64()
	}
	c.rand = backoff.NewRand(seed)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.meta.init(c)
	c.telemetry.init(c)
	c.coords.nodes = make(map[coordKey]int32)
	for _, w := range cfg.Lint() {
		c.log.Warn("kafka: configuration: " + w)
	}
	return c, nil
}

// Close closes the producers, consumers, group members and transactional sessions that use the client, and then its
// connections. It takes at most [CloseTimeout] (30 s by default). See [Client.Shutdown] for details.
func (c *Client) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.CloseTimeout)
	defer cancel()
	return c.Shutdown(ctx)
}

// Shutdown closes the producers, consumers, group members and transactional sessions that use the client, and then its
// connections. It closes them in three stages: consumers and group members, then sessions, then producers. A consumer's
// handlers can therefore still send records while they finish. If ctx has a deadline, each stage gets an equal share of
// the time that is left when it starts.
//
// Shutdown returns when every goroutine of the client has exited. If ctx is done first, Shutdown closes the connections
// and returns context.Cause(ctx). The returned error also includes any errors from closing the producers and consumers,
// such as a count of lost records. Calls in progress fail with [ErrClosed]. Shutdown may be called more than once, even
// concurrently.
func (c *Client) Shutdown(ctx context.Context) error {
	lost := c.roles.shutDown(ctx)
	c.telemetry.pushLast(ctx)
	if c.life.Close() {
		c.cancel()
		for _, l := range c.activeLinks() {
			l.close()
		}
	}
	late := c.life.Wait(ctx)
	c.waits.log.Flush(time.Now())
	if errors.Is(lost, late) { // lost already reports the timeout
		return lost
	}
	return errors.Join(lost, late)
}

// countWorker adds by to the number of goroutines of a link. A goroutine registers before it checks c.ctx, so Shutdown
// cannot miss it. This is the only way to find the link of a freed connection class that still waits for a response.
func (c *Client) countWorker(l *link, by int) {
	c.linksMu.Lock()
	defer c.linksMu.Unlock()
	c.working[l] += by
	if c.working[l] == 0 {
		delete(c.working, l)
	}
}

func (c *Client) activeLinks() []*link {
	c.linksMu.RLock()
	defer c.linksMu.RUnlock()
	return slices.Collect(maps.Keys(c.working))
}

// closing returns a channel that is closed when the client closes.
func (c *Client) closing() <-chan struct{} { return c.ctx.Done() }

// Config returns a copy of the configuration.
func (c *Client) Config() Config { return *c.cfg }

// Logger returns the logger that the client writes to. It is never nil.
func (c *Client) Logger() *slog.Logger { return c.log }

// issue sends one request to one broker, once. It does not block: the outcome goes to call.Done. Calls of one
// broker and purpose are written in the order in which they are issued, and pipelined.
func (c *Client) issue(broker int32, p core.Purpose, call *core.Call) {
	l, err := c.linkFor(broker, p, call)
	if err != nil {
		c.newLink(broker, p).refuse(call, err, "") // a temporary link, only to build the error
		return
	}
	l.issue(call)
}

// issueUnordered is issue for a call that no later one depends on, so it may get a new connection. It returns the link.
func (c *Client) issueUnordered(broker int32, p core.Purpose, call *core.Call) *link {
	l, err := c.linkFor(broker, p, call)
	if err != nil {
		l = c.newLink(broker, p) // a temporary link, only to build the error
		l.refuse(call, err, "")
		return l
	}
	l = c.replaceIfDead(l)
	call.State.Unordered = true
	l.issue(call)
	return l
}

// linkFor is link for one call. A broker that has left the metadata is no coordinator any more. If it is only cut off
// from its cluster, it still accepts heartbeats on an open connection, for a group that has moved.
func (c *Client) linkFor(broker int32, p core.Purpose, call *core.Call) (*link, error) {
	if call.CoordinatorKey != "" {
		if _, err := c.addrOf(broker); err != nil {
			return nil, err
		}
	}
	return c.link(broker, p)
}

// link returns the link for a broker and purpose, and creates it if needed. It fails if the broker is unknown or the
// client is closed.
func (c *Client) link(broker int32, p core.Purpose) (*link, error) {
	if l := c.existing(broker, p); l != nil {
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
	key := linkKey{broker, p}
	l := c.links[key]
	if l == nil {
		l = c.newLink(broker, p)
		c.links[key] = l
	}
	return l, nil
}

func (c *Client) allLinks() []*link {
	c.linksMu.RLock()
	defer c.linksMu.RUnlock()
	return slices.Collect(maps.Values(c.links))
}

// existing returns the link for a broker and purpose, or nil.
func (c *Client) existing(broker int32, p core.Purpose) *link {
	c.linksMu.RLock()
	defer c.linksMu.RUnlock()
	return c.links[linkKey{broker, p}]
}

// adoptSeeds gives the links to bootstrap servers the broker ids that metadata has for their addresses. That avoids a
// second connection to the same broker. A link to any other address, such as a load balancer, is closed once it is
// idle.
func (c *Client) adoptSeeds(top *Topology) {
	byAddr := make(map[string]int32, len(top.Brokers))
	for id, n := range top.Brokers {
		byAddr[n.Addr()] = id
	}
	var retired []*link
	c.linksMu.Lock()
	for i, seed := range c.cfg.Seeds {
		for p := range core.Purposes {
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
				if l.conn != nil {
					c.dials.markWorked()
				}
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

// Throttle mutes the connection of a broker and purpose for d (KIP-219). The client does that by itself for responses
// that begin with throttle_time_ms, which are nearly all. The producer calls this, because a Produce response has the
// field at its end.
func (c internalAPI) Throttle(broker int32, p core.Purpose, key wire.Key, d time.Duration) {
	if l := c.existing(broker, p); l != nil && d > 0 {
		l.throttled(time.Now(), key, d)
	}
}

// retryBackoff is the back-off between the attempts of a request.
func (c *Client) retryBackoff() backoff.Exponential {
	return backoff.Exponential{First: c.cfg.RetryBackoff, Most: c.cfg.RetryBackoffMax}
}

// jittered returns the back-off after a number of failures, with jitter.
func (c *Client) jittered(b backoff.Exponential, failures int) time.Duration {
	c.randMu.Lock()
	defer c.randMu.Unlock()
	return b.After(failures, &c.rand)
}

// randomFraction returns a random number in [0, 1).
func (c *Client) randomFraction() float64 {
	c.randMu.Lock()
	defer c.randMu.Unlock()
	return c.rand.Float64()
}
