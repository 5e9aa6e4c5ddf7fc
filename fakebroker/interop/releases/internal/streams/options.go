package streams

import (
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// options are those of one version of the application. The zero value has all defaults.
type options struct {
	workers                                   int
	commitEvery, maxAhead, grace              time.Duration
	static, classic, warm, arrival, fromValue bool
}

func drawOptions() options {
	o := options{
		workers:     draw.MaybeCount("workers", 0.2, 0, 2, 3),
		commitEvery: draw.MaybeSpan("commit-every", 0.25, 0, 50*time.Millisecond, 3*time.Second),
		maxAhead:    draw.MaybeSpan("max-ahead", 0.1, 0, 2*time.Second, 10*time.Second),
		grace:       draw.MaybeSpan("grace", 0.1, 0, 100*time.Millisecond, 3*time.Second),
		static:      draw.Chance("static", 0.15),
		classic:     draw.Chance("classic", 0.15),
		warm:        draw.Chance("warm", 0.15),
		arrival:     draw.Chance("arrival-order", 0.07),
		fromValue:   draw.Chance("event-time", 0.2),
	}
	if o != (options{}) {
		draw.Say("The application has %v.", o)
	}
	return o
}

// drawChange returns the options of a new version. Each change is one that the manual calls safe.
func (o options) drawChange(name string) options {
	switch draw.Pick(name, "none", "none", "workers", "commit-every", "warm", "arrival-order", "grace") {
	case "workers":
		o.workers = max(o.workers, 1)%3 + 1
	case "commit-every":
		o.commitEvery += 500 * time.Millisecond
	case "warm":
		o.warm = !o.warm
	case "arrival-order":
		o.arrival = !o.arrival
	case "grace":
		o.grace += 500 * time.Millisecond
	}
	return o
}

// list returns the options of an instance, and their names.
func (o options) list(instance int) (list []stream.Option, names []string) {
	use := func(option stream.Option, name string, args ...any) {
		list = append(list, option)
		names = append(names, fmt.Sprintf(name, args...))
	}
	if o.workers > 0 {
		use(stream.Workers(o.workers), "Workers(%d)", o.workers)
	}
	if o.commitEvery > 0 {
		use(stream.CommitEvery(o.commitEvery), "CommitEvery(%v)", o.commitEvery)
	}
	if o.maxAhead > 0 {
		use(stream.MaxAhead(o.maxAhead), "MaxAhead(%v)", o.maxAhead)
	}
	if o.grace > 0 {
		use(stream.Grace(o.grace), "Grace(%v)", o.grace)
	}
	if o.warm {
		use(stream.Warm(), "Warm")
	}
	if o.arrival {
		use(stream.ArrivalOrder(), "ArrivalOrder")
	}
	if o.fromValue {
		use(stream.EventTime(stampOf), "EventTime")
	}

	var group []groupmember.Option
	if o.static {
		group = append(group, groupmember.InstanceID(fmt.Sprint("pod", instance)))
		names = append(names, "an InstanceID")
	}
	if o.classic {
		group = append(group, groupmember.Protocol("classic"))
		names = append(names, "the classic protocol")
	}
	return append(list, stream.Group(group...)), names
}

func stampOf(v value) time.Time { return epoch.Add(time.Duration(v.Stamp) * time.Millisecond) }

func (o options) String() string {
	_, names := o.list(0)
	if names == nil {
		return "no options"
	}
	return strings.Join(names, ", ")
}
