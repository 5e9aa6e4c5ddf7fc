package client

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// metadata keeps the topology up to date. Its goroutine starts when metadata is first needed, and stops with Close. It
// runs one round of requests at a time, when machine.Refresh says so, and calls the subscribers.
type metadata struct {
	c    *Client
	top  atomic.Pointer[Topology]
	wake chan struct{} // wakes the goroutine; capacity 1

	firstLink atomic.Pointer[link]     // has the Metadata request of a client without metadata; nil between rounds
	stranded  atomic.Pointer[stranded] // nil unless the client reaches only another cluster

	rebootstrapping bool // the latest Metadata response was REBOOTSTRAP_REQUIRED; only the goroutine uses it

	mu      sync.Mutex
	refresh machine.Refresh
	topics  map[string]*interest
	pollAt  time.Time // when to poll for missing topics that no caller waits for; zero for never
	full    bool      // the next request names all tracked topics
	running bool
	subs    []*subscription
	changed wait.Signal    // notified at each change or failure
	lastErr error          // of the latest round; nil if it succeeded
	source  int32          // the broker that sent the latest response
	failed  int            // number of failed rounds
	cluster string         // the pinned cluster id
	pinned  time.Time      // when it was first seen
	seen    map[int32]bool // ids of all brokers that metadata has ever listed
	failing time.Time      // since when no bootstrap server's name has resolved

	// unsettled are the tracked topics that are new or missing. A request for only these visits no others, or a program
	// that meets its topics one by one would take quadratic time.
	unsettled map[string]*interest
	dropped   bool // the topology may have a topic that is no longer tracked

	neverCreate map[string]bool // the topics that need their owner's partitions and configs
}

type subscription struct {
	f    func(topology any)
	seen int64
	off  atomic.Bool
}

type metadataResult struct {
	broker int32
	reply  core.Reply
}

func (m *metadata) init(c *Client) {
	m.c = c
	m.wake = make(chan struct{}, 1)
	m.topics, m.seen = make(map[string]*interest), make(map[int32]bool)
	m.unsettled = make(map[string]*interest)
	m.top.Store(newTopology())
	m.refresh = machine.Refresh{
		MaxAge:      c.cfg.MetadataMaxAge,
		Backoff:     c.retryBackoff(),
		Rebootstrap: c.cfg.Rebootstrap,
		Trigger:     c.cfg.RebootstrapTrigger,
		Rand:        backoff.NewRand(c.rand.Uint64()),
	}
}

// Topology returns the latest metadata of the cluster. Before the first response it is empty, not nil.
func (c *Client) Topology() *Topology { return c.meta.top.Load() }

// RefreshMetadata makes the client request new metadata soon. It does not block.
func (c *Client) RefreshMetadata() {
	m := &c.meta
	m.mu.Lock()
	m.full = true
	m.refresh.Want()
	m.mu.Unlock()
	m.kick()
}

// OnTopology calls f with the current topology, if there is one, and then after each change. The calls come in order,
// from one goroutine, and may skip versions. f must not block. A call in progress may finish after stop returns.
func (c internalAPI) OnTopology(f func(topology any)) (stop func()) {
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
		m.subs = slices.DeleteFunc(m.subs, func(other *subscription) bool { return other == s })
	}
}

// LearnLeaders applies the new leaders that a Produce or Fetch response names (KIP-951). endpoints are their addresses.
// It ignores leader epochs that are not newer than the known ones.
func (c internalAPI) LearnLeaders(hints []hooks.LeaderHint, endpoints any) {
	m := &c.meta
	m.mu.Lock()
	old := m.top.Load()
	next := old.withLeaders(hints, endpoints.([]Node))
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

// observe notifies the observers of a new topology. The caller must not hold m.mu.
func (m *metadata) observe(e MetadataEvent) {
	for _, o := range m.c.cfg.Observers {
		o.MetadataChanged(e)
	}
}

// restart makes the client go back to the bootstrap servers, after REBOOTSTRAP_REQUIRED.
func (m *metadata) restart() {
	m.mu.Lock()
	m.full = true
	m.refresh.Restart()
	m.mu.Unlock()
	m.kick()
}

// publish stores a new topology and wakes the callers that wait for one. The caller holds m.mu.
func (m *metadata) publish(top *Topology) {
	m.top.Store(top)
	m.recordBrokers(top)
	m.changed.Notify()
}

// maxSeen bounds metadata.seen, which is cleared when it is full.
const maxSeen = 10_000

// recordBrokers adds the brokers of a topology to m.seen. The caller holds m.mu.
func (m *metadata) recordBrokers(top *Topology) {
	if len(m.seen)+len(top.Brokers) > maxSeen {
		clear(m.seen)
	}
	for id := range top.Brokers {
		m.seen[id] = true
	}
}

// hasSeen reports whether metadata has ever listed a broker.
func (m *metadata) hasSeen(id int32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seen[id]
}

// cameFrom reports whether a broker or bootstrap server has sent the latest response.
func (m *metadata) cameFrom(id int32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.source == id
}

// kick starts or wakes the metadata goroutine.
func (m *metadata) kick() {
	m.mu.Lock()
	start := !m.running
	m.running = true
	m.mu.Unlock()
	if start {
		m.c.life.Go(m.run)
		return
	}
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// run is the metadata goroutine. At most one round is in progress.
func (m *metadata) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var current *round
	for {
		m.notify()
		now := time.Now()
		m.mu.Lock()
		if !m.pollAt.IsZero() && !now.Before(m.pollAt) {
			m.pollAt = time.Time{}
			m.refresh.Want()
		}
		if current == nil && m.refresh.IsDue(now) {
			current = m.begin(now)
		}
		due := m.refresh.Due() // zero while a round is in progress
		if !m.pollAt.IsZero() && m.pollAt.Before(due) {
			due = m.pollAt
		}
		m.mu.Unlock()
		var results chan metadataResult
		if current != nil {
			m.sendNext(now, current)
			results, due = current.results, current.Due()
			if recheck := now.Add(recheckLate); due.After(recheck) {
				due = recheck
			}
		}
		if !due.IsZero() {
			timer.Reset(max(due.Sub(now), 0))
		}
		select {
		case <-m.wake:
		case <-timer.C:
		case a := <-results:
			current = m.handleResult(current, a)
		case <-m.c.closing():
			m.mu.Lock()
			m.changed.Notify() // wake the waiters, so that they see that the client is closed
			m.mu.Unlock()
			return
		}
	}
}

// notify calls the subscribers that have not seen the present topology.
func (m *metadata) notify() {
	top := m.top.Load()
	m.mu.Lock()
	subs := slices.Clone(m.subs)
	m.mu.Unlock()
	for _, s := range subs {
		if s.seen < top.Version && !s.off.Load() {
			s.seen = top.Version
			s.f(top)
		}
	}
}
