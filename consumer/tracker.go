package consumer

// A tracker knows which delivered records of one partition are done. A claim has exactly one:
//
//	loopTracker       Records, Batches and Poll, also in a transaction; the one that a claim begins with
//	runTracker        Run and RunBatches
//	serveTracker      Serve
//	deliveryTracker   Deliveries and PollDeliveries
//	finalTracker      processing has ended in a revocation, and nothing moves any more
//
// group.mu is held in all methods, and none of them blocks.
type tracker interface {
	// frontier returns the position below which all records are done. Its offset is -1 if it is unknown.
	frontier() position
	// busy reports whether a revocation has to wait for records in progress.
	busy() bool
	// resting reports whether records wait because the application wants them to.
	resting() bool
	// drain drops the records that need not be delivered, when the revocation begins.
	drain()
	// reset forgets all records, after a seek or when the topic was replaced.
	reset()
	// resumed is called when the application has resumed the partition.
	resumed()
	// close frees what the tracker holds, and ends the contexts of its handlers. It is the last call.
	close(cause error)
}

// loopTracker follows the reader's cell, in which loops mark the records in progress without a lock.
type loopTracker struct {
	cl        *claim
	committed int64 // offset of the last manual commit since the last delivery; -1 if none

	txnOffset     position // offset that the open transaction has sent; Offset is -1 if none
	portionOffset int64    // position at the last call of intake.Portion; -1 if none
	beforeSeek    *span    // the open transaction's records at the time of the last Seek
}

func (t *loopTracker) frontier() position {
	if t.cl.cell == nil {
		return nowhere
	}
	return t.cl.cell.Done()
}

func (t *loopTracker) busy() bool {
	g, cell := t.cl.g, t.cl.cell
	if cell == nil || !cell.Held() {
		return false
	}
	if g.intake != nil {
		return !g.idle || len(g.intake.watches) > 0
	}
	end := min(cell.Position().Offset, t.cl.deliveredEnd) // markers may follow the last record
	allCommitted := end >= 0 && t.committed >= end
	return !g.idle && !allCommitted
}

func (t *loopTracker) resting() bool { return false }
func (t *loopTracker) drain()        {}
func (t *loopTracker) reset()        {}
func (t *loopTracker) resumed()      {}
func (t *loopTracker) close(error)   {}

// forgetTransaction clears what the tracker knows of the open transaction.
func (t *loopTracker) forgetTransaction() {
	t.txnOffset = nowhere
	t.portionOffset = -1
	t.beforeSeek = nil
}

// finalTracker holds the last offset to commit. Records that finish later are not committed.
type finalTracker struct {
	at     position
	pumped bool // see claim.pumped
}

func (t finalTracker) frontier() position { return t.at }
func (t finalTracker) busy() bool         { return false }
func (t finalTracker) resting() bool      { return false }
func (t finalTracker) drain()             {}
func (t finalTracker) reset()             {}
func (t finalTracker) resumed()           {}
func (t finalTracker) close(error)        {}

// trackersOf returns the trackers of one kind, sorted by partition. g.mu is held.
func trackersOf[T tracker](g *group) (list []T) {
	for _, cl := range g.sorted() {
		if t, ok := cl.tracker.(T); ok {
			list = append(list, t)
		}
	}
	return list
}
