package output

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/producer"
)

// Output is the records that one input record has led to. An input record without any has a nil *Output.
type Output struct {
	Records []producer.Record
	// Next is the position after the input record.
	Next machine.Position
	// Observers is nil unless someone has to learn the outcome.
	Observers *Observers

	payload, memory int64              // see measure
	single          [1]producer.Record // saves an allocation for the usual output
}

// Observers are notified of the outcome of an Output.
type Observers struct {
	// Ends has a function for each record that has passed the producer's interceptors, and Acks its last acknowledgement.
	Ends []func(producer.Ack, error)
	Acks []producer.Ack
	// Committed reports a dead letter or a retry record. It may be nil.
	Committed func()
}

// What the structs take on a machine with 64 bits. That of an interceptor is an estimate for a span.
const (
	outputBytes      = 72
	recordBytes      = 120
	headerBytes      = 40
	interceptorBytes = 1024
)

// Copy returns records with memory of their own, so that a small output keeps no fetch response alive.
func Copy(records []producer.Record) *Output {
	if len(records) == 0 {
		return nil
	}
	o := &Output{}
	o.Records = append(o.single[:0], records...)

	size := 0
	for i := range records {
		size += payloadOf(&records[i])
	}
	space := make([]byte, 0, size)
	own := func(b []byte) []byte {
		if b == nil { // null and empty differ
			return nil
		}
		space = append(space, b...)
		return space[len(space)-len(b) : len(space) : len(space)]
	}
	for i := range o.Records {
		r := &o.Records[i]
		r.Key, r.Value = own(r.Key), own(r.Value)
		r.Headers = append(producer.Headers(nil), r.Headers...)
		for k := range r.Headers {
			r.Headers[k].Value = own(r.Headers[k].Value)
		}
	}
	return o
}

func payloadOf(r *producer.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// measure sets the bytes that count for the size of a transaction, and those that count for the limit on memory.
func (o *Output) measure() {
	structs := outputBytes
	for i := range o.Records {
		r := &o.Records[i]
		o.payload += int64(payloadOf(r))
		structs += recordBytes + len(r.Headers)*headerBytes
	}
	if o.Observers != nil {
		structs += len(o.Observers.Ends) * interceptorBytes
	}
	o.memory = o.payload + int64(structs)
}

// Observed returns o.Observers, and creates them if necessary.
func (o *Output) Observed() *Observers {
	if o.Observers == nil {
		o.Observers = &Observers{}
	}
	return o.Observers
}

// ahead is an Output that waits for an earlier record.
type ahead struct {
	*Output
	seq   uint64
	since time.Time
}
