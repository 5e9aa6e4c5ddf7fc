package client

import (
	"time"

	"github.com/ottla-kafka/ottla/client/internal/door"
	"github.com/ottla-kafka/ottla/wire"
)

// internalAPI implements hooks.Core: the private methods of a Client that package seam offers to the rest of the SDK.
type internalAPI struct{ *Client }

func init() {
	door.Of = func(cl any) door.Core { return internalAPI{cl.(*Client)} }
}

func (c internalAPI) Issue(broker int32, p door.Purpose, call *door.Call) { c.issue(broker, p, call) }

func (c internalAPI) Lane(base door.Purpose) (lane door.Purpose, free func()) { return c.lane(base) }

func (c internalAPI) Throttle(broker int32, p door.Purpose, key wire.Key, d time.Duration) {
	c.throttle(broker, p, key, d)
}

func (c internalAPI) Meter() *door.Meter { return &c.meter }

func (c internalAPI) Budget() *door.Budget { return c.budget }

func (c internalAPI) AddTopics(names ...string) { c.addTopics(names...) }

func (c internalAPI) RemoveTopics(names ...string) { c.removeTopics(names...) }

func (c internalAPI) NeedTopics(names ...string) { c.needTopics(names...) }

func (c internalAPI) OnTopology(f func(topology any)) (stop func()) {
	return c.onTopology(func(t *Topology) { f(t) })
}

func (c internalAPI) LearnLeaders(hints []door.LeaderHint, brokers []door.Node) {
	nodes := make([]Node, len(brokers))
	for i, n := range brokers {
		nodes[i] = Node(n)
	}
	c.learnLeaders(hints, nodes)
}

func (c internalAPI) ForgetCoordinator(kind int8, key string) {
	c.forgetCoordinator(CoordinatorKind(kind), key)
}

func (c internalAPI) Note(e door.Note) { c.note(NoteEvent(e)) }
