package streams

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

const (
	states = 3 // of an order

	// Each input has three producers. The first is neither slow nor has a wrong clock.
	producers      = 3
	slowProducer   = 1
	skewedProducer = 2
)

// event is a record of an input.
type event struct {
	row
	of       value // what has happened; a tombstone has no other value
	topic    string
	producer int
	sent     time.Duration
	unusable bool // it cannot be decoded
}

// input is a topic with all that is written to it.
type input struct {
	topic      string
	partitions int
	by         field
	events     []event  // in the order in which they are written
	story      []string // what is not plain about it
}

// period is a time in which events happen.
type period struct{ start, length time.Duration }

// traffic is what all inputs have in common.
type traffic struct {
	periods                   []period // a backlog, a live part, or both
	events, orders, customers int      // events is for the main input
	partitions                int
	related                   float64       // the share of the events that are close to another of their order or customer
	gap                       time.Duration // how close, at most
	main                      []event       // of the main input, with their true times
}

func drawTraffic() *traffic {
	t := &traffic{
		events:     draw.Count("events", 100, 40, 800),
		partitions: draw.Count("partitions", 1, 1, 6),
		related:    draw.Even("related", 0.5),
		gap:        draw.Span("gap", 10*time.Millisecond, 3*time.Millisecond, 500*time.Millisecond),
	}
	t.orders = t.events / draw.Count("events-per-order", 2, 1, 10)
	t.customers = max(3, t.orders/draw.Count("orders-per-customer", 2, 1, 8))

	kind := draw.Pick("input", "live", "live", "backlog", "backlog", "both")
	if kind != "live" {
		length := draw.Span("backlog", 5*time.Second, time.Second, 5*time.Minute)
		t.periods = append(t.periods, period{-length, length})
		draw.Say("The application starts with a backlog of %v.", length)
	}
	if kind != "backlog" {
		length := draw.Span("live", 3*time.Second, time.Second, 15*time.Second)
		start := draw.Vary("live", 5*time.Second).Round(time.Millisecond) // the application has its tasks by then
		t.periods = append(t.periods, period{start, length})
		draw.Say("Live records come for %v.", length)
	}
	draw.Say("The events are of %d orders and %d customers; %.0f %% are within %v of a related one.",
		t.orders, t.customers, 100*t.related, t.gap)
	return t
}

// end returns when the last event happens, about.
func (t *traffic) end() time.Duration {
	last := t.periods[len(t.periods)-1]
	return last.start + last.length
}

// drawInput draws the input of a step, or the main input for step 0. Its plain key is usual.
func (t *traffic) drawInput(step int, usual field) *input {
	in := &input{topic: "in" + strconv.Itoa(step), by: usual}
	in.partitions = cmp.Or(draw.MaybeCount(in.topic+".partitions", 0.1, 0, 1, 6), t.partitions)
	key := draw.Pick(in.topic+".key", "usual", "usual", "usual", "usual", "usual", "usual", "usual", "usual",
		"customer", "event", "event", "producer", "nothing")
	if key != "usual" {
		in.by = field(key)
	}

	t.addEvents(in, step)
	if step == 0 {
		t.main = slices.Clone(in.events)
	}
	in.assignProducers()
	in.assignKeys()
	in.keepOrderOfKeys()
	return in
}

// addEvents relates events only to those of the main input, so that no other input changes when a step is left out.
func (t *traffic) addEvents(in *input, step int) {
	count := t.events
	if step > 0 {
		count /= draw.MaybeCount(in.topic+".rarer", 0.4, 1, 2, 10)
	}

	random := draw.Rand(in.topic + ".events")
	for i := range count {
		p := t.periods[i%len(t.periods)]
		order := random.IntN(t.orders)
		when := p.start + time.Duration(random.Float64()*float64(p.length))

		others := t.main
		if step == 0 {
			others = in.events
		}
		isRelated := random.Float64() < t.related
		which := random.Float64()
		isSibling := random.IntN(3) == 0
		distance := nearby(random, t.gap)
		if isRelated && len(others) > 0 {
			other := others[int(which*float64(len(others)))]
			if isSibling { // any order of the same customer
				order += other.of.Customer - order%t.customers
			} else {
				order = other.of.Order
			}
			when = other.when + distance
		}

		v := value{ID: 10*(i+1) + step, Order: order, Customer: order % t.customers, State: random.IntN(states), N: 1}
		v.Sum = random.Int64N(1 << 30)
		r := row{when: when.Round(time.Millisecond), value: &v}
		in.events = append(in.events, event{row: r, of: v, topic: in.topic})
	}
	slices.SortStableFunc(in.events, func(a, b event) int { return cmp.Compare(a.when, b.when) })
}

// nearby returns a distance from a millisecond up to gap, in either direction. Short ones are more likely.
func nearby(random *rand.Rand, gap time.Duration) time.Duration {
	share := random.Float64() * random.Float64()
	distance := max(time.Millisecond, time.Duration(share*float64(gap)))
	if random.IntN(2) == 0 {
		return -distance
	}
	return distance
}

// assignProducers gives each event its producer, its timestamp, and the time at which it is written.
func (in *input) assignProducers() {
	lag := draw.MaybeSpan(in.topic+".lag", 0.35, 0, 2*time.Millisecond, 2*time.Second)
	delay := draw.MaybeSpan(in.topic+".delay", 0.5, 0, 2*time.Millisecond, 2*time.Second)
	skew := draw.MaybeSpan(in.topic+".skew", 0.4, 0, 2*time.Millisecond, time.Second)
	sticky := draw.Chance(in.topic+".sticky", 0.25)
	in.sayIf(lag > 0, "all records are written "+lag.String()+" late")
	in.sayIf(delay > 0, "one of three producers takes "+delay.String()+" longer")
	if draw.Chance(in.topic+".ahead", 0.3) {
		in.sayIf(skew > 0, "the clock of one producer is "+skew.String()+" ahead")
	} else {
		in.sayIf(skew > 0, "the clock of one producer is "+skew.String()+" behind")
		skew = -skew
	}
	in.sayIf(sticky, "each order has one producer")

	random := draw.Rand(in.topic + ".producers")
	for i := range in.events {
		e := &in.events[i]
		e.producer = random.IntN(producers)
		if sticky {
			e.producer = e.of.Order % producers
		}
		e.time = e.when
		e.sent = e.when + lag
		switch e.producer {
		case slowProducer:
			e.sent += delay
		case skewedProducer:
			e.time += skew.Round(time.Millisecond)
		}
		e.value.Stamp = e.time.Milliseconds()
	}
}

// assignKeys gives each event its key, and makes some of them tombstones.
func (in *input) assignKeys() {
	deletes := 0.0
	if in.by.isInValue() {
		deletes = draw.MaybeShare(in.topic+".deletes", 0.25, 0.02, 0.2)
	}
	in.sayIf(deletes > 0, strconv.Itoa(int(100*deletes))+" % are tombstones")

	random := draw.Rand(in.topic + ".deletes")
	for i := range in.events {
		e := &in.events[i]
		switch in.by {
		case byEvent:
			e.key = "event" + strconv.Itoa(e.of.ID)
		case byProducer:
			e.key = "producer" + strconv.Itoa(e.producer)
		case byNothing:
		default:
			e.key = in.by.of(e.of)
		}
		if random.Float64() < deletes {
			e.value = nil
		}
	}
}

// keepOrderOfKeys puts the records of each key into the order of the topic, which the application must keep.
func (in *input) keepOrderOfKeys() {
	slices.SortStableFunc(in.events, func(a, b event) int { return cmp.Compare(a.sent, b.sent) })
	latest := map[string]time.Duration{}
	for i := range in.events {
		e := &in.events[i]
		if before, ok := latest[e.key]; ok && e.key != "" {
			e.row = e.notBefore(before)
		}
		latest[e.key] = e.when
	}
}

func (in *input) sayIf(holds bool, fact string) {
	if holds {
		in.story = append(in.story, fact)
	}
}
