//go:build explore

package sdk

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// Beside the id of a broker, a disturbance may affect these.
const everyBroker, noBroker int32 = 0, -1

// disturbance is a step that lasts.
type disturbance struct {
	step   step
	broker int32
	began  time.Time
	until  time.Time
	heal   func()
}

// disturb notes that a step has begun. sleep calls heal after s.For.
func (w *world) disturb(s step, broker int32, heal func()) {
	w.reach(s.Do, s.How)
	w.disturbances = append(w.disturbances, &disturbance{s, broker, w.stepAt, time.Now().Add(s.For), heal})
	slices.SortStableFunc(w.disturbances, func(a, b *disturbance) int { return a.until.Compare(b.until) })
}

func (w *world) end(d *disturbance) {
	w.disturbances = slices.DeleteFunc(w.disturbances, func(other *disturbance) bool { return other == d })
	if d.heal(); d.step.For > 0 {
		w.log("end of %s %s", d.step.Do, d.step.How)
	}
	d.until = time.Now()
	w.ended = append(w.ended, d)
}

// active returns the disturbance of this kind that is under way, or nil.
func (w *world) active(do string) *disturbance {
	if i := slices.IndexFunc(w.disturbances, func(d *disturbance) bool { return d.step.Do == do }); i >= 0 {
		return w.disturbances[i]
	}
	return nil
}

// undisturbed reports whether the program could use a broker for the last d.
func (w *world) undisturbed(broker int32, d time.Duration) bool {
	return !slices.ContainsFunc(slices.Concat(w.disturbances, w.ended), func(of *disturbance) bool {
		return (of.broker == broker || of.broker == everyBroker) && time.Since(of.until) < d
	})
}

func (w *world) endOutage() {
	if d := w.active("outage"); d != nil {
		w.end(d)
	}
}

// outage takes one broker away. There is one at a time, so the cluster loses no acknowledged record.
func (w *world) outage(s step) {
	w.endOutage()
	b := w.broker(s)
	var err error
	heal := func(ctx context.Context) error { return w.k.Restart(ctx, b) }
	switch s.How {
	case "freeze":
		err, heal = w.k.Pause(w.ctx, b), func(ctx context.Context) error { return w.k.Resume(ctx, b) }
	case "kill":
		err = w.k.Kill(w.ctx, b)
	case "stop":
		err = w.k.Stop(w.ctx, b)
	case "split":
		if w.brokers() == 2 {
			b = 2 // the side without the controller
		}
		split := w.k.Net().Split(b)
		heal = func(context.Context) error { split.Heal(); return nil }
	}
	w.must("begin an outage", err)
	w.disturb(s, b, func() {
		ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
		defer cancel()
		w.must("end an outage", heal(ctx))
		time.Sleep(100 * ms) // requests that waited at the broker are applied before the next step
		for _, t := range []*topic{&w.input, &w.output} {
			if t.exists() {
				w.must("await leaders", w.k.AwaitTopic(ctx, t.name))
			}
		}
	})
}

// cut makes a broker unreachable for the program. The cluster sees nothing wrong.
func (w *world) cut(s step) { w.disturb(s, w.broker(s), w.net.cut(w.broker(s))) }

// swap takes two brokers away from the program. They come back with each other's address.
func (w *world) swap(s step) {
	a := w.broker(s)
	b := a%int32(w.brokers()) + 1
	healA, healB := w.net.cut(a), w.net.cut(b)
	w.disturb(s, everyBroker, func() { w.net.swap(a, b); healA(); healB() })
}

func (w *world) deny(s step) {
	if w.active(s.Do) != nil {
		return
	}
	resource := map[string]acl.Resource{"group": acl.Group("*"), "input": acl.Topic(inputTopic),
		"output":       acl.Topic(outputTopic),
		"transactions": acl.TransactionalID("*")}[s.How]
	w.administer("deny", func(ctx context.Context, a *admin.Admin) error {
		_, err := a.CreateACLs(ctx, acl.Deny("User:app", resource, acl.All)...)
		return err
	})
	w.disturb(s, everyBroker, func() {
		w.administer("allow", func(ctx context.Context, a *admin.Admin) error {
			_, err := a.DeleteACLs(ctx, acl.Filter{Permission: acl.Deny("User:app", resource, acl.All)[0].Permission})
			return err
		})
	})
}

// password ends all logins, and the program learns the new password late.
func (w *world) password(s step) {
	w.locked(func() { w.wrongPassword = true })
	w.k.ExpireLogins()
	w.disturb(s, everyBroker, func() { w.locked(func() { w.wrongPassword = false }) })
}

func (w *world) quota(s step) {
	change := func(c admin.QuotaChange) {
		w.administer("change a quota", func(ctx context.Context, a *admin.Admin) error {
			c.Entity.ClientID = clientID(0)
			_, err := a.AlterQuotas(ctx, c)
			return err
		})
	}
	if w.program.hasLarge() {
		return // one large record would be throttled for longer than progressLimit
	}
	change(admin.QuotaChange{Set: map[string]float64{admin.ProducerByteRate: 1000, admin.ConsumerByteRate: 2000}})
	w.disturb(s, everyBroker, func() {
		change(admin.QuotaChange{Remove: []string{admin.ProducerByteRate, admin.ConsumerByteRate}})
	})
}

func (p program) hasLarge() bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.Large || (s.Do == "trickle" && s.Size > 0) })
}

// fault breaks three requests of a process in a row, after s.N good ones.
func (w *world) fault(s step) {
	rule := fault.Any().Client(clientID(s.Who)).Except(wire.KeyApiVersions, wire.KeySaslHandshake,
		wire.KeySaslAuthenticate).After(s.N).Times(3)
	rules := map[string]fault.Rule{"drop": rule.DropConnection(), "lose": rule.LoseResponse(),
		"delay": rule.Delay(requestTimeout + sec)}
	s.For = 4 * sec
	w.disturb(s, everyBroker, w.k.Inject(rules[s.How]).Remove)
}

// evict makes the coordinator drop a member, or load the group again. Both fail while the group is not there.
func (w *world) evict(s step) {
	r := w.reader(s.Who)
	if r == nil || w.active("outage") != nil {
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, sec)
	defer cancel()
	if s.How == "fence" && w.k.FenceMember(ctx, r.sub.group, r.memberID()) == nil ||
		s.How == "reload" && w.k.ReloadCoordinator(ctx, r.sub.group) == nil {
		w.disturb(s, everyBroker, func() {})
	}
}
