package harness

import (
	"context"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// step is a request of a pipeline that nothing has happened to.
type step struct {
	key           wire.Key
	nth           int // of its kind
	about         string
	before, after moment // the cluster before the broker applies it, and when the answer is ready
}

// about says what a request is about.
func about(p fault.Point) string {
	for _, what := range []struct {
		name string
		ids  func() []string
	}{{"transactional id", p.TransactionalIDs}, {"group", p.Groups}, {"topic", p.Topics}} {
		if what.ids == nil {
			continue
		}
		if ids := what.ids(); len(ids) > 0 {
			return fmt.Sprintf(" (%s %s)", what.name, strings.Join(ids, ", "))
		}
	}
	return ""
}

// crashKind is one thing that can go wrong at a step.
type crashKind struct {
	name string
	text string // with the step
	// start is where the successor of a killed worker starts. Nil: the worker survives, and rule says what happens to it.
	start func(*step) moment
	rule  func(k *fakebroker.Cluster, at fault.Rule) fault.Rule
}

var crashKinds = []crashKind{
	{name: "worker_killed_before", text: "the worker was killed before the broker applied %s", start: func(s *step) moment { return s.before }},
	{name: "worker_killed_after", text: "the worker was killed after the broker had applied %s", start: func(s *step) moment { return s.after }},
	{name: "answer_lost", text: "the answer to %s was lost", rule: func(_ *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.LoseResponse()
	}},
	{name: "request_late", text: "%s arrived late, after the worker had connected again and continued", rule: func(_ *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.LateAfter(4)
	}},
	{name: "broker_killed_before", text: "the broker was killed before it applied %s, and started again", rule: func(k *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.OnArrival(func(p fault.Point) { crash(k, p.Broker) })
	}},
	{name: "broker_killed_after", text: "the broker was killed after it had applied %s, and started again", rule: func(k *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.OnAnswer(func(p fault.Point) { crash(k, p.Broker) })
	}},
}

// crash kills a broker and starts it again. If there are others, they take over. An error means that the run is over, and the cluster closed.
func crash(k *fakebroker.Cluster, broker int32) {
	if k.Kill(context.Background(), broker) == nil {
		_ = k.Restart(context.Background(), broker)
	}
}

// point is a crash at a step.
type point struct {
	*step
	kind *crashKind
	at   moment // where a successor starts
}

// points returns all crashes that a run can have, by kind.
func (l *life) points() (all []*point) {
	for i := range crashKinds {
		kind := &crashKinds[i]
		for _, s := range l.steps {
			p := &point{step: s, kind: kind}
			if kind.start != nil {
				if p.at = kind.start(s); p.at.data == nil {
					continue // the run was over before the answer
				}
			}
			all = append(all, p)
		}
	}
	return all
}

// successor reports whether a new worker continues after the crash.
func (p *point) successor() bool { return p.kind.start != nil }

// name is the name of the subtest.
func (p *point) name() string { return fmt.Sprintf("%s_%s-%d", p.kind.name, p.key, p.nth) }

// String returns the crash in words.
func (p *point) String() string {
	return fmt.Sprintf(p.kind.text, fmt.Sprintf("%s request %d%s", p.key, p.nth, p.about))
}
