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
	isMarked   bool // a savepoint stands before the last statement, which may have ended the transaction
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

// isGuarded reports whether the journal needs the transaction whole. The pool's other transactions may end early, as a
// migration's does.
func (t *sealTx) isGuarded() bool { return t.isJournals || len(t.seals) > 0 }

var (
	errImplicitCommit = errors.New("journal: MySQL would commit the transaction before this statement, and so break it in two: " +
		"run the statement outside the transaction, or use DELETE or a TEMPORARY table")
	errEndedEarly = fmt.Errorf("%w: a statement, such as a stored procedure or TRUNCATE, has ended the transaction early; "+
		"remove its COMMIT or ROLLBACK, or run it outside the transaction", ErrOutcomeUnknown)
)

// admit precedes each statement of the program. t may be nil.
func (t *sealTx) admit(ctx context.Context, statement string) error {
	if t == nil {
		return nil
	}
	if err := ctx.Err(); err != nil { // a probe that is not sent would look like a failed one
		return err
	}
	err := t.catchUp(ctx)
	for _, s := range t.seals {
		s.hasRows = false // the statement may roll back to a savepoint
	}
	if err != nil || t.hasEnded {
		return err
	}
	switch effectOf(statement) {
	case commits:
		if t.isGuarded() {
			return errImplicitCommit
		}
		t.hasEnded = true
	case mayEnd:
		_, err = t.conn.run(ctx, setMark)
		t.isMarked = t.note(err) == nil
	}
	return err
}

// catchUp makes sure that the transaction is still open, and inserts the postponed rows.
func (t *sealTx) catchUp(ctx context.Context) error {
	if t.broken == nil && !t.hasEnded && (t.suspect != nil || t.isMarked) {
		t.probe(ctx)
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
	case byStatement && t.isGuarded():
		t.broken = uncommitted{errors.Join(errEndedEarly, t.suspect)}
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
		_ = t.catchUp(ctx)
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
	if err := t.catchUp(t.ctx); err != nil {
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
