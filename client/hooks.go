package client

import (
	"context"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/client/internal/waits"
	"github.com/ottla-kafka/ottla/wire/message"
)

// internalAPI implements hooks.Core: the private methods of a Client that package seam offers to the rest of the SDK.
type internalAPI struct{ *Client }

func init() {
	hooks.Of = func(cl any) hooks.Core { return internalAPI{cl.(*Client)} }
	hooks.WaitsOf = func(cl any) (*waits.Table, *waits.Log) {
		t := &cl.(*Client).waits
		return &t.Table, &t.log
	}
	hooks.IssueAndWait = func(ctx context.Context, cl any, broker int32, p core.Purpose, call *core.Call) (core.Reply, error) {
		return cl.(*Client).issueAndWait(ctx, broker, p, call)
	}
	hooks.SharedOf = func(cl, key, fresh any) any { return cl.(*Client).shared.loadOrStore(key, fresh) }
	hooks.RequestCounted = func(ctx context.Context, cl, to any, req message.Request, sent *int) (message.Response, error) {
		return cl.(*Client).requestCounted(ctx, to.(Target), req, sent)
	}
	hooks.WrongClusterFor = func(cl any) time.Duration { return cl.(*Client).meta.strandedFor() }
	hooks.ProcessHasEnded = func(cl any) bool { return cl.(*Client).process.HasEnded() }
	hooks.PartialUpdate = func(top any) ([]string, bool) { return top.(*Topology).received, top.(*Topology).partial }
	hooks.AddKnownTopics = func(cl any, names []string) { cl.(*Client).meta.addKnownTopics(names) }
}

func (c internalAPI) Issue(broker int32, p core.Purpose, call *core.Call) { c.issue(broker, p, call) }

func (c internalAPI) Connect(broker int32, p core.Purpose) {
	l, err := c.link(broker, p)
	if err == nil { // or else the first call reports it
		l.connectAhead()
	}
}

func (c internalAPI) Meter() *core.Meter { return &c.meter }

func (c internalAPI) Budget() *core.Budget { return c.budget }

func (c internalAPI) ForgetCoordinator(kind int8, key string) {
	c.forgetCoordinator(CoordinatorKind(kind), key)
}

// sharedValues has the values of seam.SharedOf. With a sync.Map, each package that names Client would compile a hundred
// generic functions more.
type sharedValues struct {
	mu     sync.Mutex
	values map[any]any
}

func (s *sharedValues) loadOrStore(key, fresh any) any {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.values == nil {
		s.values = map[any]any{}
	}
	if s.values[key] == nil {
		s.values[key] = fresh
	}
	return s.values[key]
}
