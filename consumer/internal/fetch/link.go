package fetch

import (
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// grownShare is the part of client.MemoryBudget that one fetch may grow to. A consumer that is not read keeps two
// responses of each broker, and the client's other consumers need the rest.
const grownShare = 64

// window keeps the client's window within the settings that the application has chosen.
type window struct {
	measured seam.Window
	least    int // fetch.min.bytes: a broker would hold a smaller fetch for all of fetch.max.wait.ms
	most     int // what a fetch may grow to, well below the client's MaxResponseBytes
}

func (w window) Size(usual int) int {
	size := min(w.measured.Size(usual), max(usual, w.most))
	return max(size, min(usual, w.least))
}

// measured returns the event for what a broker's connection has measured.
func (d *Driver) measured(broker int32, w seam.Window) machine.Measured {
	return machine.Measured{Broker: broker, Window: window{w, int(d.opts.MinBytes), d.maxGrown}}
}

// measure passes the window of a reply to the machine. Call it before the reply's own event causes a plan.
func (d *Driver) measure(broker int32, r seam.Reply) {
	if !r.Written {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Err == nil { // responses come in order, so the slow one is complete
		delete(d.slow, broker)
	}
	d.machine.Step(time.Now(), d.measured(broker, r.Window))
}

// slowResponse is the wait for one broker's response. It continues if the response is dropped for a smaller one.
type slowResponse struct {
	since   time.Time // when the first fetch was sent
	arrived time.Time // when bytes last arrived; zero once a response is complete
	overdue bool      // the wait has exceeded request.timeout.ms
}

// arrivalPause is the longest time without bytes within one slowResponse. It covers a new connection.
const arrivalPause = 10 * time.Second

func (s *slowResponse) goesOn(now time.Time) bool { return now.Sub(s.arrived) < arrivalPause }

// Overdue returns the brokers whose responses are arriving for longer than request.timeout.ms, and since when.
func (d *Driver) Overdue(now time.Time) map[int32]time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	since := map[int32]time.Time{}
	for broker, s := range d.slow {
		if s.overdue && s.goesOn(now) {
			since[broker] = s.since
		}
	}
	return since
}

// arriving is called while the slow response to a fetch arrives. It returns false if the rest is not worth the wait.
func (d *Driver) arriving(f *machine.Fetch, sent time.Time, missing int, w seam.Window) (goOn bool) {
	now := time.Now()
	ev := d.measured(f.Broker, w)
	ev.Missing = missing
	limit := d.cl.Config().RequestTimeout + f.MaxWait
	d.mu.Lock()
	eff := d.machine.Step(now, ev)
	goOn = !eff.Abandon && !d.closed
	d.lastArrival = now
	s := d.slow[f.Broker]
	if !s.goesOn(now) {
		s.since = sent
	}
	s.arrived = now
	s.overdue = now.Sub(s.since) > limit
	d.slow[f.Broker] = s
	d.mu.Unlock()
	return goOn
}

// WaitsForLink reports whether the application has nothing to read, and a slow response was arriving after since.
func (d *Driver) WaitsForLink(since time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lastArrival.After(since) && d.applicationIdle()
}

// Connect opens the connections to the leaders of partitions that are about to be added. The handshakes then overlap
// with the search for their start offsets. It does not block.
func (d *Driver) Connect(parts []machine.TopicPartition) {
	leaders := view{d.cl.Topology()}
	var fresh []int32
	d.mu.Lock()
	for _, tp := range parts {
		if id := leaders.Leader(tp).Broker; id >= 0 && !d.closed && !d.contacted[id] {
			d.contacted[id] = true
			fresh = append(fresh, id)
		}
	}
	d.toConnect = append(d.toConnect, fresh...)
	d.mu.Unlock()
	if len(fresh) > 0 {
		signal(d.wake)
	}
}

// connect sends a broker the cheapest request. Later ones do not wait for its response, which measures the link.
func (d *Driver) connect(broker int32) {
	seam.Issue(d.cl, broker, d.class, &seam.Call{
		Key: wire.KeyApiVersions, MaxVersion: 1, Append: message.NewApiVersionsRequest().AppendTo,
		Done: func(r seam.Reply) { d.measure(broker, r) },
	})
}
