package work

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// rate is the records a second of a job of the kind Latency.
const rate = 2000

// latency measures from just before Submit until the handler has the record. The first fifth is not measured.
func latency(c Client, j Job, m *Meter) error {
	values := NewValues(j)
	acks := &Acks{}
	began := time.Now()
	p, err := c.Producer(j, acks)
	if err != nil {
		return err
	}
	submit := func(i int) error {
		value := bytes.Clone(values.At(i))
		binary.BigEndian.PutUint64(value, uint64(i))
		binary.BigEndian.PutUint64(value[8:], uint64(time.Since(began)))
		return p.Submit(nil, value)
	}
	var seen atomic.Int64
	took, step := make([]time.Duration, j.Records), make(outcome, 1)
	handle := func(_ int32, _ int64, _, value []byte) {
		took[binary.BigEndian.Uint64(value)] = time.Since(began) - time.Duration(binary.BigEndian.Uint64(value[8:]))
		if n := seen.Add(1); n == 1 || n == int64(j.Records) {
			step.set(nil)
		}
	}
	if err := submit(0); err != nil {
		return err
	}
	go func() {
		step.set(fmt.Errorf("the consumer has stopped: %w", c.Consume(context.Background(), j, handle)))
	}()
	if err := finish(p, acks, 1); err != nil {
		return err
	}
	if err := <-step; err != nil { // both clients are connected now
		return err
	}
	m.Start()
	for i, start := 1, time.Now(); i < j.Records; i++ {
		time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / rate)))
		if err := submit(i); err != nil {
			return err
		}
	}
	if err := finish(p, acks, j.Records); err != nil {
		return err
	}
	if err := <-step; err != nil {
		return err
	}
	m.Stop(j.Records - 1)
	if i := slices.Index(took, 0); i >= 0 {
		return fmt.Errorf("record %d did not arrive, and another one arrived twice", i)
	}
	m.setPercentiles(took)
	return nil
}

// setPercentiles adds the delays of the records to the figures, without the first fifth. Call it after Stop.
func (m *Meter) setPercentiles(took []time.Duration) {
	took = took[len(took)/5:]
	slices.Sort(took)
	m.figures.P50, m.figures.P99 = took[len(took)/2].Seconds(), took[len(took)*99/100].Seconds()
}
