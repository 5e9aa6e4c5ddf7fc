package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// StallAction says what happens when a record takes longer than [MaxPollInterval].
type StallAction int8

const (
	// StallLeave leaves the group, so that other members get the partitions. Run and Serve end with a *StallError. A
	// loop or Poll returns that error once, and then joins the group again.
	StallLeave StallAction = iota
	// StallWarn stays in the group. The stall is logged, and reported to OnEvent and OnStall.
	StallWarn
	// StallPanic ends the program with a panic that includes the stack trace of the slow goroutine. The panic cannot be
	// recovered.
	StallPanic
)

// Stall describes a record whose processing has exceeded [MaxPollInterval].
type Stall struct {
	TopicPartition
	Offset  int64         // offset of the record, or of the first record that Poll returned; -1 if there is none
	For     time.Duration // how long the record has taken so far
	Stack   string        // stack trace of the goroutine that processes the record; empty if unknown
	Claimed int           // number of partitions that this member owns
}

// String returns a one-line description, without the stack trace.
func (s Stall) String() string {
	if s.Offset < 0 {
		return fmt.Sprintf("the program has not requested records in %s, with %d partitions assigned", s.For.Round(time.Millisecond), s.Claimed)
	}
	return fmt.Sprintf("%s offset %d has been processed for %s", s.TopicPartition, s.Offset, s.For.Round(time.Millisecond))
}

// StallError says that the member left the group because processing a record took longer than [MaxPollInterval].
type StallError struct{ Stall Stall }

// Error returns a message with the record, how long it has taken, and what to do.
func (e *StallError) Error() string {
	return fmt.Sprintf("consumer: left the group: %s, longer than max.poll.interval.ms allows; "+
		"take fewer records at a time, raise MaxPollInterval, or use StallPolicy(StallWarn)", e.Stall)
}

// Unwrap makes the error match [ErrStalled], and also [ErrLost], since the member has lost its partitions.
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
