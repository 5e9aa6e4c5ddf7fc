package work

import (
	"sync/atomic"
	"time"
)

// paced calls f for the records from 1 to j.Records-1, at j.Rate. Without a rate it does not wait.
func paced(j Job, f func(i int) error) error {
	for i, start := 1, time.Now(); i < j.Records; i++ {
		if j.Rate > 0 {
			time.Sleep(time.Until(start.Add(j.timeOf(i))))
		}
		if err := f(i); err != nil {
			return err
		}
	}
	return nil
}

// timeOf returns how long so many live records take.
func (j Job) timeOf(records int) time.Duration {
	return time.Duration(records) * time.Second / time.Duration(j.Rate)
}

// produceLive writes records at j.Rate. Each Send has a goroutine of its own, as in a handler of HTTP.
func produceLive(c Client, j Job, m *Meter) error {
	values, key := NewValues(j), j.Keys.source()
	acks, sends := &Acks{}, &Acks{}
	p, err := c.Producer(j, acks)
	if err != nil {
		return err
	}
	write := func(i int) error { return p.Submit(key(i), values.At(i)) }
	await := func(n int) error { return finish(p, acks, n) }
	if j.Kind == Send {
		write = func(i int) error {
			go func() { sends.Add(1, p.Send(key(i), values.At(i))) }()
			return nil
		}
		await = sends.Await
	}

	if err := write(0); err != nil {
		return err
	}
	if err := await(1); err != nil {
		return err
	}
	m.Start()
	if err := paced(j, write); err != nil {
		return err
	}
	err = await(j.Records)
	m.Stop(j.Records - 1)
	return err
}

// countLive returns a function to call for each live record. After the first one, the consumer gets half the time of the
// measurement to catch up with those that came while it joined its group.
func countLive(j Job, m *Meter, end outcome) func() {
	var seen, last atomic.Int64
	start := func() {
		m.Start()
		last.Store(seen.Load() + int64(j.Records))
	}
	return func() {
		n, stopAt := seen.Add(1), last.Load()
		if n == 1 {
			time.AfterFunc(j.timeOf(j.Records/2), start)
		}
		if stopAt > 0 && n >= stopAt && last.CompareAndSwap(stopAt, 0) {
			m.Stop(j.Records)
			end.set(nil)
		}
	}
}
