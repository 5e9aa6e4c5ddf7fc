package replicas

import "github.com/ottla-kafka/ottla/fakebroker/internal/image"

// An Endpoint is the address of a broker on one listener.
type Endpoint struct {
	Host string
	Port int32
	Rack *string
}

// CurrentLeader returns the leader of a partition according to the metadata. node is nil if the leader is not alive or
// lacks the listener. t may be nil.
func (m *Manager) CurrentLeader(listener string, t *Topic, index int32) (leader, epoch int32, node *Endpoint) {
	if t == nil {
		return image.NoLeader, -1, nil
	}
	img := m.meta.Image()
	p := img.TopicByID(t.ID).Partition(index)
	if p == nil {
		return image.NoLeader, -1, nil
	}
	if !img.Alive(p.Leader) {
		return p.Leader, p.LeaderEpoch, nil
	}
	broker := img.Broker(p.Leader)
	if e, ok := broker.Endpoint(listener); ok {
		node = &Endpoint{Host: e.Host, Port: int32(e.Port), Rack: broker.Rack}
	}
	return p.Leader, p.LeaderEpoch, node
}
