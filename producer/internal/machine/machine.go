package machine

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Config has the settings that the machine needs. Package producer validates them.
type Config struct {
	Linger          time.Duration // linger.ms
	DeliveryTimeout time.Duration // delivery.timeout.ms
	RetryBackoff    time.Duration // retry.backoff.ms
	RetryBackoffMax time.Duration // retry.backoff.max.ms
	Retries         int           // retries
	MaxInFlight     int           // max.in.flight.requests.per.connection
	MaxRequestSize  int           // max.request.size
	Idempotent      bool          // enable.idempotence
	Compressed      bool          // batches go through Prepare
	NoAcks          bool          // acks=0
	Transactional   bool          // batches belong to transactions; see transaction.go
	Seed            uint64        // for the jitter of back-offs
	// Window is how many bytes may be in flight to a broker, until a Request sets another limit. Zero means no limit.
	// One batch may exceed it, unless that is Grown and can be cut; see Batch.Head.
	Window int
	// Concurrent says that the brokers work on many requests of a connection at once. Requests that are not full are
	// then always spread over a response time. Use it with a Window of zero.
	Concurrent bool
	// MaxFullInFlight, if it is above MaxInFlight, replaces that while the requests in flight are half full on average.
	// Idempotence only limits the batches of each partition.
	MaxFullInFlight int
	// Partial lets some records of a batch fail while the others are still sent; see Verdict.Partial.
	Partial bool
	// StopWith, if not nil, stops the machine when a batch fails: all other batches then fail with this error, as after
	// Aborted. Each partition has only one batch in flight, so that none can overtake the failed one. Use it without
	// Partial and Transactional.
	StopWith error
}

// Machine is the state machine of one producer. Only one goroutine may use it at a time.
type Machine struct {
	cfg  Config
	rand backoff.Rand

	brokers []*broker // in order of first use, so that results do not depend on map order
	// leaderless is a placeholder broker for partitions without a leader. It sends nothing, but lets their batches
	// expire and trigger metadata refreshes.
	leaderless *broker

	producerID int64
	epoch      int16
	idState    idState
	idRetryAt  time.Time
	idFailures int

	txn           transaction
	flushes       int // Hurried minus Relaxed: flushes in progress
	memoryWaiters int // Pressed minus Eased: callers that wait for memory
	closing       bool
	failed        bool  // a batch has completed with an error
	abort         error // set by Aborted, and for Config.StopWith
	expireAt      time.Time
	refreshAt     time.Time

	free []*Request // recycled by Recycle
	eff  Effects
}

// New returns a machine. It learns of brokers and partitions from LeaderChanged events.
func New(cfg Config) *Machine {
	m := &Machine{cfg: cfg, producerID: -1, epoch: -1, expireAt: never, refreshAt: never}
	m.rand = backoff.NewRand(cfg.Seed)
	m.leaderless = &broker{machine: m, id: -1, wakeAt: never}
	return m
}

// never stands for "no deadline".
var never = time.Unix(math.MaxInt32, 0)

// Never reports whether t stands for "no deadline".
func Never(t time.Time) bool { return !t.Before(never) }

// take applies one event. That marks the brokers that it affects as dirty, and Step then builds their requests.
func (m *Machine) take(now time.Time, e *Event) {
	switch e.Kind {
	case Tick:
	case Gathered:
		m.onGathered(now, e)
	case Prepared:
		m.onPrepared(e)
	case Replied:
		m.onReplied(now, e)
	case LeaderChanged:
		m.onLeaderChanged(e)
	case ProducerIDReceived:
		m.onProducerID(now, e)
	case Divided:
		m.onDivided(e)
	case Withdrawn:
		m.onWithdrawn(e)
	case Hurried:
		m.flushes++
		m.touchAll()
	case Relaxed:
		m.flushes--
	case Pressed:
		m.memoryWaiters++
		m.touchAll()
	case Eased:
		m.memoryWaiters--
	case Aborted:
		m.onAborted(e)
	case Begun:
		m.onBegun(e)
	case Enlisted:
		m.onEnlisted(e)
	case Dropped:
		m.onDropped(e)
	case TopicReplaced:
		m.onTopicReplaced(e)
	case Closing:
		m.closing = true
		m.touchAll()
	default:
		panic("machine: unknown kind of event")
	}
}

// Step applies the events in order and returns the effects. The driver must carry them out before the next Step.
func (m *Machine) Step(now time.Time, events ...Event) *Effects {
	m.eff.reset()
	for i := range events {
		m.take(now, &events[i])
	}

	if !now.Before(m.expireAt) && !m.eff.hasPartial() {
		m.expire(now)
	}
	if m.eff.hasPartial() {
		return &m.eff // the driver changes those batches, and steps again
	}

	if m.failed && m.cfg.StopWith != nil && m.abort == nil { // before drain sends a later batch
		m.onAborted(&Event{Err: m.cfg.StopWith})
	}

	m.retryProducerID(now)
	for _, b := range m.brokers {
		if b.dirty || !now.Before(b.wakeAt) {
			m.drain(now, b)
		}
	}
	m.drainLeaderless(now)
	return &m.eff
}

// Deadline returns when the driver must send a Tick, unless another event comes first.
func (m *Machine) Deadline() time.Time {
	d := earlier(m.expireAt, m.refreshAt)
	for _, b := range m.brokers {
		d = earlier(d, b.wakeAt)
	}
	if m.idState == idNone && !m.idRetryAt.IsZero() {
		d = earlier(d, m.idRetryAt)
	}
	return d
}

// ExpireAt returns when Step will next look for batches that are older than delivery.timeout.ms. Before that Step, the
// driver should cancel requests that it has not written and report them as Replied. Their batches then fail as
// NotWritten instead of Unknown.
func (m *Machine) ExpireAt() time.Time { return m.expireAt }

// Idle reports whether all batches have completed and no request is in flight.
func (m *Machine) Idle() bool {
	if len(m.leaderless.active) > 0 {
		return false
	}
	for _, b := range m.brokers {
		if b.inFlight > 0 || len(b.active) > 0 {
			return false
		}
	}
	return true
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// onGathered queues the batches that the driver has sealed, and records the age of the open batch.
func (m *Machine) onGathered(now time.Time, e *Event) {
	p := e.Partition
	if p.broker == nil { // no LeaderChanged yet
		p.broker = m.leaderless
	}
	p.sealing = false
	p.opened = e.Opened
	p.urgent = e.Urgent && !e.Opened.IsZero()

	for _, b := range e.Batches {
		b.part = p
		if err := p.rejection(m); err != nil {
			b.state = resolved
			m.complete(b, Verdict{Outcome: NotWritten, Err: err})
			continue
		}
		p.queue = append(p.queue, b)
		m.watchAge(b)
		b.state = waiting
		if m.cfg.Compressed || b.Compress {
			b.state = preparing
			b.rewriting = true
			b.pipeline = p.broker
			p.broker.preparing++
			m.eff.Prepare = append(m.eff.Prepare, b)
		}
	}

	p.failNext = nil
	if !p.busy() {
		return
	}

	p.broker.activate(p)
	m.needProducerID(now) // now, so that the round trip overlaps with linger.ms
	m.enlist(p)
	if p.opened.IsZero() {
		p.broker.dirty = true
		return
	}

	m.expireAt = earlier(m.expireAt, p.opened.Add(m.cfg.DeliveryTimeout))
	if len(e.Batches) > 0 || m.skipLinger(p.broker, p) || p.broker.id < 0 {
		p.broker.dirty = true
		return
	}
	// The frequent case: a batch was opened and nothing else changed. Skip drain until linger.ms has passed.
	p.broker.wakeAt = earlier(p.broker.wakeAt, p.opened.Add(m.cfg.Linger))
}

// onPrepared makes a compressed batch ready to send.
func (m *Machine) onPrepared(e *Event) {
	b := e.Batch
	b.rewriting = false
	m.watchAge(b)
	b.pipeline.preparing--
	b.pipeline.dirty, b.part.broker.dirty = true, true
	switch {
	case b.completed:
		b.release(&m.eff)
	case b.state == preparing:
		b.state = waiting
	}
}

func (m *Machine) touchAll() {
	for _, b := range m.brokers {
		b.dirty = true
	}
}

// onLeaderChanged moves the partition to its new leader. Requests in flight to the old leader continue until they get a
// response or fail.
func (m *Machine) onLeaderChanged(e *Event) {
	p := e.Partition
	if p.broker != nil && (e.LeaderEpoch >= 0 && e.LeaderEpoch < p.leaderEpoch) {
		return // stale: a newer leader epoch is already known
	}

	if e.Leader != p.leader || e.LeaderEpoch > p.leaderEpoch {
		p.retryAt = time.Time{} // a new leader or leader epoch ends the back-off
	}
	if e.Leader != p.leader {
		p.size.accepted = 0 // message.max.bytes may differ between brokers
	}

	if p.broker != nil {
		p.broker.deactivate(p)
	}
	p.leader, p.leaderEpoch = e.Leader, e.LeaderEpoch
	p.broker = m.broker(e.Leader)
	if p.busy() {
		p.broker.activate(p)
	}
	p.broker.dirty = true
}

// onTopicReplaced resets the state that belonged to the deleted topic. The new log has its own leader epochs and no
// producer state. It accepts any sequence, so an acknowledged batch proves nothing about earlier ones.
func (m *Machine) onTopicReplaced(e *Event) {
	p := e.Partition
	p.leaderEpoch = -1
	p.failures = 0
	p.retryAt = time.Time{}
	p.ackedAt = time.Time{}
	p.alone = true // the next batch could overtake those that are in flight to the deleted topic
	p.size.accepted, p.size.refused = 0, 0

	sequenced := false
	for _, b := range p.queue {
		b.chained = false
		sequenced = sequenced || b.sequenced
	}
	switch {
	case m.cfg.Transactional: // cannot bump the epoch; batches in doubt must be resent together (onBatchNotFound)
		p.known = p.known && sequenced
	case p.producerID >= 0:
		p.gap = true
	}
}
