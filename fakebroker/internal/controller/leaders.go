package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
)

// These functions change partitions when a broker joins or leaves. They visit topics in the order of their ids.

// leave takes a broker out of the ISRs and leaderships that it has.
func (s *changes) leave(broker int32) {
	s.reelect(broker, func(p *image.Partition) bool { return slices.Contains(p.ISR, broker) }, departure(broker))
}

// forget is leave for an unregistered broker. It also removes it from the eligible leader replicas.
func (s *changes) forget(broker int32) {
	s.leave(broker)
	s.reelect(broker, func(p *image.Partition) bool { return slices.Contains(p.ELR, broker) }, departure(broker))
}

// restart handles a new incarnation of a broker. After an unclean shutdown it may have lost acknowledged records, so it
// also stops being an eligible leader replica.
func (s *changes) restart(broker int32, clean bool) {
	if clean || !s.elr {
		s.leave(broker)
		return
	}
	why := reason{left: noBroker, joined: noBroker, unclean: broker}
	s.reelect(broker, func(p *image.Partition) bool { return slices.Contains(p.ISR, broker) }, why)
	s.reelect(broker, func(p *image.Partition) bool { return slices.Contains(p.ELR, broker) }, why)
}

// join runs an election for every leaderless partition, when a broker becomes active.
func (s *changes) join(broker int32) {
	s.reelect(image.NoLeader, func(p *image.Partition) bool { return p.Leader == image.NoLeader }, reason{left: noBroker, joined: broker, unclean: noBroker})
}

// loseDir is leave for the replicas in a log dir that has failed.
func (s *changes) loseDir(broker int32, dir wire.UUID) {
	s.reelect(broker, func(p *image.Partition) bool { return p.Directory(broker) == dir }, departure(broker))
}

// reason names the broker that becomes inactive, becomes active, or may have lost data. The image does not show that
// change yet.
type reason struct{ left, joined, unclean int32 }

func departure(broker int32) reason { return reason{left: broker, joined: noBroker, unclean: noBroker} }

// reelect runs reelectOne on the partitions that touched selects, in the topics with a replica on holder. NoLeader as
// holder selects the topics with a leaderless partition.
func (s *changes) reelect(holder int32, touched func(*image.Partition) bool, why reason) {
	for _, t := range s.image.TopicsOn(holder) {
		for _, p := range t.Partitions {
			if p != nil && touched(p) {
				s.reelectOne(t, p, why)
			}
		}
	}
}

func (s *changes) reelectOne(t *image.Topic, p *image.Partition, why reason) {
	change := s.of(t, p)
	change.allowUnclean()
	change.isr = slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return id == why.left || id == why.unclean })
	change.unclean = why.unclean
	change.mayLead = func(id int32) bool {
		switch id {
		case why.left, why.unclean:
			return false
		case why.joined:
			return s.image.Broker(id).HasOnlineDir(p.Directory(id))
		}
		return canLead(s.image, p, id)
	}
	s.add(change)
}
