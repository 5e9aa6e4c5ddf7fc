package groupmember

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// Member is a member of a consumer group. All methods may be called from any goroutine.
type Member struct {
	cfg Config
	cl  *client.Client

	ctx       context.Context // ends when the member has ended
	cancel    context.CancelCauseFunc
	group     sync.WaitGroup // the member's goroutines, except the one that calls the Listener
	callbacks wait.Inbox     // queued calls of the Listener
	called    chan struct{}  // closed when the Listener's goroutine has ended, which may take long
	stop      func()         // stops the callbacks for metadata changes
	unlist    func()         // takes the member off the roster of its process
	wake      chan struct{}  // capacity 1: wakes the run goroutine

	mu         sync.Mutex // held for steps of the machine and short updates, never while waiting
	machine    *machine.Member
	place      place
	todo       []machine.Effects // for the run goroutine, in order
	claims     map[TopicPartition]*claim
	loss       *atomic.Bool // backs Generation.Lost; set and replaced when partitions are lost
	revoked    *revocation  // the revocation in progress, or nil
	commits    wait.Inbox   // work for the goroutine that commits
	pending    []*commit    // commits that are not sent yet
	changed    wait.Signal
	rounds     int  // assignments so far
	introduced bool // the Listener has returned from the first assignment
	pattern    *regexp.Regexp
	look       chan struct{} // capacity 1: triggers topic discovery
	looking    bool
	byID       []string // topics tracked because an assignment named their ids
	ended      bool
	leaving    bool   // close was called
	leavesWith int    // number of partitions owned at that time
	leaveErr   error  // set if close timed out before the group was left
	detach     func() // unregisters the member from the client

	held atomic.Int32 // requests in flight on connClass

	// Owned by the run goroutine.
	tracked       []string     // topics
	connClass     seam.Purpose // the dedicated connection for JoinGroup and SyncGroup
	freeConnClass func()
}

// Join joins a group and waits for the first assignment, which may be empty. It fails if the configuration is wrong, if the
// group refuses the member, or when ctx ends.
func Join(ctx context.Context, cl *client.Client, opts ...Option) (*Member, error) {
	if ctx.Err() != nil { // otherwise a fast group could win the race against ctx in Await
		return nil, fmt.Errorf("groupmember: not joined: %w", context.Cause(ctx))
	}
	m, err := Start(cl, opts...)
	if err != nil {
		return nil, err
	}
	if err := m.Await(ctx); err != nil {
		m.step(machine.Abandon{})
		m.group.Wait()
		select {
		case <-m.called:
		case <-ctx.Done():
		}
		return nil, err
	}
	return m, nil
}

// Start is Join without waiting. It fails only if the configuration is wrong. Use it when the RebalanceListener needs the
// Member, and Await to wait for the first assignment.
func Start(cl *client.Client, opts ...Option) (*Member, error) {
	cfg := DefaultConfig()
	for _, o := range opts {
		if o != nil {
			o(&cfg)
		}
	}
	if cl == nil {
		return nil, errors.New("groupmember: the client is nil")
	}
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("groupmember: %w", err)
	}
	if err := cfg.checkClientID(cl); err != nil {
		return nil, fmt.Errorf("groupmember: %w", err)
	}
	for _, line := range cfg.Lint() {
		cl.Logger().Warn("kafka group member: "+line, "group", cfg.GroupID)
	}
	m := &Member{
		cfg: cfg, cl: cl, called: make(chan struct{}), wake: make(chan struct{}, 1), look: make(chan struct{}, 1),
		machine: machine.New(cfg.machine(cl.Config())), claims: map[TopicPartition]*claim{},
		detach: func() {}, loss: new(atomic.Bool), place: newPlace(cl, cfg.GroupID),
	}
	if cfg.Pattern != "" {
		m.pattern = whole(cfg.Pattern)
	}
	m.ctx, m.cancel = context.WithCancelCause(context.Background())
	m.unlist = rosterOf(cl).add(m)
	m.group.Go(m.run) // these three end when the machine has ended
	m.group.Go(func() { serve(&m.commits) })
	go func() { defer close(m.called); serve(&m.callbacks) }() // also waits for the Listener to return
	m.step(machine.Started{})
	stop := seam.OnTopology(cl, func(t *client.Topology) { m.step(machine.TopologyChanged{View: view{t}}) })
	m.mu.Lock()
	m.stop = stop
	ended := m.ended
	m.mu.Unlock()
	if ended {
		stop()
	}
	m.attach()
	meter := seam.MeterOf(cl)
	meter.Describe("group_id", m.cfg.GroupID)
	if m.cfg.InstanceID != "" {
		meter.Describe("group_instance_id", m.cfg.InstanceID)
	}
	return m, nil
}

// machine returns the configuration of the state machine.
func (c *Config) machine(of client.Config) machine.Config {
	mc := machine.Config{
		GroupID: c.GroupID, InstanceID: c.InstanceID, MemberID: newMemberID(), Topics: slices.Clone(c.Topics), Regex: c.Pattern,
		Protocol: c.Protocol.machine(), Assignors: assignors(c.Assignors), RemoteAssignor: c.RemoteAssignor,
		Session: c.SessionTimeout, Heartbeat: c.HeartbeatInterval, Rebalance: c.RebalanceTimeout,
		RetryBackoff: of.RetryBackoff, RetryBackoffMax: of.RetryBackoffMax,
		Rack: cmp.Or(c.Rack, of.Rack), Seed: cmp.Or(of.Seed, rand.Uint64()), RemoveFormer: c.RemoveFormerMembers,
	}
	mc.DefaultHeartbeat = !c.heartbeatSet && c.HeartbeatInterval == DefaultConfig().HeartbeatInterval
	if mc.Protocol == machine.Auto && c.ownAssignors() {
		mc.Protocol = machine.Classic
	}
	return mc
}

// newMemberID returns a member id for the KIP-848 protocol, where the client chooses it: a random UUID in Kafka's text
// form.
func newMemberID() string {
	id, _ := wire.RandomUUID(cryptorand.Reader) // never fails
	return id.String()
}

// Await waits for the first assignment, until the RebalanceListener has returned from it. It fails when the member or ctx ends.
// A RebalanceListener must not call Await.
func (m *Member) Await(ctx context.Context) error {
	if ctx.Err() != nil {
		return fmt.Errorf("groupmember: group %q: not waited for (%s): %w", m.cfg.GroupID, m.State(), context.Cause(ctx))
	}
	var gaveUp error
	m.mu.Lock()
	for gaveUp == nil && !m.ended && !m.introduced {
		gaveUp = m.changed.Wait(ctx, &m.mu)
	}
	ended := context.Cause(m.ctx)
	m.mu.Unlock()
	if gaveUp != nil {
		return fmt.Errorf("groupmember: group %q: no assignment yet (%s): %w", m.cfg.GroupID, m.State(),
			m.explain(gaveUp))
	}
	return ended
}

// State returns what the member is doing, in one word.
func (m *Member) State() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return State(m.machine.State().String())
}

// Generation returns the current membership. Its ID is -1 while there is none.
func (m *Member) Generation() Generation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.generationOf(m.machine.Generation())
}

// Coordinator returns the id of the broker that coordinates the group, or -1 while it is not known.
func (m *Member) Coordinator() int32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.machine.Coordinator()
}

// Assignment returns the partitions that the member holds, sorted. A partition that the group wants back is among them until it
// is given up.
func (m *Member) Assignment() []TopicPartition {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.machine.Owned())
}

// Context returns a context that ends with the member. Its cause is ErrClosed, or a *GroupError if the group refused the
// member.
func (m *Member) Context() context.Context { return m.ctx }

// Config returns a copy of the configuration.
func (m *Member) Config() Config { return m.cfg }

// Subscribe changes the subscription to these topics. A rebalance follows.
func (m *Member) Subscribe(topics ...string) error {
	if len(topics) == 0 {
		return &client.FieldError{Key: "Topics", Reason: "is empty; to give up all partitions, call Leave or Close"}
	}
	m.mu.Lock()
	m.pattern = nil
	m.mu.Unlock()
	m.step(machine.Subscribed{Topics: topics})
	return nil
}

// SubscribePattern changes the subscription to all topics whose whole name matches an RE2 expression. A rebalance follows.
func (m *Member) SubscribePattern(re2 string) error {
	if re2 == "" {
		return &client.FieldError{Key: "Pattern", Reason: "is empty; to give up all partitions, call Leave or Close"}
	}
	if _, err := regexp.Compile(re2); err != nil {
		return &client.FieldError{Key: "Pattern", Value: re2, Reason: fmt.Sprintf("is no RE2 expression: %v", err)}
	}
	m.mu.Lock()
	m.pattern = whole(re2)
	classic := m.machine.Generation().Protocol == machine.Classic
	m.mu.Unlock()
	if classic {
		signal(m.look)
		signal(m.wake) // starts the discovery goroutine if it is not running
		return nil
	}
	m.step(machine.Subscribed{Regex: re2})
	return nil
}

// Rejoin asks the group for a rebalance. The reason appears in the broker's log. With ProtocolConsumer it only sends a
// heartbeat at once.
func (m *Member) Rejoin(reason string) { m.step(machine.Rejoin{Reason: reason}) }

// Stall leaves the group until Resume. Use it when the program does not process its partitions any more, so that other members
// get them. Claims end with ErrStalled.
func (m *Member) Stall() { m.step(machine.Stall{}) }

// Resume joins the group again after Stall.
func (m *Member) Resume() { m.step(machine.Resume{}) }
