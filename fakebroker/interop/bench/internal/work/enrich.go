package work

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

// PollSize is the most records that a pipeline passes to FanOut at once: 32 for each worker.
const PollSize = 32 * runWorkers

// medianCall is the median time of Call. The times are log-normal with a sigma of 1, so their mean is 16.5 ms.
const medianCall = 10 * time.Millisecond

// Enricher copies j.Input to j.Output exactly once, until it fails. It passes each value to Call, in its key's order.
type Enricher func(ctx context.Context, j Job) error

// Call stands for a request to another system. A record takes the same time with each client.
func Call(value []byte) { time.Sleep(callTime(binary.BigEndian.Uint64(value))) }

func callTime(record uint64) time.Duration {
	random := rand.New(rand.NewPCG(1, record))
	return time.Duration(math.Exp(random.NormFloat64()) * float64(medianCall))
}

// FanOut makes the calls of one poll, as many at once as Run would, and waits for all. Any free worker takes any key.
func FanOut[R any](records []R, fields func(R) (key, value []byte)) {
	byKey := map[string][][]byte{}
	for _, r := range records {
		key, value := fields(r)
		byKey[string(key)] = append(byKey[string(key)], value)
	}
	slots := make(chan struct{}, runWorkers)
	var keys sync.WaitGroup
	for _, values := range byKey {
		keys.Go(func() {
			for _, value := range values {
				slots <- struct{}{}
				Call(value)
				<-slots
			}
		})
	}
	keys.Wait()
}

// DoEnrich measures a pipeline from outside: observer writes its input and reads its output. The clocks start when the
// output of the first record is visible, so the pipeline has joined its group.
func DoEnrich(pipeline Enricher, observer Client, j Job, m *Meter) error {
	feed, read := j, j
	feed.Output, feed.Defaults = j.Input, false // without linger
	read.Input, read.Group = j.Output, ""
	acks := &Acks{}
	p, err := observer.Producer(feed, acks)
	if err != nil {
		return err
	}
	e := newEnrichment(j)
	submit := func(i int) error {
		e.submitted[i] = time.Now()
		return p.Submit(e.keys[i], e.values[i])
	}
	await := func(records int) error {
		if err := finish(p, acks, records); err != nil {
			return err
		}
		return <-e.step
	}
	// Both goroutines end with the process.
	go func() { e.step <- fmt.Errorf("the pipeline has stopped: %w", pipeline(context.Background(), j)) }()
	go func() {
		e.step <- fmt.Errorf("the reader has stopped: %w", observer.Consume(context.Background(), read, e.check))
	}()

	if err := submit(0); err != nil {
		return err
	}
	if err := await(1); err != nil {
		return err
	}
	m.Start()
	if err := paced(j, submit); err != nil {
		return err
	}
	if err := await(j.Records); err != nil {
		return err
	}
	m.Stop(j.Records - 1)
	if j.Rate > 0 {
		m.setPercentiles(e.delays())
	}
	return nil
}

// enrichment follows the records of a job, by the number at the start of each value.
type enrichment struct {
	keys, values       [][]byte
	submitted, visible []time.Time
	step               chan error // gets nil at the first and the last output, and each failure

	seen int
	next [customers]int // the lowest number that each key may still have
}

func newEnrichment(j Job) *enrichment {
	e := &enrichment{
		submitted: make([]time.Time, j.Records), visible: make([]time.Time, j.Records), step: make(chan error),
	}
	values := NewValues(j)
	random := rand.New(rand.NewPCG(2, 2))
	for i := range j.Records {
		value := bytes.Clone(values.At(i))
		binary.BigEndian.PutUint64(value, uint64(i))
		e.values = append(e.values, value)
		e.keys = append(e.keys, fmt.Append(nil, customerPrefix, random.IntN(customers)))
	}
	return e
}

// check takes a record of the output. One goroutine calls it.
func (e *enrichment) check(partition int32, offset int64, key, value []byte) {
	i := int(binary.BigEndian.Uint64(value))
	if !bytes.Equal(key, e.keys[i]) || !bytes.Equal(value, e.values[i]) {
		e.step <- fmt.Errorf("partition %d, offset %d: record %d differs from its input", partition, offset, i)
		return
	}
	customer := customerOf(key)
	if i < e.next[customer] {
		e.step <- fmt.Errorf("partition %d, offset %d: record %d is repeated or out of order", partition, offset, i)
		return
	}
	e.next[customer] = i + 1
	e.visible[i] = time.Now()
	e.seen++
	if e.seen == 1 || e.seen == len(e.values) {
		e.step <- nil
	}
}

func (e *enrichment) delays() []time.Duration {
	delays := make([]time.Duration, len(e.visible))
	for i, visible := range e.visible {
		delays[i] = visible.Sub(e.submitted[i])
	}
	return delays
}
