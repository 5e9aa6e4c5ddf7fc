package client

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// round is one attempt to get metadata. It tries one broker after the other until one responds.
type round struct {
	machine.Round
	selection
	results chan metadataResult // buffered for all candidates, so Done never blocks
	began   time.Time
	last    int32 // the broker that was tried last
	errs    []error
}

// partialFrom is the number of tracked topics from which a refresh for new or missing topics requests only those.
const partialFrom = 16

// begin starts a round: it selects the topics and orders the brokers to try. The caller holds m.mu.
func (m *metadata) begin(now time.Time) *round {
	c := m.c
	startOver := m.refresh.StartOver(now)
	if startOver {
		c.log.Debug("kafka: no metadata for metadata.recovery.rebootstrap.trigger.ms, starting over from the bootstrap servers", "seeds", c.cfg.Seeds)
	}
	r := &round{began: now}
	if !m.refresh.Wanted() || m.refresh.Age(now) >= c.cfg.MetadataMaxAge {
		m.full = true // a refresh for metadata.max.age.ms covers all topics, also while a missing one is polled
	}
	r.selection = m.selectTopics(now, m.full || startOver)
	m.full = false
	top := m.top.Load()
	var known, seeds []int32
	at := make(map[string]bool)
	for _, n := range top.Nodes() {
		known = append(known, n.ID)
		at[n.Addr()] = true
	}
	for i, addr := range c.cfg.Seeds {
		// Skip a bootstrap server that has a known broker's address. That broker is already a candidate, with its own
		// back-off.
		if startOver || !at[addr] {
			seeds = append(seeds, machine.SeedID(i))
		}
	}
	silent := append(c.timedOutBrokers(), c.lateBrokers(now)...)
	brokers := machine.Brokers{Known: known, Connected: c.metadataConnections(), Silent: silent, Seeds: seeds}
	if m.refresh.Doubts() {
		brokers.Doubted = []int32{m.source}
		if m.source < 0 { // a bootstrap server, whose link has got the broker's id since
			brokers.Doubted = brokers.Connected
		}
	}
	candidates := brokers.Candidates(c.cfg.Rebootstrap, startOver, &m.refresh.Rand)
	if startOver && m.cluster != "" { // the bootstrap servers may be those that another cluster has taken
		brokers.Seeds, brokers.Connected = nil, nil
		candidates = append(candidates, brokers.Candidates(false, false, &m.refresh.Rand)...)
	}
	r.Round, r.results = machine.NewRound(now, candidates), make(chan metadataResult, len(candidates))
	m.refresh.Started(now)
	return r
}

// timedOutBrokers returns the brokers with a connection that timed out and has not been restored.
func (c *Client) timedOutBrokers() (ids []int32) {
	for _, l := range c.allLinks() {
		l.mu.Lock()
		if errors.Is(l.lastErr, ErrTimeout) {
			ids = append(ids, l.broker)
		}
		l.mu.Unlock()
	}
	return ids
}

// metadataConnections returns the sorted ids of the brokers with an open metadata connection.
func (c *Client) metadataConnections() []int32 {
	var out []int32
	for _, l := range c.allLinks() {
		if l.purpose != core.Metadata {
			continue
		}
		if up, _ := l.connected(); up {
			out = append(out, l.id())
		}
	}
	slices.Sort(out)
	return out
}

// sendNext sends the Metadata request to the round's next candidate, if that is due.
func (m *metadata) sendNext(now time.Time, r *round) {
	if l := m.c.existing(r.last, core.Metadata); l != nil && r.last >= 0 && l.lateFor(now) > 0 {
		r.Hurry(now)
	}
	broker, due := r.Next(now, func(id int32) bool {
		l := m.c.existing(id, core.Metadata)
		return l != nil && l.inBackoff(now)
	})
	if !due {
		return
	}
	r.last = broker
	topics, create := r.names, r.create
	call := &core.Call{Key: wire.KeyMetadata, MinVersion: 1}
	call.Append = func(dst []byte, version int16) ([]byte, error) {
		req := message.NewMetadataRequest()
		req.Topics = make([]message.MetadataRequestTopic, len(topics)) // not nil even if empty, because nil means all topics
		for i := range topics {
			req.Topics[i].Name = &topics[i]
		}
		// Before version 4 a request cannot forbid auto-creation.
		req.AllowAutoTopicCreation = create || version < 4
		return req.AppendTo(dst, version)
	}
	call.Done = func(reply core.Reply) { r.results <- metadataResult{broker, reply} }
	m.c.issueUnordered(broker, core.Metadata, call)
	if m.top.Load().At.IsZero() {
		m.firstLink.Store(m.c.existing(broker, core.Metadata))
		m.mu.Lock()
		defer m.mu.Unlock()
		m.changed.Notify()
	}
}

// handleResult handles the response or failure of one candidate. It returns r if the round continues, and nil if it has
// ended.
func (m *metadata) handleResult(r *round, a metadataResult) *round {
	err := a.reply.Err
	if err == nil {
		err = m.applyResponse(r, a)
		if err == nil {
			return nil
		}
	}
	if errors.Is(err, ErrClosed) {
		m.roundFailed(err)
		return nil
	}
	m.c.log.Debug("kafka: metadata", "broker", a.broker, "error", err)
	r.errs = append(r.errs, err)
	if over := r.Failed(time.Now()); !over {
		return r
	}
	m.roundFailed(roundError(r.errs))
	return nil
}

// roundFailed records that the round has ended with err.
func (m *metadata) roundFailed(err error) {
	now := time.Now()
	if wrong, ok := errors.AsType[*wrongClusterError](err); ok {
		m.strand(now, wrong)
	}
	_, reported := errors.AsType[*dialError](err) // by its link
	if !Retriable(err) && !reported && !errors.Is(err, ErrClosed) {
		m.c.waits.warn("kafka: cannot get metadata", "cause", causeOf(err), "error", err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.full = true
	m.firstLink.Store(nil)
	m.refresh.Failed(now)
	m.lastErr = m.unresolved(now, err)
	m.failed++
	m.changed.Notify()
}

// roundError picks the error that represents a failed round. Another cluster comes first. Next is an authentication
// failure, because the other brokers will fail in the same way, then the last retriable error, and then the first error.
func roundError(errs []error) error {
	if wrong, ok := errors.AsType[*wrongClusterError](errors.Join(errs...)); ok {
		return &OpError{Op: "Metadata", Partition: -1, Attempts: 1, Hint: wrongClusterHint, Err: wrong}
	}
	for _, err := range errs {
		if errors.Is(err, ErrAuth) {
			return err
		}
	}
	for i := len(errs) - 1; i >= 0; i-- {
		if Retriable(errs[i]) {
			return errs[i]
		}
	}
	return errs[0]
}

// errUnresolved is the non-retriable error for bootstrap servers whose names have not resolved within
// bootstrap.resolve.timeout.ms.
type errUnresolved struct{ err error }

func (e *errUnresolved) Error() string { return e.err.Error() }
func (e *errUnresolved) Unwrap() error { return e.err }

// unresolved wraps a DNS error in errUnresolved once it has lasted for bootstrap.resolve.timeout.ms. The caller holds
// m.mu.
func (m *metadata) unresolved(now time.Time, err error) error {
	var dns *net.DNSError
	if !errors.As(err, &dns) || !dns.IsNotFound || len(m.top.Load().Brokers) > 0 {
		m.failing = time.Time{}
		return err
	}
	if m.failing.IsZero() {
		m.failing = now
	}
	if now.Sub(m.failing) >= m.c.cfg.BootstrapResolveTimeout {
		return &errUnresolved{err}
	}
	return err
}

// applyResponse decodes a Metadata response and publishes the new topology.
func (m *metadata) applyResponse(r *round, a metadataResult) error {
	var resp message.MetadataResponse
	if err := m.c.decode(a.broker, a.reply, &resp); err != nil {
		return err
	}
	m.closeStaleConnections(a.broker, errcode.Code(resp.ErrorCode))
	now := time.Now()
	before := m.top.Load()
	next, err := m.merge(now, a.broker, &resp, r.selection)
	if err != nil {
		return err
	}
	m.c.checkAddresses(before, next)
	if tp, found := next.wentBack(before); found {
		m.c.waits.warn("kafka: leader epochs have gone back, as after a restore from a backup; the client follows the "+
			"cluster, and records and offsets that were written since the backup are lost; consumers that were ahead of "+
			"the backup may skip new records, so reset their groups to the time of the backup",
			"cluster", next.ClusterID, "topic", tp.Topic, "partition", tp.Partition)
	}
	m.c.traffic.metadataUpdates.Add(1)
	m.observe(MetadataEvent{Topology: next, Took: now.Sub(r.began)})
	return nil
}

func (m *metadata) merge(now time.Time, broker int32, resp *message.MetadataResponse, s selection) (*Topology, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if code := errcode.Code(resp.ErrorCode); code != errcode.None {
		if code == errcode.RebootstrapRequired {
			m.refresh.Restart()
		}
		return nil, m.failure(broker, code, "")
	}
	if len(resp.Brokers) == 0 {
		// A broker that has just started knows no broker, not even itself.
		return nil, m.failure(broker, fmt.Errorf("%w: the response lists no brokers", ErrUnknownBroker),
			"the broker is starting and does not know the cluster yet")
	}
	if err := m.checkCluster(broker, resp.ClusterId); err != nil {
		return nil, err
	}
	before := m.top.Load()
	tracked := func(topic string) bool { return m.topics[topic] != nil }
	next := before.merge(now, resp, tracked)
	next.partial = s.partial && !m.dropped && maps.Equal(before.Brokers, next.Brokers)
	if m.dropped {
		m.dropped = false
		next.retain(tracked)
	}
	complete := m.recordResult(now, next, s)
	if next.disputed {
		complete, m.full = false, true // ask another broker
	}
	m.stranded.Store(nil)
	m.refresh.Succeeded(now, complete, !s.partial)
	m.lastErr = nil
	m.failing = time.Time{}
	m.source = broker
	m.c.adoptSeeds(next)
	m.publish(next)
	m.firstLink.Store(nil)
	return next, nil
}

func (m *metadata) failure(broker int32, err error, hint string) error {
	return m.c.brokerError(wire.KeyMetadata, broker, err, hint)
}
