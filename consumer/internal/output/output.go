package output

import (
	"slices"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/producer"
)

// Output is the records that one input record has led to. An input record without any has a nil *Output. Once it is
// ready, the output of several quick calls may be merged into one.
type Output struct {
	// Next is the position after the last input record. Once the Output is ready, Next and List are what a transaction
	// commits if it ends here. List may be nil.
	Next machine.Position
	List *aside.List
	// Topics has each topic of the records once.
	Topics []string
	// Observers is nil unless someone has to learn the outcome.
	Observers *Observers
	// Letter says that it is a dead letter or a retry record. With Large, only its topic limits its size.
	Letter, Large bool
	// Rejection is the broker's error; see Partition.Reject.
	Rejection error

	joined bool // no transaction may end between it and the next Output; see Partition.Seal
	merged bool // it may have several inputs, in order; see Partition.Append

	data    []byte // see Add
	payload int64  // the bytes that count for the size of a transaction
	first   int64  // the offset of the first input record
}

// Observers are notified of the outcome of an Output.
type Observers struct {
	// Ends has a function for each record that has passed the producer's interceptors, and Acks its last acknowledgement.
	Ends []func(producer.Ack, error)
	Acks []producer.Ack
	// Committed reports a dead letter or a retry record. It may be nil.
	Committed func()
}

// Input returns the offset of the first input record.
func (o *Output) Input() int64 { return o.first }

// Observed returns o.Observers, and creates them if necessary.
func (o *Output) Observed() *Observers {
	if o.Observers == nil {
		o.Observers = &Observers{}
	}
	return o.Observers
}

// Reset empties o, and keeps its buffers.
func (o *Output) Reset() {
	o.Topics, o.data = o.Topics[:0], o.data[:0]
	o.Observers, o.payload = nil, 0
}

const (
	structBytes      = 160  // an Output with one topic, and its slot in a Partition
	interceptorBytes = 1024 // an estimate for a span

	// mergedBytes limits a merged Output, which no transaction can cut. It is the least limit that a transaction has.
	mergedBytes = 16 << 10
)

// memory returns the bytes that count for the Limit. Interceptors keep a copy of their own.
func (o *Output) memory() int64 {
	bytes := int64(structBytes + cap(o.data))
	if o.Observers != nil && len(o.Observers.Ends) > 0 {
		bytes += o.payload + int64(len(o.Observers.Ends))*interceptorBytes
	}
	return bytes
}

// absorbs reports whether o has room for the output of the next input record, and nothing keeps the two apart.
func (o *Output) absorbs(next *Output) bool {
	apart := o.Observers != nil || next.Observers != nil || !o.merged
	return !apart && len(o.data)+next.mergedSize() <= cap(o.data) && next.Next.Offset > o.Next.Offset
}

// mergedSize returns the bytes that merge appends for o.
func (o *Output) mergedSize() int { return fixedBytes + len(o.data) }

// merge copies the output of the next input record into o.
func (o *Output) merge(next *Output) {
	o.data = appendInput(o.data, next.Next.Offset-1)
	o.data = append(o.data, next.data...)
	o.payload += next.payload
	o.Next = next.Next
	for _, topic := range next.Topics {
		o.addTopic(topic)
	}
}

func (o *Output) addTopic(topic string) {
	if !slices.Contains(o.Topics, topic) {
		o.Topics = append(o.Topics, topic)
	}
}
