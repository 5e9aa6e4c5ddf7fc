package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// topology applies new metadata to all partitions and brokers.
func (f *Fetcher) topology(v View, eff *Effects) {
	first := f.view == nil
	f.view = v
	for _, b := range f.brokers {
		f.activateAll(b)
	}
	for p := range f.parts.all {
		if first {
			p.clearFailures()
		}
		f.applyMetadata(p, eff)
	}
	for _, b := range f.brokers {
		if !v.Broker(b.id) && !b.inFlight {
			b.session.lost()
		}
	}
	eff.Wake = true
}

// applyMetadata updates one partition's topic id, leader and preferred replica from the current metadata.
func (f *Fetcher) applyMetadata(p *partition, eff *Effects) {
	id, code, known := f.view.Topic(p.Topic)
	hasID := known && code == errcode.None && !id.IsZero()
	switch {
	case !hasID || id == p.topicID:
	case p.topicID.IsZero():
		p.topicID = id
	case p.state == halted:
		return // the metadata's leaders belong to the new topic
	default:
		f.replaced(p, id, eff)
		if p.state == halted {
			return
		}
	}
	if p.preferred >= 0 && !f.view.Broker(p.preferred) {
		p.dropPreferred(eff)
	}
	// Brokers learn of changes at different times, so ignore a lower leader epoch while the known leader works. Otherwise
	// trust the client, which has accepted it: the cluster was restored, or a topic without an id was created again.
	l := f.view.Leader(p.TopicPartition)
	olderEpoch := l.Epoch >= 0 && l.Epoch < p.leaderEpoch
	works := !p.topicID.IsZero() && p.failing.IsZero()
	if l.Broker < 0 || (olderEpoch && works) {
		return
	}
	if l.Broker != p.leader {
		p.busy = false // the old leader may never respond to its lookup
	}
	elected := l.Epoch >= 0 && l.Epoch != p.leaderEpoch
	if l.Broker != p.leader || elected {
		p.retryAt = zeroTime // a new leader ends the backoff
	}
	replacedLeader := elected && p.leaderEpoch >= 0
	if replacedLeader && p.state == fetching && p.checkedEpoch() >= 0 {
		p.state = validating // KIP-320: check that the new leader has what was read from the old one
	}
	p.leader, p.leaderEpoch = l.Broker, l.Epoch
}

// replaced handles a topic that has a new id: it halts the partition, or with Adopt reads the new topic.
func (f *Fetcher) replaced(p *partition, id wire.UUID, eff *Effects) {
	err := &ReplacedError{Topic: p.Topic, Old: p.topicID, New: id, Position: p.next}
	p.notify(Notice{Kind: NoticeReplaced, Broker: -1, Old: p.next, New: nowhere,
		Reason: fmt.Sprintf("topic id was %s and is %s", err.Old, err.New), Err: err}, eff)
	if !f.cfg.Adopt {
		f.halt(p, err, eff)
		return
	}
	// Read the new topic from its start. Buffered data of the old one stays valid. Fetches in flight have the old id,
	// so their responses are ignored.
	p.renew(id)
	p.resolve(Earliest, "the topic was replaced")
}
