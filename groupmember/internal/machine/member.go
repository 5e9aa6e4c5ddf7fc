package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Config holds the settings of a Member. Package groupmember fills it from its own Config.
type Config struct {
	GroupID    string
	InstanceID string // empty for a dynamic member
	// MemberID is the member id for the consumer protocol: a random UUID in Kafka's text form.
	MemberID string
	Topics   []string
	Regex    string
	Rack     string

	Protocol       Protocol
	Assignors      []Assignor // classic
	RemoteAssignor string     // consumer, empty for the coordinator's choice

	Session   time.Duration // session.timeout.ms
	Heartbeat time.Duration // heartbeat.interval.ms
	Rebalance time.Duration // max.poll.interval.ms
	// DefaultHeartbeat says that the program has not chosen Heartbeat, so a classic member may send more often.
	DefaultHeartbeat bool
	// RemoveFormer asks for Effects.RemoveFormer at the first join.
	RemoveFormer bool

	RetryBackoff    time.Duration
	RetryBackoffMax time.Duration
	Seed            uint64 // seeds the jitter of backoffs
}

// rules is the part of a Member that differs between the classic and the consumer protocol. Its methods run inside
// Member.Step.
type rules interface {
	// where returns the state of a running member whose coordinator is known.
	where() State
	// advance sends and revokes what is due. It is called after every event.
	advance(now time.Time, eff *Effects)
	// onResponse handles the response to a request that is still in flight.
	onResponse(now time.Time, req *Request, resp any, eff *Effects)
	// interrupted is called when the coordinator is lost, and with it the requests in flight.
	interrupted()
	// reset is called when the membership is lost.
	reset()
	// subscribed is called when the subscription has changed.
	subscribed()
	// rejoin requests a rebalance.
	rejoin(reason string)
	// topology is called when there is new metadata.
	topology(eff *Effects)
	// leaveRequest builds the request that leaves the group, or returns nil if none is needed.
	leaveRequest(stay bool) *Request
	// blocksRebalance reports whether a rebalance is waiting for this member.
	blocksRebalance() bool
	// due calls earliest with each time at which advance has protocol work to do.
	due(earliest func(time.Time))
}

// Member decides what a member of a group does. One owner calls Step, with a time that does not run backwards; it is
// not safe for concurrent use.
//
// Between two steps:
//
//   - At most one revocation is open. Its partitions stay in owned until the owner confirms it.
//   - owned is replaced and never changed in place, because effects refer to it.
//   - leaving is never cleared. stay and leaveBy are set only while leaving, and stay only for a static member.
type Member struct {
	cfg     Config
	rules   rules
	backoff backoff.Exponential
	rand    backoff.Rand

	state  State
	reason string // of the next transition
	view   View   // nil before the first TopologyChanged

	started, leaving, stay, stalled, ended bool

	coordinator int32 // -1 unknown
	finding     bool  // a FindCoordinator is in flight
	failures    int   // consecutive failures
	retryAt     time.Time
	inFlight    [kinds]*Request

	removal removal // of the members that an earlier process has left

	topics   []string
	regex    string
	resolved bool // topics are known, also with a regex

	generation    Generation
	alive         time.Time // the latest time at which the coordinator certainly heard from the member, or zero
	takenSince    time.Time // since when the coordinator says that another member has the instance id, or zero
	nextHeartbeat time.Time
	changedAt     time.Time        // when the generation or the assignment last changed
	owned         []TopicPartition // the owner's partitions, sorted
	revoking      *Revocation      // waits for the owner's confirmation
	serial        uint64
	began         time.Time // start of the current rebalance; zero if none
	leaveBy       time.Time // deadline of the leave request; zero before leaving
	again         time.Time // set when the next step is due at once
}

// New makes a member that does nothing before Started.
func New(cfg Config) *Member {
	m := &Member{
		cfg: cfg, backoff: backoff.Exponential{First: cfg.RetryBackoff, Most: cfg.RetryBackoffMax}, rand: backoff.NewRand(cfg.Seed),
		coordinator: -1, topics: slices.Clone(cfg.Topics), regex: cfg.Regex,
	}
	if cfg.Protocol == Classic {
		m.useClassic()
	} else {
		m.useConsumer()
	}
	return m
}

func (m *Member) useClassic() {
	m.generation = Generation{ID: NoGeneration, InstanceID: m.cfg.InstanceID, Protocol: Classic}
	m.resolved = m.regex == "" // otherwise the driver matches the pattern first
	m.rules = newClassic(m)
	m.planRemoval()
}

func (m *Member) useConsumer() {
	m.generation = Generation{ID: NoGeneration, MemberID: m.cfg.MemberID, InstanceID: m.cfg.InstanceID, Protocol: Consumer}
	m.resolved = true // the coordinator matches the regex
	m.rules = newConsumer(m)
	m.planRemoval()
}

// State returns the current state.
func (m *Member) State() State { return m.state }

// Generation identifies the membership.
func (m *Member) Generation() Generation { return m.generation }

// Owned returns the owner's partitions, sorted. Do not modify the result.
func (m *Member) Owned() []TopicPartition { return m.owned }

// Topics returns the subscribed topic names. They are sorted after the first Subscribed. Do not modify the result.
func (m *Member) Topics() []string { return m.topics }

// Coordinator is the broker that coordinates the group, -1 when unknown.
func (m *Member) Coordinator() int32 { return m.coordinator }

// Step applies one event and returns its effects.
func (m *Member) Step(now time.Time, ev Event) Effects {
	var eff Effects
	if m.ended {
		return eff
	}
	m.again = time.Time{}
	m.take(now, ev, &eff)
	if m.started && !m.ended {
		m.advance(now, &eff)
	}
	if to := m.where(); to != m.state {
		eff.Transitions = append(eff.Transitions, Transition{From: m.state, To: to, Generation: m.generation, Reason: m.reason, At: now})
		m.state = to
	}
	return eff
}

// take applies the event.
func (m *Member) take(now time.Time, ev Event, eff *Effects) {
	switch ev := ev.(type) {
	case Started:
		m.started, m.reason = true, "started"
		eff.Track = m.wanted()
	case Subscribed:
		m.subscribe(ev, eff)
	case Revoked:
		m.confirmed(ev)
	case Rejoin:
		m.rules.rejoin(ev.Reason)
	case Suspected:
		m.nextHeartbeat = now
	case Stall:
		m.stall(now, eff)
	case Resume:
		if m.stalled {
			m.stalled, m.reason = false, "resumed"
		}
	case Leave:
		if !m.leaving {
			m.leaving, m.reason = true, "asked to leave"
			m.stay = ev.Stay && m.cfg.InstanceID != "" && !m.rules.blocksRebalance()
		}
	case Abandon:
		m.end(nil, ErrClosed, eff)
	case CoordinatorFound:
		m.finding = false
		m.coordinator = ev.Broker
		m.reason = "coordinator found"
	case CoordinatorFailed:
		m.coordinatorFailed(now, ev, eff)
	case FormerRemoved:
		m.removal = noRemoval
	case Answered:
		if m.accept(ev.Request) {
			m.rules.onResponse(now, ev.Request, ev.Response, eff)
		}
	case Failed:
		if m.accept(ev.Request) {
			m.failed(now, ev, eff)
		}
	case TopologyChanged:
		m.view = ev.View
		m.rules.topology(eff)
	}
}

// accept marks a request as finished. It returns false if the request was abandoned, so that its result must be
// ignored.
func (m *Member) accept(req *Request) bool {
	if m.inFlight[req.kind] != req {
		return false
	}
	m.inFlight[req.kind] = nil
	return true
}

// subscribe changes the subscription, if it differs.
func (m *Member) subscribe(ev Subscribed, eff *Effects) {
	topics := slices.Compact(slices.Sorted(slices.Values(ev.Topics)))
	if m.resolved && ev.Regex == m.regex && slices.Equal(topics, slices.Compact(slices.Sorted(slices.Values(m.topics)))) {
		return
	}
	m.topics = topics
	m.regex = ev.Regex
	m.resolved = true
	m.rules.subscribed()
	eff.Track = m.wanted()
}

// wanted returns the topics whose metadata the subscription needs.
func (m *Member) wanted() []string { return append([]string{}, m.topics...) }

// where derives the public State from the member's fields.
func (m *Member) where() State {
	switch {
	case m.ended:
		return Ended
	case m.leaving:
		return Leaving
	case m.stalled:
		return Stalled
	case !m.started:
		return Unknown
	case m.coordinator < 0:
		return FindingCoordinator
	}
	return m.rules.where()
}

// advance takes the next actions. It looks only at the state, not at the last event, so an event that comes early, late
// or twice cannot make it skip a step.
func (m *Member) advance(now time.Time, eff *Effects) {
	if m.expired(now) {
		m.lose(ErrLost, "no heartbeat within session.timeout.ms", eff)
		if c, ok := m.rules.(*consumer); ok {
			c.mustLeaveFirst = true
		}
	}
	if m.leaving && m.depart(now, eff) {
		return
	}
	if m.stalled {
		return
	}
	if m.coordinator < 0 {
		if !m.finding && !now.Before(m.retryAt) {
			m.finding, eff.FindCoordinator = true, true
		}
		return
	}
	if m.awaitsRemoval(eff) {
		return
	}
	m.rules.advance(now, eff)
}

// send adds a request to the effects, and records it as in flight.
func (m *Member) send(now time.Time, req *Request, eff *Effects) {
	req.Broker = m.coordinator
	req.sent = now
	req.generation = m.generation
	m.inFlight[req.kind] = req
	eff.Send = append(eff.Send, req)
}

// Deadline returns when the driver must step Woke, or zero if no timer is pending.
func (m *Member) Deadline() time.Time {
	var out time.Time
	earliest := func(t time.Time) {
		if !t.IsZero() && (out.IsZero() || t.Before(out)) {
			out = t
		}
	}
	if m.ended || !m.started {
		return out
	}
	earliest(m.again)
	if !m.alive.IsZero() {
		earliest(m.alive.Add(m.cfg.Session))
	}
	earliest(m.leaveBy)
	if m.stalled || m.inFlight[kindLeave] != nil || m.removal == removing {
		return out
	}
	if m.coordinator < 0 {
		if !m.finding {
			earliest(m.retryAt)
		}
		return out
	}
	m.rules.due(earliest)
	return out
}
