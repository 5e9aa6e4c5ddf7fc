package consumer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// groupOf makes the group of a consumer with a group.id.
func groupOf(c *Consumer) *claims.Group {
	of := &c.cfg.Group
	cfg := claims.Config{
		ID: of.ID, Client: c.cl, Driver: c.driver, Reader: c.reader, Closing: &c.closing, Subscribed: &c.subscribed,
		From: c.cfg.From.where, Start: c.cfg.start(), AutoCommit: of.AutoCommit, AutoCommitInterval: of.AutoCommitInterval,
		MaxPollInterval: of.MaxPollInterval, DrainTimeout: of.drain(), APITimeout: c.cfg.APITimeout,
		OnAssigned: of.OnAssigned, OnRevoked: of.OnRevoked, OnLost: of.OnLost,
		OnStall: func(s claims.Stall) error { return reportStall(c, Stall(s)) },
		OnCommit: func(offsets map[TopicPartition]Offset, began time.Time, err error) {
			for _, f := range c.cfg.OnCommit {
				goroutine.Isolate(func() { f(CommitEvent{offsets, began, err}) })
			}
		},
		ReadCommitted: c.cfg.Isolation == ReadCommitted, ReadOnly: c.cfg.readOnly,
	}
	if c.cfg.joins() {
		cfg.Member = new(c.cfg.member())
	}
	if owner := c.cfg.retriesOf; owner != nil {
		cfg.Serves, _ = owner.source.group() // Run has checked it
	}
	return claims.New(cfg)
}

// joined returns the group, and joins it first if necessary.
func (c *Consumer) joined() (*claims.Group, error) {
	g, err := c.source.group()
	if err != nil {
		return nil, err
	}
	return g, g.Joined()
}

// joinedFor is joined for an operation that must not begin once ctx has ended.
func (c *Consumer) joinedFor(ctx context.Context, op string) (*claims.Group, error) {
	if err := c.checkContext(ctx, op); err != nil {
		return nil, err
	}
	return c.joined()
}

// Generation identifies the membership in the group. Its ID is -1 while the consumer is not a member. If a partition is
// lost while you process its records, the ID is -1 until you request more. Then txn.Tx.SendOffsets rejects their
// offsets.
func (c *Consumer) Generation() groupmember.Generation { return c.source.generation() }

// grouped is the source of a consumer with a group.id, whether it is a member or has assigned partitions.
type grouped struct {
	c    *Consumer
	g    *claims.Group
	open pump.Deliveries[Record]

	intercepting sync.Mutex // the workers of Run intercept retries, and interceptors need not be safe for concurrent use
}

func newGrouped(c *Consumer) *grouped {
	g := groupOf(c)
	most := cmp.Or(c.cfg.MaxUnacknowledged, defaultUnacknowledged)
	return &grouped{c: c, g: g, open: pump.NewDeliveries(pumpSource(c, g), most, c.cfg.MaxPartitionBytes)}
}

func (s *grouped) group() (*claims.Group, error)           { return s.g, nil }
func (s *grouped) positioned() error                       { return nil }
func (s *grouped) remove(list []TopicPartition)            { s.g.Remove(list) }
func (s *grouped) partitions() []TopicPartition            { return s.g.Assigned() }
func (s *grouped) done(tp TopicPartition) (position, bool) { return s.g.Position(tp) }
func (s *grouped) resting(p PartitionState) bool {
	return s.g.WaitsOnPurpose(p.TopicPartition, p.Paused)
}
func (s *grouped) draining() map[TopicPartition]int64 { return s.g.Draining() }
func (s *grouped) abandon()                           { s.g.Abandon() }

func (s *grouped) close(ctx context.Context, leave bool) (lost, left error) {
	return s.g.Close(ctx, leave)
}

func (s *grouped) manual() error {
	if !s.g.Manual() {
		return errGroupAssigns
	}
	return nil
}

func (s *grouped) add(list []Assignment) {
	starts := make([]machine.Added, len(list))
	for i, a := range list {
		starts[i] = machine.Added{TopicPartition: a.TopicPartition, Start: a.Start.where}
	}
	s.g.Add(starts)
}

func (s *grouped) subscribe(to *topics.Subscription) error { return s.g.Subscribe(to) }

func (s *grouped) steer(list []TopicPartition, event func(TopicPartition) machine.Event) error {
	return s.g.ApplyToEach(list, event)
}

func (s *grouped) health(h *Health) (obstacles []progress.Obstacle, ended error) {
	h.Joined, ended = s.g.Health()
	return s.g.Obstacles(), ended
}

func (s *grouped) membership() Membership {
	state, generation, list := s.g.Describe()
	out := Membership{Group: s.g.Config.ID, State: state, Generation: generation}
	for _, info := range list {
		out.Claims = append(out.Claims, ClaimInfo(info))
	}
	return out
}

func (s *grouped) generation() groupmember.Generation { return s.g.DeliveredIn() }
func (s *grouped) wrap(op string, err error) error    { return s.g.WrapError(op, err) }
func (s *grouped) mustRead() bool                     { return !s.g.Manual() }
func (s *grouped) acknowledged() bool                 { return s.open.Acknowledged() }
func (s *grouped) sharedPartitions() []TopicPartition { return nil }
func (s *grouped) expect([]TopicPartition)            {}

func (s *grouped) awaitHandlers(ctx context.Context) error {
	if s.g.AwaitFeeder(ctx) {
		return nil
	}
	return context.Cause(ctx)
}

func (s *grouped) records(ctx context.Context, yield func(Record, error) bool) {
	s.c.fetchedRecords(ctx, yield)
}

func (s *grouped) run(ctx context.Context, o *RunOptions, handle Handler) error {
	return s.c.run(ctx, plan{run: o, each: handle})
}

func (s *grouped) confirm(ctx context.Context) error { return s.c.Commit(ctx) }

// intercept keeps the record as it was, because it may become a letter.
func (s *grouped) intercept(r Record) Record {
	r.raw = new(forLetter(&r))
	r.raw.Raw, r.Headers = true, slices.Clone(r.Headers)
	s.intercepting.Lock()
	defer s.intercepting.Unlock()
	return intercepted(s.c.cfg.Interceptors, r)
}

func (s *grouped) prepare(ctx context.Context) error { return s.g.Prepare(ctx) }
func (s *grouped) requested()                        { s.g.MarkDoneAndRejoin() }
func (s *grouped) committedLate()                    { s.g.MarkAllDone() }
func (s *grouped) rewinds() bool                     { return true }

func (s *grouped) entered(w pump.Way) {
	s.g.MarkDoneAndRejoin()
	s.g.NoteReader(w.Deliveries)
}

func (s *grouped) left() {
	if s.c.closing.Load() {
		s.g.MarkIdle()
	}
}

func (s *grouped) requestedLate() {
	if s.c.reader.Enter() {
		s.g.MarkDone()
		s.c.reader.Leave()
	}
}

func (s *grouped) delivering(batch *fetch.Reading, how fetch.Holds) *claims.Incarnation {
	return s.g.TrackDelivery(batch, how)
}

func (s *grouped) rewind(r *Record) bool {
	return r.claim != nil && r.claim.Group == s.g && r.claim.RewindTo(position{Offset: r.Offset, Epoch: -1})
}

func (s *grouped) reachedEnds() func() bool { return s.doneUpTo((*fetch.Cell).Until) }

func (s *grouped) caughtUp(ends *ends) func() bool {
	return s.doneUpTo(func(cell *fetch.Cell) int64 { return (*ends)[cell.TopicPartition].In(cell) })
}

func (s *grouped) doneUpTo(end func(*fetch.Cell) int64) func() bool {
	var empty time.Time // since when the member has had no partitions
	return func() bool { return s.g.DoneUpTo(end, &empty) }
}
