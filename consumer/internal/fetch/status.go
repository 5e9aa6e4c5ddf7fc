package fetch

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// Info is what is known of one partition.
type Info struct {
	machine.TopicPartition
	machine.Known
	Position machine.Position
	Paused   bool
	Halted   error
}

// Position is the position of a partition; ok is false if it is not read.
func (d *Driver) Position(tp machine.TopicPartition) (p machine.Position, ok bool) {
	c := d.Cell(tp)
	if c == nil {
		return nowhere, false
	}
	return c.Position(), true
}

// Of is what the machine knows of a partition.
func (d *Driver) Of(tp machine.TopicPartition) machine.Known {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.machine.Of(tp)
}

// Partitions returns the state of all partitions, sorted.
func (d *Driver) Partitions() []Info {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := make([]Info, 0, len(d.cells))
	for _, c := range d.cells {
		out = append(out, Info{TopicPartition: c.TopicPartition, Known: d.machine.Of(c.TopicPartition), Position: c.Position(),
			Paused: c.paused(), Halted: c.err})
	}
	slices.SortFunc(out, func(a, b Info) int { return a.Compare(b.TopicPartition) })
	return out
}

// Halted returns the error that has halted a partition, or nil.
func (d *Driver) Halted(tp machine.TopicPartition) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.cells[tp]; c != nil {
		return c.err
	}
	return nil
}

// ReachedEnds reports whether the reader has reached all end offsets that were passed to Until. A halted partition
// counts as finished, since its error was reported.
func (d *Driver) ReachedEnds() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for tp, e := range d.ends {
		c := d.cells[tp]
		notStarted := c == nil && !d.gone[tp] && !e.replaced
		stillReading := c != nil && c.err == nil && c.offset.Load() < c.Until()
		if notStarted || stillReading {
			return false
		}
	}
	return true
}

// Overdue returns the brokers whose responses are arriving for longer than request.timeout.ms, and since when.
func (d *Driver) Overdue(now time.Time) map[int32]time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	since := map[int32]time.Time{}
	for broker, s := range d.slow {
		if s.overdue && s.continues(now) {
			since[broker] = s.since
		}
	}
	return since
}

// WaitsForLink reports whether the application has nothing to read, and a slow response was arriving after since.
func (d *Driver) WaitsForLink(since time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lastArrival.After(since) && d.applicationIdle()
}

const (
	budgetHint = "raise client.MemoryBudget, or look for handlers that do not finish"
	aheadHint  = "the handlers are slower than the traffic; add workers or members, or lower consumer.MaxPartitionBytes"
)

// A MemoryWait is the reason why a partition is not fetched.
type MemoryWait struct {
	Err  error
	Hint string
}

// WaitsForMemory returns why the partition is not fetched from a broker, or nil if memory is not the reason.
func (d *Driver) WaitsForMemory(tp machine.TopicPartition, broker int32) *MemoryWait {
	d.mu.Lock()
	defer d.mu.Unlock()
	reserves := slices.ContainsFunc(d.reserving, func(r *reservation) bool { return !r.standsIn && r.f.Broker == broker })
	parked := slices.ContainsFunc(d.parked, func(f *machine.Fetch) bool { return f.Broker == broker })
	leftOut := (d.onlySmall || d.TakesTurns()) && d.machine.Of(tp).AwaitsTurn
	waits := reserves || parked || leftOut || d.topicWaits(tp.Topic)
	if !waits {
		return nil
	}

	if budget := d.Budget(); budget > 0 && (len(d.reserving) > 0 || d.TakesTurns()) {
		err := fmt.Errorf("a fetch of %s waits for memory: unfinished records hold the budget of %d bytes", tp, budget)
		return &MemoryWait{err, budgetHint}
	}
	err := fmt.Errorf("a fetch of %s waits for memory: %d bytes of other partitions are fetched ahead", tp, d.fetched.Load())
	return &MemoryWait{err, aheadHint}
}

// TopicWaits reports whether the application has no record of a topic, while others take turns under the budget.
func (d *Driver) TopicWaits(topic string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.topicWaits(topic)
}

func (d *Driver) topicWaits(topic string) bool {
	t := d.topics[topic]
	return t != nil && d.holdsTopicsBack && d.TakesTurns() && t.unfinished.Load() == 0
}

// fetchedFrom names the first few partitions that are fetched from a broker.
func (d *Driver) fetchedFrom(broker int32) (names []string) {
	for _, p := range d.Partitions() {
		if p.Source == broker && !p.Paused && len(names) < 10 {
			names = append(names, p.TopicPartition.String())
		}
	}
	return names
}
