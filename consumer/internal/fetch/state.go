package fetch

import (
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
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

// consumed returns the application's position in a partition. Its fields are -1 if unknown.
func (d *Driver) consumed(topic string, partition int32, id wire.UUID) machine.Position {
	if topic == "" {
		if t := d.cl.Topology().TopicByID(id); t != nil {
			topic = t.Name
		}
	}
	p, _ := d.Position(machine.TopicPartition{Topic: topic, Partition: partition})
	return p
}
