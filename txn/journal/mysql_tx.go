package journal

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"time"
)

// sealTx is a transaction of a sealConn. It does for MySQL what PostgreSQL does by itself: it numbers the rows in the
// commit, and commits nothing of a transaction that has lost a part.
type sealTx struct {
	conn *sealConn
	ctx  context.Context // of BeginTx

	seals     []*seal
	openRows  int         // of queries; the connection takes no insert meanwhile
	postponed []sealedRow // until the next statement, so that they share the fate of that query
	suspect   error       // of a statement since the last probe; it may have ended the transaction
	broken    error       // an uncommitted; it fails all but Rollback

	isJournals bool // Do or Pipe has begun it
	isMarked   bool // a savepoint stands before a statement that may have ended the transaction
	hasEnded   bool // by a statement of the program, and not by an error
}

// note takes the result of a statement, and returns it. t may be nil.
func (t *sealTx) note(err error) error {
	hasFailed := err != nil && err != driver.ErrSkip && err != io.EOF
	if t != nil && hasFailed {
		t.suspect = err
	}
	return err
}

var (
	errMayEnd = errors.New("journal: this statement could make MySQL commit a part of the transaction, as DDL does and a stored " +
		"procedure can: run it outside the transaction, or in a transaction of your own before Add. " +
		"A stored function may call a procedure, which then cannot commit")
	errEndedEarly = errors.New("journal: an earlier statement, such as TRUNCATE or a stored procedure, has ended the transaction, " +
		"so the records would not share its fate: remove that COMMIT or ROLLBACK, or run the statement outside the transaction")
)

// admit precedes each statement of the program. t may be nil.
//
// A transaction of the journal, or one with records, takes no statement that may end it. The pool's other transactions
// may end early, as a migration's does. They get a mark before the first such statement, in case Add follows.
func (t *sealTx) admit(ctx context.Context, statement string) error {
	if t == nil {
		return nil
	}
	if err := ctx.Err(); err != nil { // a probe that is not sent would look like a failed one
		return err
	}
	effect := effectOf(statement)
	// A probe resets ROW_COUNT() and the warnings, so the mark stays until a savepoint could interfere with it.
	if err := t.catchUp(ctx, effect == savepoints); err != nil {
		return err
	}
	for _, s := range t.seals {
		s.hasRows = false // the statement may roll back to a savepoint
	}
	switch {
	case effect != mayEnd || t.hasEnded || t.isMarked:
	case t.isJournals || len(t.seals) > 0:
		return errMayEnd
	default:
		_, err := t.conn.run(ctx, setMark)
		t.isMarked = t.note(err) == nil
		return err
	}
	return nil
}

// catchUp makes sure that the transaction is still open, and inserts the postponed rows.
func (t *sealTx) catchUp(ctx context.Context, checksMark bool) error {
	checksMark = checksMark || len(t.postponed) > 0
	isDoubtful := t.suspect != nil || (t.isMarked && checksMark)
	if t.broken == nil && !t.hasEnded && isDoubtful {
		t.probe(ctx)
	}
	if t.broken == nil && t.hasEnded && len(t.postponed) > 0 {
		t.broken = uncommitted{errEndedEarly}
	}
	for _, r := range t.postponed {
		if t.broken != nil {
			break
		}
		if ok, err := r.insert(ctx, t.conn); !ok {
			t.spoil(cmp.Or(err, errOtherDatabase(r.name)))
		}
	}
	t.postponed = nil
	return t.broken
}

const (
	setMark     = `SAVEPOINT ottla_probe`
	releaseMark = `RELEASE SAVEPOINT ottla_probe`
)

// probe uses a savepoint, which lasts only inside its transaction. An error alone does not tell: a lock timeout or a full
// disk ends the transaction on some servers, and only the statement on others. A procedure may even have begun another
// transaction, which only a savepoint from before it shows.
func (t *sealTx) probe(ctx context.Context) {
	var err error
	if !t.isMarked {
		_, err = t.conn.run(ctx, setMark)
	}
	if err == nil {
		_, err = t.conn.run(ctx, releaseMark)
	}
	const noSuchSavepoint = 1305
	byStatement := t.isMarked && isMySQLError(err, noSuchSavepoint) && !isConflict(t.suspect)
	switch {
	case err == nil:
	case byStatement:
		t.hasEnded = true
	default:
		t.broken = uncommitted{fmt.Errorf("journal: the transaction has ended after an earlier error, so roll back and begin again: %w",
			cmp.Or(t.suspect, err))}
	}
	t.suspect, t.isMarked = nil, false
}

func (t *sealTx) spoil(err error) {
	t.broken = uncommitted{fmt.Errorf("journal: the transaction cannot commit without its records, so roll back: %w", err)}
}

// add is inserter.insert.
func (t *sealTx) add(ctx context.Context, in *mysqlTables, r row, into *trace) (ok bool, err error) {
	if t.openRows == 0 {
		_ = t.catchUp(ctx, true)
	}
	if t.hasEnded && t.broken == nil {
		t.broken = uncommitted{errEndedEarly}
	}
	if t.broken != nil {
		return false, t.broken
	}
	s := t.sealOf(in, r)
	if into != nil {
		s.trace, into.seal = into, s.unit
	}
	if t.openRows > 0 {
		t.postponed = append(t.postponed, sealedRow{r, s})
		return true, nil
	}
	ok, err = sealedRow{r, s}.insert(ctx, t.conn)
	if err != nil {
		t.spoil(err)
	}
	return ok, t.broken
}

func (t *sealTx) sealOf(in *mysqlTables, r row) *seal {
	for _, s := range t.seals {
		if s.name == r.name && s.in.rows == in.rows {
			return s
		}
	}
	t.seals = append(t.seals, &seal{in: in, name: r.name, unit: r.id})
	return t.seals[len(t.seals)-1]
}

func (t *sealTx) Commit() error {
	if err := t.sealAll(); err != nil {
		_ = t.Rollback() // if that fails, the connection is lost, and the server rolls back
		return err
	}
	err := t.end(`COMMIT`)
	if err != nil {
		_ = t.Rollback() // the pool must not get a connection that is still in the transaction
	}
	if errors.Is(err, driver.ErrBadConn) { // the driver has sent nothing
		return uncommitted{err}
	}
	return err
}

func (t *sealTx) sealAll() error {
	if err := t.catchUp(t.ctx, false); err != nil {
		return err
	}
	for _, s := range t.seals {
		if err := s.write(t.ctx, t.conn); err != nil {
			return uncommitted{fmt.Errorf("journal %q: the transaction is rolled back, because its records got no number: %w", s.name, err)}
		}
	}
	return nil
}

func (t *sealTx) Rollback() error { return t.end(`ROLLBACK`) }

// endGrace lets a COMMIT finish although its request has just been canceled, as it does without the wrapper.
const endGrace = time.Second

// end does not use the driver's Commit and Rollback, which wait for a silent connection as long as TCP does.
func (t *sealTx) end(statement string) error {
	t.conn.tx = nil
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.ctx))
	defer cancel()
	defer context.AfterFunc(t.ctx, func() { time.AfterFunc(endGrace, cancel) })()
	_, err := t.conn.run(ctx, statement)
	if err != nil && ctx.Err() != nil { // not the context's error, which database/sql returns if it has sent nothing
		return fmt.Errorf("journal: the database has not responded to %s, which may have taken effect (%v)", statement, context.Cause(t.ctx))
	}
	return err
}
