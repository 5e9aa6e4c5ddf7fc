package producer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/producer/internal/sizing"
	"github.com/ottla-kafka/ottla/producer/internal/sticky"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire"
)

// topic is the producer's state for one topic. Send and Submit read it without a lock, through atomic pointers. Those
// are written by the loop or under Producer.topicsMu.
type topic struct {
	name   string
	number int // in order of first use; sorts the batches of a request
	id     atomic.Pointer[wire.UUID]
	parts  atomic.Pointer[[]*part] // parts[i] is partition i; it only grows
	view   atomic.Pointer[partition.Topic]
	sticky atomic.Pointer[part]
	limit  sizing.Topic
	meter  *seam.TopicMeter

	// For detectReplacement. Only the loop uses them.
	fewer   int   // consecutive topologies with fewer partitions than view
	fewerAt int64 // the version of the last of them

	// For forgetIdle. Only the loop uses them.
	used time.Time // approximate time of the last record
	idle bool      // the producer does not track its metadata

	// stale is set while the client has no metadata for the topic, because it was idle. view may lack new partitions.
	stale atomic.Bool
	// lackedAt is when new metadata last lacked a partition that a record needed.
	lackedAt atomic.Pointer[time.Time]
}

// partitions yields those of all topics.
func (p *Producer) partitions(yield func(*part) bool) {
	for _, t := range p.topics.Load().All() {
		for _, pt := range *t.parts.Load() {
			if !yield(pt) {
				return
			}
		}
	}
}

// knownTopic returns a topic that has had metadata, or else nil.
func (p *Producer) knownTopic(name string) *topic {
	if t := p.lastTopic.Load(); t != nil && t.name == name {
		return t
	}
	t := p.topics.Load().Get(name)
	p.lastTopic.Store(t)
	return t
}

// currentTopic returns a topic whose view is not stale. It waits for metadata if that is necessary.
func (p *Producer) currentTopic(ctx context.Context, name string) (*topic, error) {
	if t := p.knownTopic(name); t != nil && !t.stale.Load() {
		return t, nil
	}
	t, err := p.learnTopic(ctx, name, true)
	if err == nil {
		p.refreshStale(ctx, t)
	}
	return t, err
}

// lookUp calls find for all topics at once, and yields its results as they come.
func (p *Producer) lookUp(names []string, find func(name string) error) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		p.track(names...) // one Metadata request for all
		defer seam.RemoveTopics(p.cl, names...)

		errs, done := make([]error, len(names)), make(chan int, len(names))
		for i, name := range names {
			go func() { // ends within max.block.ms
				errs[i] = find(name)
				done <- i
			}()
		}
		for range names {
			if i := <-done; !yield(names[i], errs[i]) {
				return
			}
		}
	}
}

// blocking returns the context for a wait of at most max.block.ms, which also ends with Close.
func (p *Producer) blocking(ctx context.Context, timeout error) (context.Context, func()) {
	ctx, cancel := context.WithTimeoutCause(ctx, p.cfg.MaxBlock, timeout)
	stop := context.AfterFunc(p.refusing, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

var errNoTopic = errors.New("the record has no topic: set Record.Topic")

// learnTopic returns a topic once the client has its metadata. Without wait, it only requests that.
func (p *Producer) learnTopic(ctx context.Context, name string, wait bool) (*topic, error) {
	if name == "" {
		return nil, notWritten(errNoTopic)
	}
	if !p.want(name, wait) {
		return nil, notWritten(ErrClosed)
	}
	if wait {
		defer p.unwant(name)
	}
	if known := p.cl.Topology().Topic(name); hasPartitions(known) {
		return p.addTopic(name, known)
	}

	p.noteUnknown(name)
	if !wait {
		return nil, fmt.Errorf("%w: topic %s: %w; call Warm first, or Submit, which waits",
			ErrNotWritten, name, ErrTopicPending)
	}
	ctx, cancel := p.blocking(ctx, fmt.Errorf("no metadata for topic %s within max.block.ms (%s)", name, p.cfg.MaxBlock))
	defer cancel()
	top, err := p.cl.AwaitTopics(ctx, name)
	switch {
	case p.closed.Load():
		return nil, notWritten(ErrClosed)
	case err != nil:
		return nil, notWritten(err)
	case !hasPartitions(top.Topic(name)):
		return nil, notWritten(fmt.Errorf("topic %s: %w", name, client.ErrUnknownTopic))
	}
	return p.addTopic(name, top.Topic(name))
}

func hasPartitions(known *client.Topic) bool { return known != nil && len(known.Partitions) > 0 }

// addTopic creates the topic's state, unless it exists.
func (p *Producer) addTopic(name string, known *client.Topic) (*topic, error) {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if p.closed.Load() {
		return nil, notWritten(ErrClosed)
	}
	p.interestIn(name).used = true
	delete(p.unknown, name)
	topics := p.topics.Load()
	if t := topics.Get(name); t != nil {
		return t, nil
	}

	t := &topic{name: name, number: p.topicCount, used: time.Now(), meter: p.meter.Topic(name, "")}
	t.grow(p, known, false)
	p.topicCount++
	p.loop.control(func() { p.loop.updateTopic(t) }) // first, so that the leaders reach the loop before any record
	p.topics.Store(new(topics.With(map[string]*topic{name: t})))
	return t, nil
}

// staleWait is how long a record waits for the new view of an idle topic, before its partition is chosen. It allows for
// a broker's restart, and for a silent broker that is tried first.
const staleWait = 5 * time.Second

// refreshStale waits briefly for a topic's view, if that is stale. In an outage the old view is used after that.
func (p *Producer) refreshStale(ctx context.Context, t *topic) {
	if !t.stale.Load() {
		return
	}
	defer p.noteWakeUp(time.Now())
	p.want(t.name, false)
	brief, cancel := context.WithTimeout(ctx, staleWait)
	defer cancel()
	p.awaitView(brief, func() bool { return !t.stale.Load() })
	if ctx.Err() == nil {
		t.stale.Store(false) // the next records must not wait as long, each
	}
}

// awaitPartition waits for a refresh of the metadata, because a record needs a partition that the view lacks. After a
// refresh in vain it returns at once for retry.backoff.max.ms, or a run of such records would take a refresh each.
func (p *Producer) awaitPartition(ctx context.Context, t *topic, index int32) {
	if at := t.lackedAt.Load(); at != nil && time.Since(*at) < p.cfg.RetryBackoffMax {
		return
	}
	p.want(t.name, false)

	found := func() bool { return index < t.view.Load().Partitions }
	// The next response may belong to an older request. The one after it cannot.
	requests := 0
	p.awaitView(ctx, func() bool {
		if found() || requests == 2 {
			return true
		}
		requests++
		p.cl.RefreshMetadata()
		return false
	})
	if !found() {
		t.lackedAt.Store(new(time.Now()))
	}
}

// awaitView calls done now and after each update of the views, until it returns true or max.block.ms has passed.
func (p *Producer) awaitView(ctx context.Context, done func() bool) {
	ctx, cancel := p.blocking(ctx, nil)
	defer cancel()
	for updated := p.viewsUpdated.Next(); !done(); updated = p.viewsUpdated.Next() {
		select {
		case <-updated:
		case <-ctx.Done():
			return
		}
	}
}

// grow adds the partitions that are new in the metadata, and publishes a new view for partitioners. The partition count
// shrinks only if the topic was recreated.
func (t *topic) grow(p *Producer, known *client.Topic, replaced bool) {
	var parts []*part
	if now := t.parts.Load(); now != nil {
		parts = *now
	}
	n := int(partitionCount(known))
	if n > len(parts) {
		parts = slices.Clone(parts)
		for len(parts) < n {
			// updateTopic sets the leader and the rack.
			pt := &part{topic: t, index: int32(len(parts)), p: p, leader: -1, epoch: -1}
			pt.m = machine.NewPartition(pt)
			pt.link.Store(new(link))
			parts = append(parts, pt)
		}
		t.parts.Store(&parts)
	}
	count := int32(n)
	if view := t.view.Load(); view != nil && !replaced {
		count = max(count, view.Partitions)
	}
	view := &partition.Topic{Name: t.name, Partitions: count}
	for _, kp := range known.Partitions {
		if kp.Leader >= 0 {
			view.Available = append(view.Available, kp.ID)
		}
	}
	t.view.Store(view)
	t.id.Store(new(known.ID))
	if t.sticky.Load() == nil {
		t.nextSticky(p, nil)
	}
}

// partitionCount returns the highest partition id plus one, because metadata may omit partitions. known must have at
// least one.
func partitionCount(known *client.Topic) int32 {
	return known.Partitions[len(known.Partitions)-1].ID + 1
}

// choosePartition returns the partition for a record. If the caller may wait, it first makes sure of the view.
func (p *Producer) choosePartition(ctx context.Context, t *topic, r *Record, s *submission) (*part, error) {
	at, named := r.Partition()
	if !named {
		// A key's partition depends on their number. Send loses no time by this, because it waits for the leader anyway.
		needsView := r.Key != nil || s.w != nil
		if s.wait && needsView && t.stale.Load() {
			p.refreshStale(ctx, t)
		}
		at = p.cfg.Partitioner.Partition(t.view.Load(), r.Key, r.Value)
		if at == partition.Sticky {
			return t.sticky.Load(), nil
		}
	}

	if s.wait && at >= t.view.Load().Partitions { // it may be new
		p.awaitPartition(ctx, t, at)
	}
	if view := t.view.Load(); at < 0 || at >= view.Partitions {
		return nil, p.noSuchPartition(view, at, named)
	}
	return (*t.parts.Load())[at], nil
}

// noSuchPartition returns the error for a partition that Record.To has named, or that the partitioner has chosen.
func (p *Producer) noSuchPartition(view *partition.Topic, at int32, named bool) error {
	p.want(view.Name, false)
	p.cl.RefreshMetadata() // for the next record, if this one could not wait
	who := "the partitioner chose"
	if named {
		who = "Record.To named"
	}
	return notWritten(fmt.Errorf("%s partition %d of topic %s, which has partitions 0 to %d",
		who, at, view.Name, view.Partitions-1))
}

// nextSticky chooses a new sticky partition, unless another goroutine has already replaced old.
func (t *topic) nextSticky(p *Producer, old *part) {
	if t.sticky.Load() != old {
		return
	}
	view := t.view.Load() // load view first: grow stores parts first, so parts is long enough
	parts := (*t.parts.Load())[:view.Partitions]
	if len(parts) == 1 {
		t.sticky.CompareAndSwap(old, parts[0])
		return
	}
	loads := make([]sticky.Load, 0, 32) // on the stack
	if len(parts) > cap(loads) {
		loads = make([]sticky.Load, 0, len(parts))
	}
	add := func(pt *part) {
		l := sticky.Load{Partition: pt.index, Queued: int(pt.queued.Load()), Stalled: pt.stalled()}
		if rack := pt.rack.Load(); rack != nil {
			l.Rack = *rack
		}
		loads = append(loads, l)
	}
	for _, i := range view.Available {
		if pt := parts[i]; pt != old || len(view.Available) == 1 {
			add(pt)
		}
	}
	takesRecords := func(l sticky.Load) bool { return !l.Stalled }
	if old != nil && !slices.ContainsFunc(loads, takesRecords) && slices.Contains(view.Available, old.index) {
		add(old) // it may be the only one that is not stalled
	}
	if len(loads) == 0 {
		for _, pt := range parts {
			add(pt)
		}
	}
	next := sticky.Next(loads, rand.Float64(), p.cfg.Adaptive, p.rack)
	t.sticky.CompareAndSwap(old, parts[next])
}
