package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// claim is one partition, from its assignment to this member until it is revoked or lost. It carries out the decisions
// of machine.Claim. The fields from state on are protected by group.mu.
type claim struct {
	TopicPartition
	g        *group
	lifetime context.Context // ends, with the cause, when the claim ends or its drain times out
	end      context.CancelCauseFunc

	ownership     context.Context // from the member: ends when the partition is revoked or lost
	state         machine.Claim
	cell          *fetch.Cell // nil until fetching starts
	start         where       // target of a Seek that came before fetching started
	startErr      error       // error of the last attempt to find the start offset
	committed     position    // the group's offset, as far as known; Offset is -1 if none
	repeatAt      time.Time   // when to send that commit again (see repeatAfter); zero: never
	txnOffset     position    // offset that the open transaction has sent; Offset is -1 if none
	portionOffset int64       // position at the last call of intake.Portion; -1 if none
	beforeSeek    *span       // the open transaction's records at the time of the last Seek
	final         *position   // last offset to commit, once processing has ended in a revocation
	first         int64       // first offset that was delivered; -1 if none
	deliveredEnd  int64       // offset after the last record that may have been delivered, or -1
	overdue       bool        // the drain timed out with records in progress
	missed        bool        // noteMissed has run

	paused      bool         // by the application
	incarnation *incarnation // never nil
	ending      context.Context
	beginEnding context.CancelCauseFunc // cancels ending when the revocation begins
	more        chan struct{}           // capacity 1: wakes the handler of Serve
	engineState
}

// engineState is the state that one call of Run or Serve keeps for a claim. It is zero outside such a call.
type engineState struct {
	work           *streak.Work[Record]
	handling       context.Context // passed to handlers; ends with the claim, or with Run or Serve
	cancelHandling context.CancelCauseFunc
	buffer         int // see engine.bufferLimits
	bufferBytes    int
	charged        int                  // bytes of work that are charged to the memory budget
	calls          int                  // records that are inside a handler of Run right now
	head           head                 // see warnHeldBack
	queued         bool                 // the claim is in engine.runQueue
	watched        bool                 // the claim is in streaks.watched
	throttled      bool                 // paused because its buffer is full; see updateThrottle
	serving        bool                 // the handler of Serve is running
	served         bool                 // the handler of Serve has returned
	current        *machine.Job[Record] // the record that the handler of Serve is processing; nil or &taken
	taken          machine.Job[Record]
	currentSince   time.Time
	goroutine      string  // id of the goroutine that runs the handler of Serve
	errs           []error // partition errors that the handler of Serve has yet to get
}

func newClaim(g *group, tp TopicPartition, ownership context.Context) *claim {
	c := &claim{TopicPartition: tp, g: g, ownership: ownership, committed: nowhere, txnOffset: nowhere, portionOffset: -1, first: -1, deliveredEnd: -1, more: make(chan struct{}, 1)}
	c.incarnation = &incarnation{claim: c}
	c.lifetime, c.end = context.WithCancelCause(context.Background())
	c.ending, c.beginEnding = context.WithCancelCause(context.Background())
	return c
}

// reading reports whether records of the partition may be delivered. g.mu is held.
func (c *claim) reading() bool { return c.state.State() == machine.ClaimReading }

// revoked reports whether the partition is being revoked, or the claim has ended. g.mu is held.
func (c *claim) revoked() bool { return c.state.State() > machine.ClaimReading }

// alive reports whether offsets of the partition may still be committed. It also checks the member's context, which
// ends before the rebalance listener hears of a loss. g.mu is held.
func (c *claim) alive() bool { return c.state.State() != machine.ClaimEnded && !c.lost() }

// lost reports whether the member has lost the partition without an orderly revocation.
func (c *claim) lost() bool {
	if c.ownership.Err() == nil {
		return false
	}
	cause := context.Cause(c.ownership)
	return !errors.Is(cause, ErrRevoked) && !errors.Is(cause, groupmember.ErrClosed)
}

// done returns the position below which all records are processed. Its offset is -1 if there is nothing to commit. g.mu
// is held.
func (c *claim) done() position {
	switch {
	case c.final != nil:
		return *c.final
	case c.cell == nil:
		return nowhere
	}
	c.followTopic()
	if c.work == nil {
		return c.cell.Done()
	}
	if c.reading() {
		c.advanceFrontier()
	}
	return c.work.Frontier()
}

// advanceFrontier moves the committable position up to the reader's position when no record is outstanding. That skips transaction
// markers and compacted records. It is safe because fetched records are offered to the handlers under g.mu. Do not call
// it after a drain has dropped offered records. g.mu is held.
func (c *claim) advanceFrontier() {
	if c.work.Len() == 0 {
		c.work.Pass(c.cell.Position())
	}
}

// inUse reports whether the application is still processing records of the partition. g.mu is held.
func (c *claim) inUse() bool {
	switch {
	case c.cell == nil || c.final != nil:
		return false
	case c.work == nil:
		return c.cell.Held() && (!c.g.idle || (c.g.intake != nil && len(c.g.intake.watches) > 0))
	case c.serving:
		return true
	case c.served:
		return false
	case c.g.engine != nil && c.g.engine.stopping:
		return c.calls > 0
	}
	return c.work.Len() > 0 && !c.g.engine.blocked(c)
}

// stop stops fetching the partition and delivering its records. g.mu is held.
func (c *claim) stop(cause error) {
	c.beginEnding(cause)
	c.rememberTopic()
	c.g.c.driver.Step(machine.Removed{TopicPartition: c.TopicPartition})
	if c.work != nil {
		c.followTopic()
		c.advanceFrontier()
		c.g.engine.drain(c)
		c.updateThrottle()
	}
	c.signal()
}

// dropWork drops the records that wait for handlers, after the position has moved. g.mu is held.
func (c *claim) dropWork() {
	if c.work != nil {
		c.work.Restart()
		c.errs = nil
		c.updateThrottle()
		c.signal()
	}
}

// updateThrottle applies backpressure after each change of c.work. It pauses the partition when its buffer is full, and resumes
// it when half of the buffer is free. g.mu is held.
func (c *claim) updateThrottle() {
	if n := c.work.Bytes(); n > c.charged || n <= c.charged-c.charged/16 { // not for each record: the budget has a lock
		c.charge(n)
	}
	records, bytes := c.buffer, c.bufferBytes
	full := c.work.Len() >= records || c.work.Bytes() >= bytes
	if now := full || (c.throttled && (c.work.Len() > records/2 || c.work.Bytes() > bytes/2)); now != c.throttled {
		c.throttled = now
		c.syncPause()
	}
}

// charge sets how many bytes of the memory budget the claim's unfinished records take. They count in place of the fetch
// responses that they came in. g.mu is held.
func (c *claim) charge(bytes int) {
	c.g.c.driver.Charge(int64(bytes - c.charged))
	c.charged = bytes
}

// syncPause pauses the partition if the application or backpressure requires it, and resumes it otherwise. g.mu is held.
func (c *claim) syncPause() {
	switch {
	case !c.reading():
	case c.paused || c.throttled || c.served:
		c.g.c.driver.Step(machine.Paused{TopicPartition: c.TopicPartition})
	default:
		c.g.c.driver.Step(machine.Resumed{TopicPartition: c.TopicPartition})
	}
}

// signal wakes the partition's handler of Serve.
func (c *claim) signal() {
	select {
	case c.more <- struct{}{}:
	default:
	}
}
