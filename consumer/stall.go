package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// StallAction says what happens when a record takes longer than MaxPollInterval.
type StallAction int8

const (
	// StallLeave leaves the group, so that others get the partitions. Run and Serve end with a *StallError. A loop or
	// Poll returns it once, and then joins the group again.
	StallLeave StallAction = iota
	// StallWarn stays in the group. The log, OnEvent and OnStall say what happened.
	StallWarn
	// StallPanic ends the program with a panic that has the stack of the slow goroutine. It cannot be recovered.
	StallPanic
)

// Stall is a record that takes too long.
type Stall struct {
	TopicPartition
	Offset  int64         // of the record, or the first that Poll returned; -1 if there is none
	For     time.Duration // so far
	Stack   string        // of the goroutine that processes it; empty if unknown
	Claimed int           // partitions that this member has
}

// String is one line, without the stack.
func (s Stall) String() string {
	if s.Offset < 0 {
		return fmt.Sprintf("the program has not requested records in %s, with %d partitions assigned", s.For.Round(time.Millisecond), s.Claimed)
	}
	return fmt.Sprintf("%s offset %d has been processed for %s", s.TopicPartition, s.Offset, s.For.Round(time.Millisecond))
}

// StallError says that the member left the group because of a stall.
type StallError struct{ Stall Stall }

// Error says which record, for how long, and what to do.
func (e *StallError) Error() string {
	return fmt.Sprintf("consumer: left the group: %s, longer than max.poll.interval.ms allows; "+
		"take fewer records at a time, raise MaxPollInterval, or use StallPolicy(StallWarn)", e.Stall)
}

// Unwrap makes the error match ErrStalled, and also ErrLost, since the partitions are gone.
func (e *StallError) Unwrap() error { return ErrStalled }

// reportStall reports a stall and applies the StallPolicy. It returns an error if the member is to leave.
func reportStall(c *Consumer, s Stall) error {
	cfg := &c.cfg.Group
	c.stalledAt.Store(new(time.Now().Add(-s.For)))
	c.driver.Note(machine.NoticeStalled, s.TopicPartition, s.String(), nil)
	if cfg.OnStall != nil {
		goroutine.Isolate(func() { cfg.OnStall(s) })
	}
	switch cfg.StallPolicy {
	case StallPanic:
		panic("consumer: stalled: " + s.String() + "\n\n" + s.Stack)
	case StallLeave:
		return &StallError{s}
	}
	return nil
}
