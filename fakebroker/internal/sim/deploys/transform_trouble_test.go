//go:build explore

package deploys

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// requestFaults are the troubles that concern only their request.
var requestFaults = map[string]func(fault.Rule, time.Duration) fault.Rule{
	"lost request":  func(r fault.Rule, d time.Duration) fault.Rule { return r.Delay(d).DropConnection() },
	"lost response": func(r fault.Rule, _ time.Duration) fault.Rule { return r.LoseResponse() },
	"late request":  fault.Rule.Late,
	"denied":        func(r fault.Rule, _ time.Duration) fault.Rule { return r.Error(errcode.TopicAuthorizationFailed) },
}

// events are the troubles that happen while their request, or its response, waits for that duration. They ignore the
// errors of the cluster, because the member or the transaction may be gone already.
var events = map[string]func(*process, time.Duration){
	"slow":   func(*process, time.Duration) {},
	"kill":   func(p *process, _ time.Duration) { p.kill() },
	"cancel": func(p *process, _ time.Duration) { p.cancelCall() },
	"fence":  func(p *process, _ time.Duration) { p.fence() },
	"expire": func(p *process, _ time.Duration) { _ = p.w.k.ExpireTransaction(p.w.ctx, p.id) },
	"expel":  func(p *process, _ time.Duration) { p.expel() },
	"freeze": func(p *process, d time.Duration) { p.hold(fault.Any(), d) },
	// The member is expelled, and its transaction goes on before it hears of that.
	"zombie": func(p *process, d time.Duration) {
		p.hold(fault.On(wire.KeyHeartbeat, wire.KeyConsumerGroupHeartbeat), d+sec)
		p.expel()
	},
	"rebalance": func(p *process, _ time.Duration) { _ = p.w.k.ForceRebalance(p.w.ctx, group) },
	"reload": func(p *process, _ time.Duration) {
		_ = p.w.k.ReloadCoordinator(p.w.ctx, group)
		_ = p.w.k.ReloadTransactionCoordinator(p.w.ctx, p.id)
	},
	// The call ends, and cannot learn the outcome of its transaction.
	"cancel in doubt": func(p *process, d time.Duration) {
		unavailable := p.w.k.Inject(fault.On(wire.KeyEndTxn).Client(p.clientID()).ApplyThenError(errcode.CoordinatorNotAvailable))
		time.AfterFunc(3*d, unavailable.Remove)
		p.cancelCall()
	},
}

// inject writes input until the trouble begins, and waits for its end. A pod without partitions may escape it.
func (w *pipelineWorld) inject(t trouble) {
	p := w.pods[t.Pod]
	w.disturbed[t.Pod].Store(true)
	injection := w.k.Inject(p.ruleOf(t))
	for tries := 0; tries < 4 && injection.Hits() == 0; tries++ {
		w.write()
		ctx, cancel := context.WithTimeout(w.ctx, 3*sec)
		_ = injection.Await(ctx, 1) // Hits tells
		cancel()
	}
	injection.Remove()
	w.log("%s: %+v has hit %d requests", p.name, t, injection.Hits())

	w.write()
	sleep(w.ctx, sec)
	if p.killed.Load() {
		p.stop()
		w.start(t.Pod, p.release)
	}
	sleep(w.ctx, t.Lasts+sec)
}

func (p *process) ruleOf(t trouble) fault.Rule {
	rule := fault.On(t.At).Client(p.clientID()).Nth(t.Nth)
	if apply := requestFaults[t.Kind]; apply != nil {
		return apply(rule, t.Lasts)
	}
	happen := func(fault.Point) {
		events[t.Kind](p, t.Lasts)
		sleep(p.w.ctx, t.Lasts)
	}
	if t.Applied {
		return rule.OnAnswer(happen)
	}
	return rule.OnArrival(happen)
}

func (p *process) cancelCall() {
	cancel := *p.endCall.Load()
	cancel()
}

// hold makes requests of the process wait until d has passed.
func (p *process) hold(requests fault.Rule, d time.Duration) {
	end := time.Now().Add(d)
	held := p.w.k.Inject(requests.Client(p.clientID()).OnArrival(func(fault.Point) { sleep(p.w.ctx, time.Until(end)) }))
	time.AfterFunc(d, held.Remove)
}

// fence starts another session with the transactional id of the process.
func (p *process) fence() {
	cl := p.w.newClient("twin")
	defer cl.Close()
	if _, err := txn.New(p.w.ctx, cl, p.id); err != nil {
		p.w.fail("a session does not start", "the twin of %s: %v", p.name, err)
	}
}

// expel removes the members of the process from their groups.
func (p *process) expel() {
	for _, id := range []string{group, retryGroup} {
		g, err := p.w.k.Group(p.w.ctx, id)
		if err != nil {
			continue
		}
		for _, m := range g.Members {
			if m.ClientID == p.clientID() {
				_ = p.w.k.ExpireSession(p.w.ctx, id, m.ID)
			}
		}
	}
}
