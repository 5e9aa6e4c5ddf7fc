package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// Do commits the changes of f in the database and the records of f in Kafka, both or neither; ErrPending means both,
// with Kafka to follow.
//
//	nil                                         both are committed
//	errors.Is(err, journal.ErrPending)          the database has committed, and Kafka follows; do not repeat the call
//	errors.Is(err, journal.ErrOutcomeUnknown)   the database did not respond to the commit; it is both or neither
//	any other error                             neither
//
// Do rolls back if f returns an error or panics. Any number of calls may run at the same time. Records with the same
// key reach Kafka in the order in which the database has committed them, also across processes.
func (j *Journal) Do(ctx context.Context, f func(ctx context.Context, tx *Tx) error, opts ...DoOption) error {
	if j.pgx {
		return j.needsStd("Do")
	}
	return j.do(ctx, f, opts...)
}

func (j *Journal) do(ctx context.Context, f func(ctx context.Context, tx *Tx) error, opts ...DoOption) error {
	ctx, leave, err := j.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	if err := j.awaitSender(ctx); err != nil { // before the transaction begins: it may take a while
		return err
	}
	life, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	t, err := j.db.begin(life)
	if err != nil {
		return err
	}
	defer t.Rollback() // after Commit it does nothing
	tx := &Tx{Tx: t.sqlTx(), t: t, j: j, life: life, abort: abort}
	if err := f(ctx, tx); err != nil {
		return err
	}
	if tx.refused != nil { // f has ignored the error of Submit
		return tx.refused
	}
	return j.commit(ctx, tx, opts)
}

// commitAlone commits a transaction without records. It has no row to look up, so only an explicit error of the
// database proves a rollback.
func commitAlone(t transaction) error {
	err := t.Commit()
	if err == nil || refusesCommit(err) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
}

// commit inserts the journal row and commits. The insert comes last, so that an earlier transaction on the same data
// has a lower row number.
func (j *Journal) commit(ctx context.Context, tx *Tx, opts []DoOption) error {
	if len(tx.records) == 0 {
		return commitAlone(tx.t)
	}
	var o doOptions
	for _, f := range opts {
		f(&o)
	}
	slices.Sort(tx.keys)
	keys := slices.Compact(tx.keys)

	if err := j.commitAsGuest(ctx, tx, keys, o); !errors.Is(err, errNoOffer) {
		return err
	}

	s, t := j.newTicket()
	unguard := j.guard(tx.abort) // all later rows wait for the ticket
	defer unguard()
	unused := func(n int64) int64 { return s.unused(t, n) }
	r, ok, err := s.insert(tx, entry{s.member, keys, tx.records, j.cfg.valid(), unused})
	if err != nil {
		s.rolledBack(t)
		return j.insertFailed(tx, err)
	}
	if !ok {
		s.rolledBack(t)
		return j.memberMissing(ctx, tx, s)
	}
	if !s.numbered(t, r) {
		s.rolledBack(t)
		j.wentBack(fmt.Sprintf("it has issued the row number %d again", r.n))
		return errors.Join(errWentBack, j.numbers.trouble())
	}

	w := &waiting{s: s, t: t, row: r}
	err = explain(tx.life, tx.t.Commit())
	unguard()
	if err == nil {
		w.committed()
	} else if refusesCommit(err) {
		s.rolledBack(t)
		return err
	} else if err = w.find(ctx, err); err != nil {
		return err
	}
	if o.noWait {
		return nil
	}
	return w.wait(ctx)
}

// waiting is a row that a call of Do waits for, until it is in Kafka.
type waiting struct {
	s   *sender
	t   *ticket
	row row
}

func (w *waiting) committed() { w.s.committed(w.t, w.row) }

// find finds out whether a database commit that failed with cause was applied after all. All rows with higher numbers
// wait for the result.
func (w *waiting) find(ctx context.Context, cause error) error {
	found := make(chan error, 1)
	w.s.j.calls.Add(1)
	go func() { // ends when the database responds, or with the journal
		defer w.s.j.calls.Add(-1)
		found <- w.lookUp(cause)
	}()
	select {
	case err := <-found:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, cause)
	}
}

func (w *waiting) lookUp(cause error) error {
	s := w.s
	for {
		there, err := s.j.db.landed(s.j.life, s.member, w.row.n)
		ours := false
		if err == nil {
			ours, err = s.j.db.current(s.j.life, s.member)
		}
		if err == nil && there && !ours { // the new holder may have got the same number
			there, err = w.isStored()
		}
		switch {
		case err != nil:
			if wait.Sleep(s.j.life, maxPause) != nil {
				return fmt.Errorf("%w: %w", ErrOutcomeUnknown, cause)
			}
		case there:
			w.committed()
			return nil
		case ours:
			s.rolledBack(w.t)
			return cause
		default: // the member's new holder may have sent the row and deleted it
			s.stop(errLost)
			s.rolledBack(w.t)
			return fmt.Errorf("%w: %w", ErrOutcomeUnknown, cause)
		}
	}
}

// isStored reports whether the row with this number has this call's records, down to their timestamps.
func (w *waiting) isStored() (bool, error) {
	s := w.s
	rows, err := s.j.db.rows(s.j.life, s.member, w.row.n-1, w.row.n, 1)
	return len(rows) == 1 && bytes.Equal(rows[0].records, w.row.records), err
}

// wait waits until the row is in Kafka.
func (w *waiting) wait(ctx context.Context) error {
	s := w.s
	sent := make(chan struct{})
	defer s.watch(w.row.n, func() { close(sent) })()
	select {
	case <-sent:
		return nil
	case <-ctx.Done():
		return s.pending(context.Cause(ctx))
	case <-s.life.Done():
	}
	if errors.Is(context.Cause(s.life), errHandedOver) { // follow polls for all calls
		select {
		case <-sent:
			return nil
		case <-ctx.Done():
			return s.pending(context.Cause(ctx))
		}
	}
	for round := 1; ; round++ { // the member is lost: poll until its new holder deletes the row
		first, err := s.j.db.first(ctx, s.name, s.number)
		if err == nil && (first == 0 || first > w.row.n) {
			return nil
		}
		if err := wait.Sleep(ctx, polls.Exact(round)); err != nil {
			return s.pending(err)
		}
	}
}

// pending returns ErrPending, with the reason why sending is blocked.
func (s *sender) pending(cause error) error {
	if trouble := s.obstacle(); trouble != nil {
		return fmt.Errorf("%w: %w; Kafka: %w", ErrPending, cause, trouble)
	}
	return fmt.Errorf("%w: %w", ErrPending, cause)
}

// newTicket holds j.mu, so that a sender gets no ticket after it was replaced.
func (j *Journal) newTicket() (*sender, *ticket) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := j.own
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.q.enter()
	t.floor = max(t.floor, j.numbers.floor())
	return s, t
}

// The next methods call the queue's methods under s.mu.

func (s *sender) unused(t *ticket, n int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.q.unused(t, n)
}

func (s *sender) numbered(t *ticket, r row) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.q.numbered(t, r)
}

func (s *sender) rolledBack(t *ticket) {
	s.mu.Lock()
	s.q.rolledBack(t)
	s.mu.Unlock()
	poke(s.wake)
}

func (s *sender) committed(t *ticket, r row) {
	s.j.numbers.used(r.n)
	s.mu.Lock()
	s.q.committed(t, r)
	s.mu.Unlock()
	poke(s.wake)
}

func (s *sender) watch(n int64, done func()) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.q.watch(n, done)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.q.unwatch(n)
	}
}
