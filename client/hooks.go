package client

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/client/internal/waits"
	"github.com/ottla-kafka/ottla/wire"
)

// internalAPI implements hooks.Core: the private methods of a Client that package seam offers to the rest of the SDK.
type internalAPI struct{ *Client }

func init() {
	hooks.Of = func(cl any) hooks.Core { return internalAPI{cl.(*Client)} }
	hooks.WaitsOf = func(cl any) (*waits.Table, *waits.Log) {
		t := &cl.(*Client).waits
		return &t.Table, &t.log
	}
	hooks.SimilarTopic = func(ctx context.Context, cl any, name string) string {
		return similarTopic(ctx, cl.(*Client), name)
	}
}

func (c internalAPI) Issue(broker int32, p core.Purpose, call *core.Call) { c.issue(broker, p, call) }

func (c internalAPI) Connect(broker int32, p core.Purpose) {
	l, err := c.link(broker, p)
	if err == nil { // or else the first call reports it
		l.connectAhead()
	}
}

func (c internalAPI) Lane(base core.Purpose) (class core.Purpose, free func()) {
	return c.newConnClass(base)
}

func (c internalAPI) Throttle(broker int32, p core.Purpose, key wire.Key, d time.Duration) {
	c.throttle(broker, p, key, d)
}

func (c internalAPI) Meter() *core.Meter { return &c.meter }

func (c internalAPI) Budget() *core.Budget { return c.budget }

func (c internalAPI) AddTopics(names ...string) { c.addTopics(names...) }

func (c internalAPI) RemoveTopics(names ...string) { c.removeTopics(names...) }

func (c internalAPI) NeedTopics(names ...string) { c.needTopics(names...) }

func (c internalAPI) NeverCreate(name string) { c.meta.forbidCreation(name) }

func (c internalAPI) OnTopology(f func(topology any)) (stop func()) {
	return c.onTopology(func(t *Topology) { f(t) })
}

func (c internalAPI) LearnLeaders(hints []hooks.LeaderHint, brokers []hooks.Node) {
	nodes := make([]Node, len(brokers))
	for i, n := range brokers {
		nodes[i] = Node(n)
	}
	c.learnLeaders(hints, nodes)
}

func (c internalAPI) ForgetCoordinator(kind int8, key string) {
	c.forgetCoordinator(CoordinatorKind(kind), key)
}

func (c internalAPI) Note(e hooks.Note) { c.note(NoteEvent(e)) }
