package claims

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// steer applies a seek, pause or resume. A claim that has not started yet keeps it until it does. g.mu is held.
func (cl *Claim) steer(ev machine.Event) {
	g := cl.Group
	seek, seeks := ev.(machine.Sought)
	if !seeks {
		_, cl.paused = ev.(machine.Paused)
		cl.tracker.Pause(cl.paused)
		return
	}

	cl.start = seek.To
	if g.committer.get() == byTransactions && cl.Cell != nil && cl.Cell.InProgress() {
		cl.loop.beforeSeek = new(cl.txnRange())
	}
	kept := cl.listAfterSeek(seek.To)
	switch cl.machine.State() {
	case machine.ClaimReading:
		g.Config.Driver.Step(seek)
	case machine.ClaimDraining:
		cl.limitCommits(seek.To)
	}
	cl.forgetRecords()
	cl.keepOutputList(kept)
	g.Wake()
}

// listAfterSeek returns the outputList, unless the seek may be meant to replay its records. Otherwise skipping a waiting
// record would repeat the output of all later ones. In a drain, a seek without an offset commits no less than before; see
// limitCommits. g.mu is held.
func (cl *Claim) listAfterSeek(to where) *aside.List {
	if cl.outputList() == nil {
		return nil
	}
	done := cl.done() // first, because it may find that the topic was replaced
	target, exact := machine.PositionIn(to)
	if (exact && target.Offset >= done.Offset) || (!exact && cl.revoked()) {
		return cl.outputList()
	}
	return nil
}

// An abort waits up to seekWait for the offset of a Seek, and looks for it every seekPoll.
const (
	seekWait = 10 * time.Second
	seekPoll = 10 * time.Millisecond
)

// awaitSeeks waits until the offsets of the Seeks in a transaction are looked up. An abort goes back to that offset or to
// the transaction's first record, whichever is lower, so it must know both.
func (x *TxnOffsets) awaitSeeks(ctx context.Context) error {
	g := x.g
	for began := time.Now(); ; {
		tp, found := x.lookingUp()
		if !found {
			return nil
		}
		if time.Since(began) >= seekWait {
			g.log().Warn("kafka consumer: an abort has undone a Seek, because no broker has told its "+
				"offset; call Seek again", "topic", tp.Topic, "partition", tp.Partition)
			return nil
		}
		if err := wait.Sleep(ctx, seekPoll); err != nil {
			return err
		}
	}
}

// lookingUp reports whether the claim has records in the transaction, and a Seek without an offset. g.mu is held.
func (cl *Claim) lookingUp() bool {
	sought := cl.reading() && cl.Cell != nil && cl.loop.beforeSeek != nil
	return sought && cl.Cell.Position().Offset < 0 && cl.Group.Config.Driver.Halted(cl.TopicPartition) == nil
}

// limitCommits is the seek of a partition that is no longer fetched. Only the next owner can read its records again, so
// no commit may pass the target. There is no time to look up a timestamp, so the first record in progress is the limit then. g.mu is
// held.
func (cl *Claim) limitCommits(to where) {
	done := cl.done()
	target, exact := machine.PositionIn(to)
	switch {
	case exact && (!cl.pumped() || target.Offset < done.Offset): // a loop may yet finish the records before the target
		cl.limit = &target
	case cl.Group.committer.get() != byTransactions: // a transaction must commit its records in progress
		cl.limit = &done
	}
}

// limited returns p, or the limit of the claim's commits if that is lower. g.mu is held.
func (cl *Claim) limited(p position) position {
	if cl.limit != nil && cl.limit.Offset < p.Offset {
		return *cl.limit
	}
	return p
}

// readAgain makes this member or the next owner read a delivered record again. It reports whether it could. g.mu is
// held.
func (cl *Claim) readAgain(to position) bool {
	switch g := cl.Group; {
	case !cl.reading():
		if done := cl.done(); !cl.frozen() { // otherwise the next read would mark the record as done
			if done.Offset > to.Offset {
				done = to
			}
			cl.freeze(done, nil)
			g.changed.Notify()
		}
	case cl.Cell == nil || cl.Cell.Position().Offset <= to.Offset:
		return false
	default:
		if g.committer.get() == byTransactions {
			cl.loop.beforeSeek = &txnRange{cl.txnRange().from, to}
		}
		kept := cl.outputList()
		cl.rewind(to)
		cl.forgetRecords()
		cl.keepOutputList(kept)
	}
	return true
}
