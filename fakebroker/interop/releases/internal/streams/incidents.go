package streams

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

// sessionTimeout is how long the group waits for a member that has not left.
const sessionTimeout = 45 * time.Second

// incident is something that an operator does, or that happens to an instance. They come one after the other.
type incident struct {
	name, kind string
	at         time.Duration
	pause      time.Duration // between its two halves
	options    options       // after a deployment
}

// incidentKinds has the sentence and the action of each kind. A sentence gets the pause.
var incidentKinds = map[string]struct {
	sentence string
	apply    func(*run, incident)
}{
	"restart":        {"an instance stops, and starts again after %v", (*run).restart},
	"kill":           {"an instance is killed, and starts again after %v", (*run).killAndRestart},
	"deploy":         {"all instances stop, and start again after %v", (*run).deploy},
	"rolling":        {"the instances are replaced one by one, %v apart", (*run).deployRolling},
	"scale":          {"an instance is added, and the first one stops after %v", (*run).scale},
	"reset":          {"all instances stop, the application is reset, and they start after %v", (*run).reset},
	"add-partitions": {"in0 gets two more partitions, which its producers know after %v", (*run).addPartitions},
	"broker":         {"a broker stops, and starts again after %v", (*run).restartBroker},
}

// drawIncidents draws what happens while the application is busy, in the order of their times.
func (r *run) drawIncidents(busy time.Duration) (list []incident) {
	kinds := []string{"restart", "kill", "kill", "deploy", "rolling", "rolling", "scale", "reset", "add-partitions",
		"broker"}
	for i, nones := range []int{12, 70} { // the second one is rare
		name := fmt.Sprint("incident", i+1)
		kind := draw.Pick(name, append(slices.Repeat([]string{"none"}, nones), kinds...)...)
		if kind == "none" || (kind == "add-partitions" && !r.mayAddPartitions()) {
			continue
		}
		pause := draw.Span(name+".pause", time.Second, 100*time.Millisecond, 20*time.Second)
		at := draw.Moment(name+".at", busy)
		list = append(list, incident{name: name, kind: kind, at: at, pause: draw.Vary(name, pause)})
	}
	slices.SortFunc(list, func(a, b incident) int { return cmp.Compare(a.at, b.at) })

	current := r.options
	for i, in := range list {
		sentence := fmt.Sprintf(incidentKinds[in.kind].sentence, in.pause.Round(time.Millisecond))
		list[i].options = current
		if in.kind == "deploy" || in.kind == "rolling" {
			list[i].options = current.drawChange(in.name + ".change")
		}
		if list[i].options != current {
			current = list[i].options
			sentence += fmt.Sprint(", then with ", current)
		}
		draw.Say("At %v %s.", in.at, sentence)
	}
	return list
}

func (r *run) restart(in incident) {
	r.stop(r.instances[0])
	time.Sleep(in.pause)
	r.instances[0] = r.start(0)
}

func (r *run) killAndRestart(in incident) {
	r.instances[0].kill()
	r.expectDelay(sessionTimeout)
	time.Sleep(in.pause)
	r.instances[0] = r.start(0)
}

func (r *run) deploy(in incident) {
	r.stopAll()
	time.Sleep(in.pause)
	r.options = in.options
	r.startAll()
}

func (r *run) deployRolling(in incident) {
	r.options = in.options
	for i, old := range r.instances {
		if i > 0 {
			time.Sleep(in.pause)
		}
		r.stop(old)
		r.instances[i] = r.start(i)
	}
}

func (r *run) scale(in incident) {
	r.instances = append(r.instances, r.start(len(r.instances)))
	time.Sleep(in.pause)
	r.stop(r.instances[0])
}

// reset does what "ottla streams reset" does. The application then writes all results again.
func (r *run) reset(in incident) {
	r.stopAll()
	r.awaitEmptyGroup()
	ctx := context.Background()
	_, err := r.admin.DeleteGroups(ctx, appName)
	slog.Info("the operator deletes the group", "error", err) // it may not exist yet
	for _, topic := range must(r.admin.ListTopics(ctx)) {
		if strings.HasPrefix(topic.Name, appName+"-") {
			must(r.admin.DeleteTopics(ctx, topic.Name))
		}
	}

	time.Sleep(2*time.Second + in.pause) // the reader gets the last old results
	r.output.forget()
	r.startAll()
}

// awaitEmptyGroup waits until the members that have not left are gone: static ones, and those that were killed.
func (r *run) awaitEmptyGroup() {
	for {
		group, err := r.cluster.Group(context.Background(), appName)
		if err == nil && len(group.Members) == 0 {
			return
		}
		time.Sleep(time.Second)
	}
}

// mayAddPartitions reports whether the main input gets a new key at once. The manual allows more partitions only then.
func (r *run) mayAddPartitions() bool { return strings.HasPrefix(r.graph.text, "in0 > KeyBy") }

func (r *run) addPartitions(in incident) {
	main := r.graph.inputs[0]
	main.partitions += 2
	more := admin.MorePartitions{Topic: main.topic, Total: main.partitions}
	must(r.admin.CreatePartitions(context.Background(), more))
	r.expectDelay(sessionTimeout) // the application looks for new partitions only now and then
	time.Sleep(in.pause)
	r.feeder.setPartitions(main)
}

func (r *run) restartBroker(in incident) {
	ctx := context.Background()
	must(0, r.cluster.Stop(ctx, 1))
	time.Sleep(in.pause)
	must(0, r.cluster.Restart(ctx, 1))
}
