package channel

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// A Watch tracks unreachable nodes for all Channels of one node. It logs once when a peer becomes unreachable, and once
// when it is back. It is safe for concurrent use.
type Watch struct {
	log     *slog.Logger
	back    slog.Level
	restart time.Duration

	troubled atomic.Bool // lets responses skip the mutex while all nodes are reachable
	mu       sync.Mutex
	channels []*Channel
	troubles map[string]*Trouble // by address
}

// A Trouble records since when, and why, a node has been unreachable.
type Trouble struct {
	Node  Node
	Err   error // the last one
	Since time.Time

	last   time.Time
	logged bool
	probe  *time.Timer
}

const (
	// warnAfter is how long connection attempts may time out before a warning is logged.
	warnAfter = 3 * time.Second
	// stale is the gap after which two failures count as unrelated.
	stale = 15 * time.Second
	// A node that was logged as unreachable is probed every probeEvery, so that its return is noticed. After probeFor
	// it is forgotten, because it may have been removed. If it is still needed, it is logged again.
	probeEvery, probeFor = 2 * time.Second, 10 * time.Minute
)

// NewWatch returns a Watch that logs a node's return at the level back. A node may refuse connections for the duration
// restart before a warning is logged.
func NewWatch(log *slog.Logger, back slog.Level, restart time.Duration) *Watch {
	return &Watch{log: log, back: back, restart: restart, troubles: map[string]*Trouble{}}
}

// Troubles returns the nodes whose last attempt has failed, by address.
func (w *Watch) Troubles() (all []Trouble) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.troubles {
		if time.Since(t.last) < stale {
			all = append(all, *t)
		}
	}
	slices.SortFunc(all, func(a, b Trouble) int { return cmp.Compare(a.Node.Addr, b.Node.Addr) })
	return all
}

// Renew closes the connections to a node that was fenced or has restarted. A negative id means all nodes.
func (w *Watch) Renew(id int32) {
	w.closeOlder(func(n Node) bool { return id < 0 || n.ID == id }, time.Now())
}

func (w *Watch) closeOlder(which func(Node) bool, before time.Time) {
	w.mu.Lock()
	all := slices.Clone(w.channels)
	w.mu.Unlock()
	for _, c := range all {
		c.closeOlder(which, before)
	}
}

func (w *Watch) add(c *Channel) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.channels = append(w.channels, c)
}

// closed stops all probes. The Channels of a node always close together.
func (w *Watch) closed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for addr := range w.troubles {
		w.forget(addr)
	}
}

// recordTimeout records a connection that has received nothing since a request was sent. It closes the older
// connections to the same address.
func (w *Watch) recordTimeout(c *Channel, n Node, since time.Time, err error) {
	w.closeOlder(func(other Node) bool { return other.Addr == n.Addr }, since)
	w.note(c, n, since, err, 0)
}

// recordFailure records a failed connection attempt.
func (w *Watch) recordFailure(c *Channel, n Node, since time.Time, err error) {
	if Silent(err) {
		w.note(c, n, since, err, warnAfter)
	} else {
		w.note(c, n, since, err, w.restart)
	}
}

// note records a failure, and logs a warning once the node has been unreachable for longer than allowed.
func (w *Watch) note(c *Channel, n Node, since time.Time, err error, allowed time.Duration) {
	now := time.Now()
	w.mu.Lock()
	if c.ctx.Err() != nil {
		w.mu.Unlock()
		return
	}
	t := w.troubles[n.Addr]
	if t == nil || (!t.logged && now.Sub(t.last) >= stale) {
		t = &Trouble{Node: n, Since: since}
		w.troubles[n.Addr] = t
		w.troubled.Store(true)
	}
	t.Node.ID = max(t.Node.ID, n.ID)
	t.Err = err
	t.last = now
	shouldLog := !t.logged && now.Sub(t.Since) >= allowed
	if shouldLog {
		t.logged, t.probe = true, time.AfterFunc(probeEvery, func() { w.probe(c, n, t) }) // until forget
	}
	known := t.Node
	w.mu.Unlock()
	if shouldLog {
		w.log.Warn("a node is unreachable", append(known.attrs(), "err", err)...)
	}
}

func (w *Watch) probe(c *Channel, n Node, t *Trouble) {
	req := message.NewApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = SoftwareName, "1"
	c.Send(n, req, c.o.DialTimeout, func(message.Response, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		switch {
		case w.troubles[n.Addr] != t:
		case time.Since(t.Since) >= probeFor:
			w.forget(n.Addr)
		default:
			t.probe.Reset(probeEvery)
		}
	})
}

// recordResponse marks a node as reachable.
func (w *Watch) recordResponse(n Node) {
	if !w.troubled.Load() {
		return
	}
	w.mu.Lock()
	t := w.troubles[n.Addr]
	w.forget(n.Addr)
	w.mu.Unlock()
	if t != nil && t.logged {
		w.log.Log(context.Background(), w.back, "a node is reachable again",
			append(t.Node.attrs(), "after", time.Since(t.Since).Round(100*time.Millisecond))...)
	}
}

// forget removes the Trouble of addr and stops its probe. w.mu must be held.
func (w *Watch) forget(addr string) {
	if t := w.troubles[addr]; t != nil && t.probe != nil {
		t.probe.Stop()
	}
	delete(w.troubles, addr)
	w.troubled.Store(len(w.troubles) > 0)
}

// attrs name a node in the log.
func (n Node) attrs() []any {
	if n.ID < 0 {
		return []any{"address", n.Addr}
	}
	return []any{"node", n.ID, "address", n.Addr}
}
