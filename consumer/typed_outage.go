package consumer

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

const (
	// decodeTimeout is how long a loop retries a record while its decoder reports an outage. Then it rewinds the
	// partition, so that the record blocks no rebalance.
	decodeTimeout = 10 * time.Second
	// decodePause limits one backoff. It is short because Decode has no ctx, and a Poll may have records of many
	// partitions.
	decodePause = 2 * time.Second
)

// decodeOutage is the state of a decoder's outage, shared by the loops of one Typed.
type decodeOutage struct {
	on atomic.Bool // there is an outage, or rewound is not empty

	mu      sync.Mutex
	outage  retry.Outage
	rewound map[TopicPartition]*DecodeError // for each rewound partition, the error of its first record
}

// waitOutOutage retries decode until the outage ends, or rewinds the partition to the record after decodeTimeout. err is the
// result of a first call, or nil if there was none.
func (d *decodeOutage) waitOutOutage(ctx context.Context, c *Consumer, r Record, err error, decode func() error) error {
	if err == nil {
		if errAfterRewind := d.errAfterRewind(c, r); errAfterRewind != nil {
			return errAfterRewind
		}
		err = decode()
	}
	for IsUnavailable(err) {
		wait, last := d.failed(c, r, err)
		if !c.waitWith(ctx, r, wait) || last {
			d.rewindTo(c, r, err)
			return err
		}
		err = decode()
	}
	d.decoded(c, r)
	return err
}

// errAfterRewind returns an error if the partition was rewound to an earlier record. r will then be delivered again, and must
// not be processed now.
func (d *decodeOutage) errAfterRewind(c *Consumer, r Record) error {
	d.mu.Lock()
	first := d.rewound[r.TopicPartition()]
	d.mu.Unlock()
	afterRewind := first != nil && r.claim == first.Record.claim && r.Offset > first.Record.Offset
	if !afterRewind || c.isDelivered(r) {
		return nil
	}
	return &DecodeError{r, first.Part, first.Err}
}

// failed records a decode that reported the outage. It returns the backoff, and whether to rewind after it.
func (d *decodeOutage) failed(c *Consumer, r Record, err error) (wait time.Duration, last bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.on.Store(true)
	now := time.Now()
	if d.outage.Failed(now, true, 0) {
		c.noteOutage(r.TopicPartition(), d.outage.Age(now), err)
	}
	return min(d.outage.Next().Sub(now), decodePause), d.outage.Age(now) >= decodeTimeout
}

func (d *decodeOutage) rewindTo(c *Consumer, r Record, err error) {
	if first, ok := errors.AsType[*DecodeError](err); ok && c.rewindTo(r) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.rewound == nil {
			d.rewound = map[TopicPartition]*DecodeError{}
		}
		d.rewound[r.TopicPartition()] = first
		d.on.Store(true)
	}
}

// decoded records a decode that reported no outage. While partitions are rewound, only their records can end the
// outage: other records may not need the system that is down.
func (d *decodeOutage) decoded(c *Consumer, r Record) {
	d.mu.Lock()
	defer d.mu.Unlock()
	first := d.rewound[r.TopicPartition()]
	again := first != nil && r.Offset >= first.Record.Offset
	maps.DeleteFunc(d.rewound, func(_ TopicPartition, e *DecodeError) bool {
		return (again && e == first) || (e.Record.claim != nil && e.Record.claim.Lifetime.Err() != nil)
	})
	if d.outage.On() && (again || len(d.rewound) == 0) {
		c.noteOutageEnded(r.TopicPartition(), d.outage.Age(time.Now()))
		d.outage = retry.Outage{}
	}
	d.on.Store(d.outage.On() || len(d.rewound) > 0)
}

// handlerRetries reports whether records go to a handler whose errors are retried: that of Run or of txn.Session.Pipe.
func (c *Consumer) handlerRetries() bool {
	if c.queue != nil {
		return c.queue.runs.Load() > 0
	}
	return c.group != nil && c.group.RetriesHandlers()
}

// waitWith waits for d while r is in progress. It returns false if ctx ends, the consumer is closed, or the partition
// is revoked.
func (c *Consumer) waitWith(ctx context.Context, r Record, d time.Duration) bool {
	wanted := c.life
	if r.claim != nil {
		wanted = r.claim.Ending
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return !c.closing.Load()
	case <-ctx.Done():
	case <-wanted.Done():
	}
	return false
}

// isDelivered reports whether the partition's position is past r, so that r will not be delivered again.
func (c *Consumer) isDelivered(r Record) bool {
	at, ok := c.driver.Position(r.TopicPartition())
	return ok && at.Offset > r.Offset
}

// RewindTo rewinds the partition, so that this member or the next owner reads r again. It reports whether it could.
func (c *Consumer) rewindTo(r Record) bool {
	to := position{Offset: r.Offset, Epoch: -1}
	if c.group != nil {
		return r.claim != nil && r.claim.Group == c.group && r.claim.RewindTo(to)
	}
	out := c.queue == nil && c.isDelivered(r)
	if out {
		c.driver.Step(machine.Sought{TopicPartition: r.TopicPartition(), To: machine.AtPosition(to)})
	}
	return out
}
