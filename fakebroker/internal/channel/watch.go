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

// A Watch is shared by the Channels of one node. What one of them learns about a peer counts for all, and the log says once that
// a peer is unreachable, and once that it is back. Its methods may be called from any goroutine.
type Watch struct {
	log     *slog.Logger
	back    slog.Level
	restart time.Duration

	troubled atomic.Bool // so that a response costs one look
	mu       sync.Mutex
	channels []*Channel
	troubles map[string]*Trouble // by address
}

// A Trouble is why a node has not responded since a time.
type Trouble struct {
	Node  Node
	Err   error // the last one
	Since time.Time

	last   time.Time
	logged bool
	probe  *time.Timer
}

const (
	// unanswered is after how long attempts to connect that get no response at all are logged.
	unanswered = 3 * time.Second
	// stale is after how long a failure has nothing to do with the next one.
	stale = 15 * time.Second
	// A node that was logged as unreachable is asked every probeEvery, or nobody might notice its return. After probeFor it is
	// forgotten: it may have been removed. If it is still needed, it is logged again.
	probeEvery, probeFor = 2 * time.Second, 10 * time.Minute
)

// NewWatch returns a Watch that logs the return of a node at the level back. For as long as restart, a node may refuse connections
// without a warning.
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

// Renew closes the connections to a node that has been away or has started again; with a negative id, to all nodes.
func (w *Watch) Renew(id int32) {
	w.distrust(func(n Node) bool { return id < 0 || n.ID == id }, time.Now())
}

func (w *Watch) distrust(which func(Node) bool, before time.Time) {
	w.mu.Lock()
	all := slices.Clone(w.channels)
	w.mu.Unlock()
	for _, c := range all {
		c.distrust(which, before)
	}
}

func (w *Watch) add(c *Channel) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.channels = append(w.channels, c)
}

// closed ends the probes: the Channels of a node close together.
func (w *Watch) closed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for addr := range w.troubles {
		w.forget(addr)
	}
}

// silent takes a connection that has sent nothing since a request.
func (w *Watch) silent(c *Channel, n Node, since time.Time, err error) {
	w.distrust(func(other Node) bool { return other.Addr == n.Addr }, since)
	w.note(c, n, since, err, 0)
}

// failed takes an attempt that has not led to a connection.
func (w *Watch) failed(c *Channel, n Node, since time.Time, err error) {
	if Silent(err) {
		w.note(c, n, since, err, unanswered)
	} else {
		w.note(c, n, since, err, w.restart)
	}
}

// note warns when a trouble has lasted for longer than is allowed.
func (w *Watch) note(c *Channel, n Node, since time.Time, err error, allowed time.Duration) {
	now := time.Now()
	w.mu.Lock()
	if c.ctx.Err() != nil {
		w.mu.Unlock()
		return
	}
	t := w.troubles[n.Addr]
	if t == nil || !t.logged && now.Sub(t.last) >= stale {
		t = &Trouble{Node: n, Since: since}
		w.troubles[n.Addr] = t
		w.troubled.Store(true)
	}
	t.Node.ID, t.Err, t.last = max(t.Node.ID, n.ID), err, now
	news := !t.logged && now.Sub(t.Since) >= allowed
	if news {
		t.logged, t.probe = true, time.AfterFunc(probeEvery, func() { w.probe(c, n, t) }) // until forget
	}
	known := t.Node
	w.mu.Unlock()
	if news {
		w.log.Warn("a node is unreachable", append(known.attrs(), "err", err)...)
	}
}

func (w *Watch) probe(c *Channel, n Node, t *Trouble) {
	req := message.NewApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = SoftwareName, "1"
	c.Send(Node{ID: n.ID, Addr: n.Addr}, req, c.o.DialTimeout, func(message.Response, error) {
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

// answered takes a response.
func (w *Watch) answered(n Node) {
	if !w.troubled.Load() {
		return
	}
	w.mu.Lock()
	t := w.troubles[n.Addr]
	w.forget(n.Addr)
	w.mu.Unlock()
	if t != nil && t.logged {
		w.log.Log(context.Background(), w.back, "a node is reachable again", append(t.Node.attrs(), "after", time.Since(t.Since).Round(100*time.Millisecond))...)
	}
}

// forget ends a trouble. mu is held.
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
