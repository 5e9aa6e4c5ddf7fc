package client

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/door"
	"github.com/ottla-kafka/ottla/client/machine"
)

// metadata keeps the topology up to date. Its goroutine is started by the first wish and stopped by Close; it
// does what machine.Refresh says is due, one round at a time, and calls the subscribers.
type metadata struct {
	c    *Client
	top  atomic.Pointer[Topology]
	wake chan struct{} // holds one token

	mu      sync.Mutex
	refresh machine.Refresh
	topics  map[string]*interest
	again   time.Time // when to ask again for topics that are missing and that nobody waits for; zero for never
	full    bool      // the next attempt asks for all topics
	running bool
	subs    []*subscription
	changed chan struct{}  // closed at the next change or failure
	lastErr error          // of the newest attempt; nil after a good one
	source  int32          // who gave the newest answer
	failed  int            // attempts that failed so far
	cluster string         // the pinned cluster id
	seen    map[int32]bool // ids of brokers that any answer has named
	failing time.Time      // since when every seed's name fails to resolve
}

type subscription struct {
	f    func(*Topology)
	seen int64
	off  atomic.Bool
}

type metaAnswer struct {
	broker int32
	reply  door.Reply
}

func (m *metadata) init(c *Client) {
	m.c = c
	m.wake, m.changed = make(chan struct{}, 1), make(chan struct{})
	m.topics, m.seen = make(map[string]*interest), make(map[int32]bool)
	m.top.Store(newTopology())
	m.refresh = machine.Refresh{
		MaxAge:      c.cfg.MetadataMaxAge,
		Backoff:     machine.Backoff{First: c.cfg.RetryBackoff, Most: c.cfg.RetryBackoffMax},
		Rebootstrap: c.cfg.Rebootstrap,
		Trigger:     c.cfg.RebootstrapTrigger,
		Rand:        machine.NewRand(c.rand.Uint64()),
	}
}

// Topology returns the newest picture of the cluster. Before the first answer it is empty, not nil.
func (c *Client) Topology() *Topology { return c.meta.top.Load() }

// RefreshMetadata makes the client ask for new metadata soon. It does not block.
func (c *Client) RefreshMetadata() {
	m := &c.meta
	m.mu.Lock()
	m.full = true
	m.refresh.Want()
	m.mu.Unlock()
	m.kick()
}

// onTopology calls f with the present topology if there is one and then after each change, in order, from one
// goroutine; of changes that follow each other closely it may see only the newest. f must not block. stop ends
// it; a call under way may still finish afterwards.
func (c *Client) onTopology(f func(*Topology)) (stop func()) {
	s := &subscription{f: f}
	m := &c.meta
	m.mu.Lock()
	m.subs = append(m.subs, s)
	m.mu.Unlock()
	m.kick()
	return func() {
		s.off.Store(true)
		m.mu.Lock()
		defer m.mu.Unlock()
		for i, other := range m.subs {
			if other == s {
				m.subs = append(m.subs[:i:i], m.subs[i+1:]...)
				return
			}
		}
	}
}

// learnLeaders takes the hints of a produce or fetch response (KIP-951): leaders and epochs of partitions, and where
// those leaders are. Older epochs than the known ones are ignored.
func (c *Client) learnLeaders(hints []door.LeaderHint, endpoints []Node) {
	m := &c.meta
	m.mu.Lock()
	old := m.top.Load()
	next := old.withLeaders(hints, endpoints)
	if next != old {
		m.publish(next)
	}
	m.mu.Unlock()
	if next != old {
		c.checkAddresses(old, next)
		m.observe(MetadataEvent{Topology: next})
		m.kick()
	}
}

// observe tells the observers of a topology. The lock is not held.
func (m *metadata) observe(e MetadataEvent) {
	for _, o := range m.c.cfg.Observers {
		o.MetadataChanged(e)
	}
}

// restart gives up what is known of the cluster: a broker said REBOOTSTRAP_REQUIRED.
func (m *metadata) restart() {
	m.mu.Lock()
	m.full = true
	m.refresh.Restart()
	m.mu.Unlock()
	m.kick()
}

// publish makes a topology the present one and wakes who waits. The lock is held.
func (m *metadata) publish(top *Topology) {
	m.top.Store(top)
	m.remember(top)
	m.announce()
}

// maxSeen bounds what is remembered of brokers; beyond it the memory starts anew.
const maxSeen = 10_000

// remember notes the brokers of a topology. The lock is held.
func (m *metadata) remember(top *Topology) {
	if len(m.seen)+len(top.Brokers) > maxSeen {
		clear(m.seen)
	}
	for id := range top.Brokers {
		m.seen[id] = true
	}
}

// hasSeen tells whether any answer has named a broker.
func (m *metadata) hasSeen(id int32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seen[id]
}

func (m *metadata) announce() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// kick starts the goroutine or makes it look again.
func (m *metadata) kick() {
	m.mu.Lock()
	start := !m.running
	m.running = true
	m.mu.Unlock()
	if start {
		m.c.life.start(m.run)
		return
	}
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// run is the goroutine. At most one round is under way.
func (m *metadata) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var current *round
	for {
		m.notify()
		now := time.Now()
		m.mu.Lock()
		if !m.again.IsZero() && !now.Before(m.again) {
			m.again = time.Time{}
			m.refresh.Want()
		}
		if current == nil && m.refresh.IsDue(now) {
			current = m.begin(now)
		}
		due := m.refresh.Due() // zero while a round is under way
		if !m.again.IsZero() && m.again.Before(due) {
			due = m.again
		}
		m.mu.Unlock()
		var answers chan metaAnswer
		if current != nil {
			m.ask(now, current)
			answers, due = current.answers, current.Due()
		}
		if !due.IsZero() {
			timer.Reset(max(due.Sub(now), 0))
		}
		select {
		case <-m.wake:
		case <-timer.C:
		case a := <-answers:
			current = m.answered(current, a)
		case <-m.c.closing():
			m.mu.Lock()
			m.announce() // whoever waits finds the client closed
			m.mu.Unlock()
			return
		}
	}
}

// notify calls the subscribers that have not seen the present topology.
func (m *metadata) notify() {
	top := m.top.Load()
	m.mu.Lock()
	subs := append([]*subscription(nil), m.subs...)
	m.mu.Unlock()
	for _, s := range subs {
		if s.seen < top.Version && !s.off.Load() {
			s.seen = top.Version
			s.f(top)
		}
	}
}
