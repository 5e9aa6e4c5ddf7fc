package txn

import (
	"context"
	"time"

	intake "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
)

// The offset of a quiet partition must be committed again, or it expires. A loop with Session.Consume begins no
// transaction while it has no records, so the session makes one of its own. The consumer would otherwise send a plain
// commit, which can arrive after the next transaction and undo it.

// refreshCheck is far below the interval of the consumer's lookups, after which it sends that plain commit.
const refreshCheck = 5 * time.Second

// refreshOffsets commits the repeats of a consumer until stop is called.
func (s *Session) refreshOffsets(in intake.Intake) (stop func()) {
	ctx, cancel := context.WithCancel(s.life)
	stopped := make(chan struct{})
	go func() { // ends with ctx
		defer close(stopped)
		check := time.NewTicker(refreshCheck)
		defer check.Stop()
		for {
			select {
			case <-check.C:
				s.refresh(ctx, in)
			case <-ctx.Done():
				return
			}
		}
	}()
	return func() {
		cancel()
		<-stopped // soon, because an abort continues in the background
	}
}

// refresh makes one transaction with the repeats, if there are any and the session is idle. After a failure, the
// consumer's next lookup finds them again.
func (s *Session) refresh(ctx context.Context, in intake.Intake) {
	if !intake.HasRepeats(in) {
		return
	}
	tx := s.beginRefresh()
	if tx == nil {
		return
	}

	// The application's next transaction waits for this one, and Begin has to report an outage to it.
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout/3)
	defer cancel()
	repeats, lost := intake.TakeRepeats(in)
	source := func() (string, groupmember.Generation, map[groupmember.TopicPartition]groupmember.Offset, error) {
		return repeats.Group, repeats.Generation, repeats.Offsets, nil
	}
	err := tx.sendFenced(ctx, source, lost)
	if err == nil {
		err = tx.commit(ctx)
	}
	if err == nil {
		return
	}
	if ctx.Err() != context.Canceled {
		s.logAbort(repeats.Group, err)
	}
	_ = tx.abort(ctx, err) // the session finishes it, and the application's next call gets any fatal error
}

// beginRefresh returns nil unless the consumers have the outcome of the application's last transaction.
func (s *Session) beginRefresh() *Tx {
	level, _, _ := s.cl.Feature("transaction.version")
	s.mu.Lock()
	defer s.unlock()
	if !s.isIn(machine.Ready) || s.closing.Load() {
		return nil
	}
	if s.tx != nil && !s.tx.consumersKnow.Load() { // a repeat could be older than its offsets
		return nil
	}
	s.stepLocked(machine.Checked{Implicit: level >= implicitLevel})
	if !s.isIn(machine.Ready) {
		return nil
	}

	tx := newTx(s)
	tx.by = byRefresh
	// The application may hold records already. This transaction neither commits them, nor makes them come again.
	tx.addOffsets = func(context.Context, *Tx) error { return nil }
	tx.settled = true
	tx.consumersKnow.Store(true)
	s.tx = tx
	s.stepLocked(machine.Begun{})
	return tx
}
