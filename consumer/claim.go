package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// claim is the driver's side of machine.Claim: one partition for as long as this member has it. What is below the
// line belongs to group.mu.
type claim struct {
	TopicPartition
	g    *group
	over context.Context // ends when the claim ends, or its revocation has waited long enough, with the cause
	end  context.CancelCauseFunc

	held      context.Context // the member's: ends when it is being revoked or lost
	state     machine.Claim
	cell      *fetch.Cell // nil before it is read
	start     where       // where the application sent it before it was read
	startErr  error       // of the last attempt to find where it starts
	committed position    // what the group has, as far as this consumer knows; Offset -1: nothing
	repeatAt  time.Time   // when to commit that once more; zero: never
	tried     position    // what a transaction under way has sent to be committed; Offset -1: nothing
	seen      int64       // position at its last Portion, -1 none
	sought    *span       // what a transaction had in hand when the application last sought
	final     *position   // what was done when work on it ended while it was being given up
	first     int64       // offset that was handed out first, -1 none
	top       int64       // behind the last record that may have been handed out, -1 none
	overdue   bool        // given up with records in hand
	missed    bool        // see miss

	paused  bool  // by the application
	life    *life // never nil
	ending  context.Context
	endSoon context.CancelCauseFunc // ends ending: the claim is being given up
	more    chan struct{}           // one slot: Serve's handler has something to look at
	engaged
}

// engaged is what one call of Run or Serve keeps about a claim. It is zero outside such a call.
type engaged struct {
	work        *machine.Work[Record]
	handling    context.Context // what handlers get; ends with over and with their call
	unhandle    context.CancelCauseFunc
	buffer      int // see engine.room
	bufferBytes int
	charged     int                  // bytes of work that the driver counts
	calls       int                  // records that handlers of Run have at this moment
	head        head                 // see heldBack
	queued      bool                 // in engine.turns
	throttled   bool                 // its handlers do not keep up; see weigh
	serving     bool                 // Serve's handler runs
	served      bool                 // Serve's handler has returned
	inHand      *machine.Job[Record] // what Serve's handler has
	inHandAt    time.Time
	goroutine   string  // of Serve's handler
	errs        []error // for Serve's handler
}

func newClaim(g *group, tp TopicPartition, held context.Context) *claim {
	c := &claim{TopicPartition: tp, g: g, held: held, committed: nowhere, tried: nowhere, seen: -1, first: -1, top: -1, more: make(chan struct{}, 1)}
	c.life = &life{claim: c}
	c.over, c.end = context.WithCancelCause(context.Background())
	c.ending, c.endSoon = context.WithCancelCause(context.Background())
	return c
}

// reading tells whether records of it may be handed out. g.mu is held.
func (c *claim) reading() bool { return c.state.State() == machine.ClaimReading }

// givenUp tells whether it is being given up, or has ended. g.mu is held.
func (c *claim) givenUp() bool { return c.state.State() > machine.ClaimReading }

// alive tells whether offsets of it may be committed. The member may know of a loss before the listener is told. g.mu is
// held.
func (c *claim) alive() bool { return c.state.State() != machine.ClaimEnded && !c.lost() }

// lost tells whether the member does not hold the partition any more, without having given it up.
func (c *claim) lost() bool {
	if c.held.Err() == nil {
		return false
	}
	cause := context.Cause(c.held)
	return !errors.Is(cause, ErrRevoked) && !errors.Is(cause, groupmember.ErrClosed)
}

// done is the position up to which everything is processed without a gap; its offset is -1 when there is none to
// commit. g.mu is held.
func (c *claim) done() position {
	switch {
	case c.final != nil:
		return *c.final
	case c.cell == nil:
		return nowhere
	}
	if c.followTopic(); c.work == nil {
		return c.cell.Done()
	}
	if c.reading() {
		c.pass()
	}
	return c.work.Frontier()
}

// pass moves the frontier to where the reader is when nothing is outstanding: it moves over markers and compacted records
// too. What is taken from the cell is offered under g.mu, so everything in front of it is done then. It must not be called
// after a drain has dropped what was offered. g.mu is held.
func (c *claim) pass() {
	if c.work.Len() == 0 {
		c.work.Pass(c.cell.Position())
	}
}

// inUse tells whether the application has something of it in hand. g.mu is held.
func (c *claim) inUse() bool {
	switch {
	case c.cell == nil || c.final != nil:
		return false
	case c.work == nil:
		return c.cell.Held() && (!c.g.idle || c.g.intake != nil && len(c.g.intake.watches) > 0)
	case c.serving:
		return true
	case c.served:
		return false
	case c.g.engine != nil && c.g.engine.stopping:
		return c.calls > 0
	}
	return c.work.Len() > 0 && !c.g.engine.blocked(c)
}

// stop ends fetching and handing out. g.mu is held.
func (c *claim) stop(cause error) {
	c.endSoon(cause)
	c.rememberTopic()
	c.g.c.driver.Step(machine.Removed{TopicPartition: c.TopicPartition})
	if c.work != nil {
		c.followTopic()
		c.pass()
		c.g.engine.drain(c)
		c.weigh()
	}
	c.signal()
}

// forget drops the records that wait for handlers, because the reader went elsewhere. g.mu is held.
func (c *claim) forget() {
	if c.work != nil {
		c.work.Restart()
		c.errs = nil
		c.weigh()
		c.signal()
	}
}

// weigh follows each change of work. A claim is throttled when its buffer is full, until half of it is free. g.mu is held.
func (c *claim) weigh() {
	c.charge(c.work.Bytes())
	records, bytes := c.buffer, c.bufferBytes
	full := c.work.Len() >= records || c.work.Bytes() >= bytes
	if now := full || c.throttled && (c.work.Len() > records/2 || c.work.Bytes() > bytes/2); now != c.throttled {
		c.throttled = now
		c.steer()
	}
}

// charge counts what handlers have or wait for, in place of the answers that it came in. g.mu is held.
func (c *claim) charge(bytes int) {
	c.g.c.driver.Charge(int64(bytes - c.charged))
	c.charged = bytes
}

// steer pauses the partition while there is any reason to, and resumes it otherwise. g.mu is held.
func (c *claim) steer() {
	switch {
	case !c.reading():
	case c.paused || c.throttled || c.served:
		c.g.c.driver.Step(machine.Paused{TopicPartition: c.TopicPartition})
	default:
		c.g.c.driver.Step(machine.Resumed{TopicPartition: c.TopicPartition})
	}
}

// signal lets Serve's handler look again.
func (c *claim) signal() {
	select {
	case c.more <- struct{}{}:
	default:
	}
}
