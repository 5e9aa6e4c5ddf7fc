package producer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/sizing"
	"github.com/ottla-kafka/ottla/producer/internal/sticky"
	"github.com/ottla-kafka/ottla/producer/machine"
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

	// For forgetIdle.
	used      time.Time   // approximate time of the last record; only for the loop
	forgotten atomic.Bool // dropped as idle, so its metadata may be stale
}

// partitions yields those of all topics.
func (p *Producer) partitions(yield func(*part) bool) {
	for _, t := range *p.topics.Load() {
		for _, pt := range *t.parts.Load() {
			if !yield(pt) {
				return
			}
		}
	}
}

// recentTopic returns the topic that was used last if it has that name, or else nil.
func (p *Producer) recentTopic(name string) *topic {
	if t := p.lastTopic.Load(); t != nil && t.name == name && !t.forgotten.Load() {
		return t
	}
	return nil
}

// topic finds a topic, and waits for its metadata the first time.
func (p *Producer) topic(ctx context.Context, name string, wait bool) (*topic, error) {
	t := (*p.topics.Load())[name]
	if t == nil || (wait && t.forgotten.Load()) {
		var err error
		t, err = p.learnTopic(ctx, name, wait)
		if err != nil {
			return nil, err
		}
	}
	p.lastTopic.Store(t)
	return t, nil
}

func (p *Producer) learnTopic(ctx context.Context, name string, wait bool) (*topic, error) {
	if name == "" {
		return nil, notWritten(fmt.Errorf("the record has no topic: set Record.Topic"))
	}
	if !p.want(name, wait) {
		return nil, notWritten(ErrClosed)
	}
	if wait {
		defer p.unwant(name)
	}
	top := p.cl.Topology()
	if known := top.Topic(name); known == nil || len(known.Partitions) == 0 {
		p.noteUnknown(name)
		if !wait {
			return nil, notWritten(fmt.Errorf("topic %s: %w; call Warm first, or Submit, which waits", name, ErrTopicPending))
		}
		bounded, cancel := context.WithTimeoutCause(ctx, p.cfg.MaxBlock,
			fmt.Errorf("no metadata for topic %s within max.block.ms (%s)", name, p.cfg.MaxBlock))
		defer cancel()
		defer context.AfterFunc(p.refusing, cancel)()
		var err error
		top, err = p.cl.AwaitTopics(bounded, name)
		if err != nil {
			if p.closed.Load() {
				err = ErrClosed
			}
			return nil, notWritten(err)
		}
		known = top.Topic(name)
		if known == nil || len(known.Partitions) == 0 {
			return nil, notWritten(fmt.Errorf("topic %s: %w", name, client.ErrUnknownTopic))
		}
	}
	return p.addTopic(name, top)
}

// addTopic creates the topic's state, or updates one that was dropped as idle.
func (p *Producer) addTopic(name string, top *client.Topology) (*topic, error) {
	t, err := p.newTopic(name, top)
	if err == nil && t.forgotten.Load() {
		done := make(chan struct{})
		p.loop.control(func() { p.loop.relearn(t); close(done) })
		select {
		case <-done: // short: the loop never blocks
		case <-p.closeDone: // the loop has stopped
			return nil, notWritten(ErrClosed)
		}
	}
	return t, err
}

func (p *Producer) newTopic(name string, top *client.Topology) (*topic, error) {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if p.closed.Load() {
		return nil, notWritten(ErrClosed)
	}
	p.interestIn(name).used = true
	delete(p.unknown, name)
	old := *p.topics.Load()
	if t := old[name]; t != nil {
		return t, nil
	}
	t := &topic{name: name, number: len(old), used: time.Now(), meter: p.meter.Topic(name, "")}
	t.grow(p, top.Topic(name), false)
	topics := make(map[string]*topic, len(old)+1)
	for k, v := range old {
		topics[k] = v
	}
	topics[name] = t
	p.loop.control(func() { p.loop.updateTopic(t) }) // first, so that the leaders reach the loop before any record
	p.topics.Store(&topics)
	return t, nil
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
		parts = append([]*part(nil), parts...)
		for len(parts) < n {
			// updateTopic sets the leader and the rack.
			pt := &part{topic: t, index: int32(len(parts)), p: p, leader: -1, epoch: -1}
			pt.m = machine.NewPartition(pt)
			pt.link.Store(new(link))
			parts = append(parts, pt)
		}
		t.parts.Store(&parts)
	}
	id := known.ID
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
	t.id.Store(&id)
	if t.sticky.Load() == nil {
		t.nextSticky(p, nil)
	}
}

// partitionCount returns the highest partition id plus one, because metadata may omit partitions. known must have at
// least one.
func partitionCount(known *client.Topic) int32 {
	return known.Partitions[len(known.Partitions)-1].ID + 1
}

// choosePartition returns the partition for a record.
func (p *Producer) choosePartition(t *topic, r *Record) (*part, error) {
	view := t.view.Load()
	at := r.partition - 1
	if r.partition == 0 {
		at = p.cfg.Partitioner.Partition(view, r.Key, r.Value)
		if at == partition.Sticky {
			return t.sticky.Load(), nil
		}
	}
	if at < 0 || at >= view.Partitions {
		return nil, p.noSuchPartition(view, at, r.partition != 0)
	}
	return (*t.parts.Load())[at], nil
}

// noSuchPartition returns the error for a partition that Record.To has named, or that the partitioner has chosen.
func (p *Producer) noSuchPartition(view *partition.Topic, at int32, named bool) error {
	p.cl.RefreshMetadata() // the partition may be new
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
		l := sticky.Load{Partition: pt.index, Queued: int(pt.queued.Load())}
		if p.cfg.AvailabilityTimeout > 0 {
			l.Stalled = pt.stalled(p.cfg.AvailabilityTimeout)
		}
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
	if len(loads) == 0 {
		for _, pt := range parts {
			add(pt)
		}
	}
	next := sticky.Next(loads, rand.Float64(), p.cfg.Adaptive, p.rack)
	t.sticky.CompareAndSwap(old, parts[next])
}
