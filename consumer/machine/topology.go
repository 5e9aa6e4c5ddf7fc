package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// topology takes a new picture of the cluster to every partition.
func (f *Fetcher) topology(v View, eff *Effects) {
	first := f.view == nil
	f.view = v
	for _, p := range f.parts {
		if first {
			p.fine()
		}
		f.place(p, eff)
	}
	for _, b := range f.brokers {
		if !v.Broker(b.id) && !b.inFlight {
			b.session.lost()
		}
	}
	eff.Wake = true
}

// place applies the present picture to one partition.
func (f *Fetcher) place(p *partition, eff *Effects) {
	id, code, known := f.view.Topic(p.Topic)
	switch {
	case !known || code != errcode.None || id.IsZero() || id == p.topicID:
	case p.topicID.IsZero():
		p.topicID = id
	case p.state == halted:
		return // the leaders are those of another topic
	default:
		if f.replaced(p, id, eff); p.state == halted {
			return
		}
	}
	if p.preferred >= 0 && !f.view.Broker(p.preferred) {
		p.dropPreferred(eff)
	}
	// Brokers learn of changes one after the other, so a lower epoch is old news. Without ids it may be of a new topic, and the
	// client decides whether to believe it.
	l := f.view.Leader(p.TopicPartition)
	if l.Broker < 0 || l.Epoch >= 0 && l.Epoch < p.leaderEpoch && !p.topicID.IsZero() {
		return
	}
	elected := l.Epoch >= 0 && l.Epoch != p.leaderEpoch
	if l.Broker != p.leader || elected {
		p.retryAt = zeroTime // a change is what a waiting partition hopes for
	}
	if elected && p.leaderEpoch >= 0 && p.state == fetching && p.checkedEpoch() >= 0 {
		p.state = validating // KIP-320: has the new leader what we read from the old one?
	}
	p.leader, p.leaderEpoch = l.Broker, l.Epoch
}

// replaced decides what to do about a topic of the same name and another id.
func (f *Fetcher) replaced(p *partition, id wire.UUID, eff *Effects) {
	err := &ReplacedError{Topic: p.Topic, Old: p.topicID, New: id, Position: p.next}
	eff.Notices = append(eff.Notices, Notice{Kind: NoticeReplaced, TopicPartition: p.TopicPartition, Broker: -1,
		Old: p.next, New: Position{-1, -1}, Reason: fmt.Sprintf("topic id was %s and is %s", err.Old, err.New), Err: err})
	if !f.cfg.Adopt {
		f.halt(p, err, eff)
		return
	}
	// All of the new topic is news, so it is read from its start. What was delivered of the old one stays good,
	// while requests in flight name the old id: their answers must not count.
	p.renew(id)
	p.resolve(Earliest, "the topic was replaced")
}
