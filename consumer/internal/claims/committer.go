package claims

import (
	"cmp"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/groupmember"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
)

// committer says who commits the offsets of a group. It changes like this, and never back to byConsumer:
//
//	from                 at                                   to
//	byConsumer           ExpectTransactions, SendOffsets      betweenTransactions
//	either of those      Install of a Transform               bySender
//	bySender             Uninstall                            betweenTransactions
//	any without a pump   BeginTransactions                    byTransactions
//	byTransactions       Release while a loop reads           betweenTransactions
//	byTransactions       any other Release                    leftByTransactions
//	leftByTransactions   NoteReader, which precedes Install   betweenTransactions
type committer int32

const (
	// byConsumer: the consumer has never been used with transactions. It makes plain commits, automatic or manual.
	byConsumer committer = iota
	// betweenTransactions: the consumer makes plain commits, but transactions are about to take it, have ended, or get
	// its offsets from the application through SendOffsets. What would endanger them stays off: it adopts no recreated
	// topic, and does not keep its offsets without a membership.
	betweenTransactions
	// byTransactions: the application's transactions commit, through Group.txn. No pump is installed, and delivered
	// records stay in progress until their transaction ends.
	byTransactions
	// leftByTransactions: those transactions have released the consumer, and nothing has read since. The application may
	// commit, but automatic commits stay off: they could undo the work of a consumer that has fenced the transactions.
	leftByTransactions
	// bySender: the pump of a Transform is installed. Group.sender commits the offsets together with the output.
	bySender
)

// transactional reports whether the consumer has ever been used with transactions.
func (c committer) transactional() bool { return c != byConsumer }

// inTransactions reports whether each commit is a transaction now.
func (c committer) inTransactions() bool { return c == byTransactions || c == bySender }

// readForTransactions reports whether the last read was for the application's transactions.
func (c committer) readForTransactions() bool { return c == byTransactions || c == leftByTransactions }

// currentCommitter lets a loop check the committer for each record without a lock.
type currentCommitter struct {
	value atomic.Int32
	// endAdoption is called once, when the value leaves byConsumer. With KIP-848, a member keeps a partition until its
	// next heartbeat, so two could read a recreated topic, and both commit their output.
	endAdoption func()
}

func (c *currentCommitter) get() committer { return committer(c.value.Load()) }

// set changes the committer. Group.mu is held.
func (c *currentCommitter) set(next committer) {
	former := committer(c.value.Swap(int32(next)))
	if former == byConsumer {
		c.endAdoption()
	}
}

// noteTransactional leaves byConsumer, and changes no other value. It needs no lock.
func (c *currentCommitter) noteTransactional() {
	first := c.value.CompareAndSwap(int32(byConsumer), int32(betweenTransactions))
	if first {
		c.endAdoption()
	}
}

// ExpectTransactions is called before transactions join the group. A partition could otherwise start before they have
// the consumer, and repeat its offset in a plain commit, which may arrive after their own. It does nothing while a pump
// has the consumer, because the transactions are then refused.
func (g *Group) ExpectTransactions() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pump == nil {
		g.committer.noteTransactional()
	}
}

// InTransaction reports whether the application may not commit, because transactions do.
func (g *Group) InTransaction() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.committer.get().inTransactions()
}

// BeginTransactions lets transactions commit the offsets, until Release. The group is joined.
func (g *Group) BeginTransactions() (*TxnOffsets, error) {
	if g.closing() {
		return nil, fetch.ErrClosed
	}
	earlier := make(chan struct{})
	x := &TxnOffsets{g: g, clear: earlier}
	g.order.Lock() // lets an automatic commit that has begun be queued first
	defer g.order.Unlock()
	g.mu.Lock()
	if !g.Config.Reader.Entered() {
		g.voidDeliveries()
	}

	busy := g.committer.get() == byTransactions || g.pump != nil
	if !busy {
		g.txn = x
		g.committer.set(byTransactions)
		x.inheritLosses()
		g.replays.warnOfReplay()
	}

	g.mu.Unlock()
	if busy {
		return nil, ErrBusy
	}
	g.enqueue(nil, func(error) { close(earlier) }) // commits finish in order, and an empty one sends nothing
	return x, nil
}

// DeliveredIn returns the generation in which the records in progress were delivered. Its ID is -1 if one of their
// partitions is lost.
func (g *Group) DeliveredIn() groupmember.Generation {
	if g.Manual() {
		return memberseam.Unjoined(g.standalone)
	}
	current := g.generation() // read before the claims, for the reason given in Portion
	if current.ID < 0 {
		return current
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cell := range g.delivered {
		cl := g.claims[cell.TopicPartition]
		lost := cl == nil || cl.Cell != cell || !cl.committable()
		if cell.InProgress() && lost {
			current.ID = -1
		}
	}
	return current
}

// sendingOffsets implements groupmember/seam.SendingOffsets.
func (g *Group) sendingOffsets(group string, offsets map[TopicPartition]Offset) (committed func()) {
	sent := map[*TopicGeneration]Offset{}
	if group == g.Config.ID {
		g.committer.noteTransactional()
		g.noteActive(offsets)
		g.order.Lock() // so that the caller can wait for an automatic commit that is being chosen
		defer g.order.Unlock()
		g.eachClaim(offsets, func(cl *Claim, o Offset) {
			if !cl.reportsDone() { // automatic commits would pass records whose transaction is open, or aborted
				g.byHand[cl.Topic] = true
			}
			in := cl.topicGeneration
			sent[in] = o.WithTopicID(cmp.Or(o.TopicID(), in.TopicID))
		})
	}
	return func() {
		for in, o := range sent {
			in.ofTransaction.Store(&o)
		}
	}
}

// currentSender returns the sender and all claims, or nil if the commits are plain ones.
func (g *Group) currentSender() (*sender, []*Claim) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.committer.get() != bySender {
		return nil, nil
	}
	return g.sender, g.sorted()
}

var (
	_ memberseam.OffsetKeeper = listener{}
	_ memberseam.OffsetKeeper = (*standalone)(nil)
)
