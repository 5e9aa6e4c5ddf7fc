package work

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Acks counts the outcomes of queued records. Any goroutine may use it.
type Acks struct {
	n      atomic.Int64
	failed atomic.Pointer[error]
}

// Add reports the outcome of n records.
func (a *Acks) Add(n int, err error) {
	if err != nil {
		failed := err // a copy, so that only a failure allocates
		a.failed.CompareAndSwap(nil, &failed)
	}
	a.n.Add(int64(n))
}

// Await waits for the outcomes of n records, and returns the first failure.
func (a *Acks) Await(n int) error {
	for a.n.Load() < int64(n) && a.failed.Load() == nil {
		time.Sleep(100 * time.Microsecond)
	}
	if err := a.failed.Load(); err != nil {
		return fmt.Errorf("a record failed: %w", *err)
	}
	return nil
}

// finish waits until exactly n records are acknowledged.
func finish(p Producer, acks *Acks, n int) error {
	if err := errors.Join(p.Flush(), acks.Await(n)); err != nil {
		return err
	}
	if got := acks.n.Load(); got != int64(n) {
		return fmt.Errorf("%d acknowledgements for %d records", got, n)
	}
	return nil
}

// produce writes j.Records records. The first one is not measured: it pays for connections and metadata.
func produce(c Client, j Job, m *Meter) error {
	values := NewValues(j)
	key := j.Keys.source()
	acks := &Acks{}
	p, err := c.Producer(j, acks)
	if err != nil {
		return err
	}
	if err := p.Submit(key(0), values.At(0)); err != nil {
		return err
	}
	if err := finish(p, acks, 1); err != nil {
		return err
	}
	m.Start()
	for i := 1; i < j.Records; i++ {
		if err := p.Submit(key(i), values.At(i)); err != nil {
			return err
		}
	}
	err = finish(p, acks, j.Records)
	m.Stop(j.Records - 1)
	return err
}

// send is produce for 100 goroutines that wait for each record.
func send(c Client, j Job, m *Meter) error {
	values, key := NewValues(j), j.Keys.source()
	p, err := c.Producer(j, &Acks{})
	if err != nil {
		return err
	}
	if err := p.Send(key(0), values.At(0)); err != nil {
		return err
	}
	m.Start()
	var wg sync.WaitGroup
	errs := make([]error, 100)
	for g := range errs {
		wg.Go(func() {
			for i := 1 + g; i < j.Records; i += len(errs) {
				if err := p.Send(key(i), values.At(i)); err != nil {
					errs[g] = err
					return
				}
			}
		})
	}
	wg.Wait()
	m.Stop(j.Records - 1)
	return errors.Join(errs...)
}
