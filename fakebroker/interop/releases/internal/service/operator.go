package service

import (
	"context"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

// operator starts and stops the pods, and follows the manual's recipes. It does one thing at a time.
type operator struct {
	inbox  chan func()
	orders int // that wait or run; fixture.mu guards it

	// Only the goroutine that reads the inbox uses these.
	running []*pod
	version version
	ended   bool
}

// order has the operator do something at a time, or when it is free after that.
func (f *fixture) order(at time.Duration, what string, do func()) {
	f.update(func() { f.operator.orders++ })
	time.AfterFunc(at-f.now(), func() {
		f.operator.inbox <- func() {
			if !f.operator.ended {
				slog.Info("the operator " + what)
				do()
			}
			f.update(func() { f.operator.orders-- })
		}
	})
}

func (f *fixture) startOperator() {
	o := &f.operator
	o.inbox = make(chan func())
	f.drawDeploy()
	f.drawRecipe()

	var apart time.Duration
	if f.pods > 1 {
		apart = draw.MaybeSpan("pods.apart", 0.8, 0, 500*time.Millisecond, 30*time.Second)
		draw.Say("%d pods start %v apart.", f.pods, apart)
	}
	for n := range f.pods {
		f.order(time.Duration(n)*draw.Vary("pods.apart", apart), "starts a pod", func() {
			o.running = append(o.running, f.startPod(len(o.running), o.version))
		})
	}

	go func() {
		for do := range o.inbox {
			do()
		}
	}()
}

func (f *fixture) drawDeploy() {
	if !draw.Chance("deploy", 0.4) {
		return
	}
	at := draw.Moment("deploy.at", f.length)
	gap := draw.Vary("deploy.gap", draw.Span("deploy.gap", time.Second, 100*time.Millisecond, 30*time.Second))
	draw.Say("At %v a deploy replaces each pod in turn, with a gap of %v.", at, gap)

	changes := []string{"nothing", "client"}
	switch {
	case f.produces():
		changes = append(changes, "producer")
	case f.is("share"):
		changes = append(changes, "handler")
	case f.hasOffsets():
		changes = append(changes, "consumer", "handler", "topics")
	}
	next := version{changed: draw.Pick("deploy.changes", changes...)}
	if next.changed == "topics" {
		f.operator.version.firstTopicOnly = true
		draw.Say("Before the deploy, the service reads only its first topic.")
	} else if next.changed != "nothing" {
		draw.Say("The deploy replaces the options of the %s.", next.changed)
	}

	f.order(at, "deploys", func() {
		o := &f.operator
		o.version = next
		for n, p := range o.running {
			p.stop()
			time.Sleep(gap)
			o.running[n] = f.startPod(n, next)
			time.Sleep(gap)
		}
	})
}

type recipe struct {
	words string
	do    func()
}

func (f *fixture) drawRecipe() {
	if !draw.Chance("recipe", 0.35) {
		return
	}
	recipes := map[string]recipe{
		"restartBrokers": {"restarts each broker in turn", f.restartBrokers},
		"moveLeaders":    {"moves each leader to the next broker", f.moveLeaders},
		"addPartitions":  {"adds two partitions to the first topic", f.addPartitions},
		"scaleIn":        {"stops all pods but one", f.scaleIn},
		"replay":         {"stops the group, and resets its offsets to the beginning", f.replay},
		"redrive":        {"redrives the dead letters", f.redrive},
	}
	names := []string{"restartBrokers", "moveLeaders", "scaleIn"}
	if !f.is("Table") {
		names = append(names, "addPartitions")
	}
	if f.hasOffsets() && !f.pipes() {
		names = append(names, "replay", "redrive")
	}

	r := recipes[draw.Pick("recipe.kind", names...)]
	at := draw.Moment("recipe.at", f.length)
	draw.Say("At %v the operator %s.", at, r.words)
	f.order(at, r.words, r.do)
}

// The errors of the recipes are ignored: a fault can be in their way, and is so on both sides.

func (f *fixture) restartBrokers() {
	for broker := range int32(f.brokers) {
		_ = f.cluster.Stop(context.Background(), broker+1)
		time.Sleep(3 * time.Second)
		_ = f.cluster.Restart(context.Background(), broker+1)
		time.Sleep(5 * time.Second)
	}
}

// briefly returns a context for a step that a fault could hold up for good.
func briefly() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), 30*time.Second)
}

func (f *fixture) moveLeaders() {
	ctx, cancel := briefly()
	defer cancel()
	for p := range int32(f.partitions) {
		_ = f.cluster.MoveLeader(ctx, f.topics[0], p, f.cluster.Leader(f.topics[0], p)%int32(f.brokers)+1)
	}
}

func (f *fixture) addPartitions() {
	ctx, cancel := briefly()
	defer cancel()
	_, _ = admin.New(f.outside).CreatePartitions(ctx, admin.MorePartitions{Topic: f.topics[0], Total: f.partitions + 2})
	f.outside.RefreshMetadata()
}

func (f *fixture) scaleIn() {
	o := &f.operator
	for len(o.running) > 1 {
		o.running[len(o.running)-1].stop()
		o.running = o.running[:len(o.running)-1]
	}
}

func (f *fixture) redrive() {
	ctx, cancel := briefly()
	defer cancel()
	_, _ = consumer.Redrive(ctx, f.outside, deadLetterTopic)
}

// replay has all records handled again. Their delays then count from now.
func (f *fixture) replay() {
	f.whileStopped(func(ctx context.Context, a *admin.Admin) error {
		var partitions []client.TopicPartition
		for _, topic := range f.topics {
			for p := range int32(f.partitions) {
				partitions = append(partitions, client.TopicPartition{Topic: topic, Partition: p})
			}
		}
		_, err := a.ResetGroupOffsets(ctx, service, admin.Earliest, partitions...)
		if err == nil {
			f.update(f.forgetHandled)
		}
		return err
	})
}

func (f *fixture) forgetHandled() {
	clear(f.newestOffset)
	for _, it := range f.items {
		if it.role == unwanted && !it.aborted && it.handled == 0 {
			it.role = optional
		}
		if it.role != unwanted {
			it.handled, it.dead = 0, 0
			it.settled, it.skipped = false, false
		}
		if it.offered {
			it.due = f.now()
		}
	}
}

// skip moves the group past a record that has ended Run.
func (f *fixture) skip(r consumer.Record) {
	tp := client.TopicPartition{Topic: r.Topic, Partition: r.Partition}
	f.whileStopped(func(ctx context.Context, a *admin.Admin) error {
		_, err := a.AlterGroupOffsets(ctx, service, map[client.TopicPartition]admin.NewOffset{tp: {Offset: r.Offset + 1}})
		return err
	})
}

// whileStopped stops all pods for a change of the group's offsets. Static and crashed members stay in the group until
// their sessions end, so the change may need several tries.
func (f *fixture) whileStopped(change func(context.Context, *admin.Admin) error) {
	o := &f.operator
	stopAll(o.running)
	for range 20 {
		ctx, cancel := briefly()
		err := change(ctx, admin.New(f.outside))
		cancel()
		if err == nil {
			break
		}
		time.Sleep(5 * time.Second)
	}
	for n := range o.running {
		o.running[n] = f.startPod(n, o.version)
	}
}

// stopService stops all pods, and waits for them as long as a Close can take.
func (f *fixture) stopService() {
	stopped := make(chan struct{})
	go func() {
		f.operator.inbox <- func() {
			f.operator.ended = true
			stopAll(f.operator.running)
			close(stopped)
		}
	}()
	select {
	case <-stopped:
	case <-time.After(6 * time.Minute):
		f.update(func() { f.out.Set(neverStopped, 1) })
	}
}
