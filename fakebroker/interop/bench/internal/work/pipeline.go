package work

import (
	"context"
	"fmt"
	"sync"
)

// Progress follows a pipeline. One goroutine at a time may use it, but any number may call Transform.
type Progress struct {
	meter           *Meter
	began           sync.Once
	committed, goal int
}

// Transform returns the output for a value: a copy with one byte changed.
func (p *Progress) Transform(value []byte) []byte {
	p.began.Do(p.meter.restartWall)
	out := make([]byte, len(value))
	copy(out, value)
	out[0] ^= 0x20
	return out
}

// Committed reports a transaction with n input records.
func (p *Progress) Committed(n int) {
	p.committed += n
	if n > 0 && p.Done() {
		p.meter.Stop(p.committed)
	}
}

// Done reports whether all input is committed.
func (p *Progress) Done() bool { return p.committed >= p.goal }

// pipeline counts CPU time from the creation of the clients, and wall time from the first record.
func pipeline(c Client, j Job, m *Meter) error {
	p := &Progress{meter: m, goal: j.Records}
	m.Start()
	if err := c.Pipeline(context.Background(), j, p); err != nil {
		return err
	}
	if p.committed != j.Records {
		return fmt.Errorf("%d records are committed, but the input has %d", p.committed, j.Records)
	}
	return nil
}
