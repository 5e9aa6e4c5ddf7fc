package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// undecoded is the decoding.Reader of a record whose decoder reports an outage.
type undecoded struct {
	c *Consumer
	r Record
}

func undecodedRecord(c *Consumer, r Record) decoding.Record {
	return decoding.Record{TopicPartition: r.TopicPartition(), Offset: r.Offset, Claim: r.claim, Reader: &undecoded{c, r}}
}

func (u *undecoded) Gone() bool { return u.r.claim != nil && u.r.claim.Lifetime.Err() != nil }

func (u *undecoded) Blame(err error) error {
	first := err.(*DecodeError) // Typed.decode returns no other
	return &DecodeError{u.r, first.Part, first.Err}
}

func (u *undecoded) Report(age time.Duration, err error) {
	reportOutage(u.c, u.r.TopicPartition(), age, err)
}

func (u *undecoded) Wait(ctx context.Context, d time.Duration) bool {
	c, r := u.c, u.r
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

func (u *undecoded) Delivered() bool {
	at, ok := u.c.driver.Position(u.r.TopicPartition())
	return ok && at.Offset > u.r.Offset
}

func (u *undecoded) Rewind() bool {
	c, r := u.c, u.r
	to := position{Offset: r.Offset, Epoch: -1}
	if c.group != nil {
		return r.claim != nil && r.claim.Group == c.group && r.claim.RewindTo(to)
	}
	out := c.share == nil && u.Delivered()
	if out {
		c.driver.Step(machine.Sought{TopicPartition: r.TopicPartition(), To: machine.AtPosition(to)})
	}
	return out
}
