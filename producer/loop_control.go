package producer

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/cowmap"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file has the loop's work beside sending: metadata updates, producer ids and aborts.

// followTopology passes each change of the client's metadata to the loop, until stop is called.
func (l *loop) followTopology() (stop func()) {
	var seen int64
	return seam.OnTopology(l.p.cl, func(top *client.Topology) {
		if names, partial := seam.PartialUpdate(top); partial && top.Version == seen+1 {
			l.control(func() { l.applyTopics(names) })
		} else {
			l.control(l.applyTopology)
		}
		seen = top.Version
	})
}

// publishedTopics waits for a topic that addTopic is about to publish, because that may have older metadata.
func (p *Producer) publishedTopics() *cowmap.Map[string, topic] {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	return p.topics.Load()
}

// applyTopics updates a few topics. Visiting all for each new topic would take quadratic time.
func (l *loop) applyTopics(names []string) {
	topics := l.p.publishedTopics()
	for _, name := range names {
		if t := topics.Get(name); t != nil {
			l.updateTopic(t)
		}
	}
	l.p.viewsUpdated.Notify()
}

// applyTopology updates all topics from the client's latest metadata.
func (l *loop) applyTopology() {
	for _, t := range l.p.publishedTopics().All() {
		l.updateTopic(t)
		t.limit.Expire(time.Now())
	}
	l.forgetIdle()
	l.p.viewsUpdated.Notify()
}

// refresh requests new metadata. If records wait for a deleted topic, the client keeps looking for it.
func (l *loop) refresh() {
	top := l.p.cl.Topology()
	for name, t := range l.p.topics.Load().All() {
		if !hasPartitions(top.Topic(name)) && t.busy() {
			seam.NeedTopics(l.p.cl, name)
		}
	}
	l.p.cl.RefreshMetadata()
}

// updateTopic applies the latest metadata to one topic, and reports changed leaders to the machine. It reads the
// topology itself, because a stale one would look like a recreated topic.
func (l *loop) updateTopic(t *topic) {
	top := l.p.cl.Topology()
	known := top.Topic(t.name)
	beingCreated := t.stale.Load() && !hasPartitions(known)
	defer t.stale.Store(known == nil || beingCreated) // after the view
	if !hasPartitions(known) {
		for _, pt := range *t.parts.Load() { // the topic is deleted, or missing from the metadata
			l.setLeader(pt, -1, -1)
		}
		return
	}
	replaced := t.detectReplacement(known, top.Version)
	if replaced {
		l.restart(t)
	}
	t.grow(l.p, known, replaced)
	parts := *t.parts.Load()
	for i := range known.Partitions {
		kp := &known.Partitions[i]
		pt := parts[kp.ID]
		if l.p.rack != "" {
			pt.rack.Store(new(top.Brokers[kp.Leader].Rack))
		}
		l.setLeader(pt, kp.Leader, kp.LeaderEpoch)
	}
	for _, pt := range parts {
		if !pt.known {
			l.setLeader(pt, -1, -1) // the metadata does not list this partition
		}
	}
	if s := t.sticky.Load(); s != nil && s.leader < 0 {
		t.nextSticky(l.p, s)
	}
}

func (l *loop) setLeader(pt *part, leader, epoch int32) {
	if pt.known && pt.leader == leader && pt.epoch == epoch {
		return
	}
	pt.known = true
	pt.leader = leader
	pt.epoch = epoch
	pt.link.Store(l.linkTo(leader))
	l.event(machine.Event{Kind: machine.LeaderChanged, Partition: pt.m, Leader: leader, LeaderEpoch: epoch})
}

// requestProducerID sends InitProducerId on a new goroutine, which stops when the producer does.
func (l *loop) requestProducerID() {
	p := l.p
	p.goroutines.Go(func() {
		req := message.NewInitProducerIdRequest()
		req.TransactionalId = nil // idempotence without transactions
		req.TransactionTimeoutMs = math.MaxInt32
		resp, err := p.cl.Request(p.quit, client.AnyBroker(), req)
		e := machine.Event{Kind: machine.ProducerIDReceived, Err: err}
		if err == nil {
			r := resp.(*message.InitProducerIdResponse)
			e.ID, e.Epoch = r.ProducerId, r.ProducerEpoch
			if r.ErrorCode != 0 {
				e.Err = &client.OpError{Op: "InitProducerId", Partition: -1, Attempts: 1, Err: errcode.Code(r.ErrorCode)}
			}
		}
		e.Fatal = e.Err != nil && !client.Retriable(e.Err)
		p.loop.control(func() { p.loop.event(e) })
	})
}

// noteBumps reports the partitions whose producer epoch was bumped. That happens after a batch failed or a topic was
// recreated.
func (l *loop) noteBumps(bumped []*machine.Partition) {
	for _, mp := range bumped {
		pt := mp.Owner.(*part)
		id, epoch := mp.Producer()
		text := fmt.Sprintf("producer id %d continues in epoch %d", id, epoch)
		if id < 0 {
			text = "another producer id is needed"
		}
		seam.Note(l.p.cl, client.NoteEvent{Role: "producer", Kind: "epoch-bump", Topic: pt.topic.name, Partition: pt.index, Text: text})
	}
	if len(bumped) > 0 {
		first := bumped[0].Owner.(*part)
		l.p.cl.Logger().Info("kafka: the producer begins a new epoch after unwritten records or a replaced topic",
			"topic", first.topic.name, "partition", first.index, "partitions", len(bumped))
	}
}

// revokeAll cancels the requests that are not written yet.
func (l *loop) revokeAll() {
	for _, r := range slices.Clone(l.inFlight) {
		l.revoke(r)
	}
}

// abort fails every record with cause.
func (l *loop) abort(cause error) {
	l.revokeAll()
	l.stepNow()
	for pt := range l.p.partitions {
		l.gather(pt, false, &l.events)
	}
	l.aborted = fmt.Errorf("%w: %w", ErrClosed, cause)
	l.event(machine.Event{Kind: machine.Aborted, Err: l.aborted})
	l.stepNow() // after this step, every batch is in the callback queue
}
