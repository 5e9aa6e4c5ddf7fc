package journal

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// After a failover, the old address may drop all packets, and TCP gives up only after 15 minutes. A slow statement looks
// the same, and must finish. So a deadline alone fails nothing. What can be repeated is repeated with more time, and a
// transaction of the program is given up only if the server does not have it.

var (
	errSilent = errors.New("the database has not responded in time, or the pool has no free connection")
	errGone   = errors.New("journal: the connection to the database is lost, and its transaction has ended")
)

// patience runs transactions in a database whose connections can go silent.
type patience struct {
	idle atomic.Int64 // the time.Duration that check was given
}

// limit is the time for the first attempt of a statement.
func (p *patience) limit() time.Duration { return max(time.Duration(p.idle.Load()), time.Second) }

// transact calls f in a transaction, and rolls back unless f has committed.
func (p *patience) transact(ctx context.Context, db driver.Pool, f func(context.Context, driver.Tx) error) error {
	late, err := within(ctx, p.limit(), func(ctx context.Context) error {
		tx, err := db.Begin(ctx)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		return f(ctx, tx)
	})
	if !late {
		return err
	}
	return persist(ctx, db, p.limit(), f)
}

// start leaves a silent connection for another one, unless the caller has a deadline of its own.
func (p *patience) start(ctx context.Context, db driver.Pool) (driver.Tx, error) {
	if _, limited := ctx.Deadline(); limited {
		return db.Begin(ctx)
	}
	for limit := p.limit(); ; limit += p.limit() / 4 { // a busy pool may need longer
		if b := beginWithin(ctx, db, limit); !errors.Is(b.err, errSilent) {
			return b.Tx, b.err
		}
	}
}

// within calls f with a deadline, and reports whether that has ended it. A deadline of the caller replaces it: a
// second attempt might not fit in.
func within(ctx context.Context, limit time.Duration, f func(context.Context) error) (late bool, err error) {
	if _, ok := ctx.Deadline(); ok {
		return false, f(ctx)
	}
	limited, cancel := context.WithCancel(ctx) // a driver could report a context's deadline before the context does
	defer cancel()
	timer := time.AfterFunc(limit, cancel)
	err = f(limited)
	return !timer.Stop() && err != nil && ctx.Err() == nil, err
}

// persist calls f in a transaction, with twice the time in each round. That time counts only on a connection that has
// just responded, so it does not grow during an outage.
func persist(ctx context.Context, db driver.Pool, limit time.Duration, f func(context.Context, driver.Tx) error) error {
	limits := backoff.Exponential{First: limit, Most: math.MaxInt64 / 4}
	for round := 2; ; round++ {
		tx, err := beginOnAny(ctx, db, limit)
		if err != nil {
			return err
		}
		late, err := within(ctx, limits.Exact(round), func(ctx context.Context) error {
			defer context.AfterFunc(ctx, tx.cancel)()
			defer tx.Rollback()
			return f(ctx, tx.Tx)
		})
		tx.cancel()
		if !late {
			return err
		}
	}
}

// begun is the result of a BEGIN. Call cancel when the transaction has ended.
type begun struct {
	driver.Tx
	cancel context.CancelFunc
	err    error
}

// beginWithin limits only the BEGIN, and not the transaction.
func beginWithin(ctx context.Context, db driver.Pool, limit time.Duration) begun {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(limit, cancel)
	tx, err := db.Begin(ctx)
	if !timer.Stop() {
		if err == nil {
			_ = tx.Rollback()
		}
		err = errSilent
	}
	if err != nil {
		cancel()
	}
	return begun{tx, cancel, err}
}

const (
	parallelBegins = 4 // that start within one limit
	patientBegin   = 6 // limits that the first one lasts
)

// beginOnAny begins a transaction on the first connection that responds. A pool may hold many silent ones, so the
// attempts overlap. The first one lasts longer, to keep its place in the queue of a busy pool.
func beginOnAny(ctx context.Context, db driver.Pool, limit time.Duration) (begun, error) {
	search, end := context.WithTimeoutCause(ctx, patientBegin*limit, errSilent)
	defer end()
	found := make(chan begun)
	attempt := func(limit time.Duration) {
		own, cancel := context.WithCancel(ctx)
		keep := context.AfterFunc(search, cancel)
		b := beginWithin(own, db, limit)
		b.cancel = cancel
		if keep() && !errors.Is(b.err, errSilent) {
			select {
			case found <- b:
				return
			case <-search.Done():
			}
		}
		defer cancel()
		if b.err == nil {
			defer time.AfterFunc(maxPause, cancel).Stop()
			_ = b.Rollback()
		}
	}

	go attempt(patientBegin * limit) // ends with search
	next := time.NewTicker(limit / parallelBegins)
	defer next.Stop()
	for {
		select {
		case b := <-found:
			if b.err != nil {
				b.cancel()
			}
			return b, b.err
		case <-next.C:
			go attempt(limit) // ends with search
		case <-search.Done():
			return begun{}, context.Cause(search)
		}
	}
}

// guard calls abort if the server does not have a transaction that has written to the journal's tables, until stop is
// called. A transaction that is only slow holds a lock on one of them, or waits for it.
func (j *Journal) guard(abort context.CancelCauseFunc) (stop func()) {
	ctx, cancel := context.WithCancel(j.life)
	timer := time.AfterFunc(j.cfg.valid(), func() {
		var lasting []string // the transactions that each response has listed
		for {
			open, err := j.db.writers(ctx)
			if errors.Is(err, errors.ErrUnsupported) {
				return
			}
			if err == nil && lasting != nil {
				open = slices.DeleteFunc(open, func(id string) bool { return !slices.Contains(lasting, id) })
			}
			if wait.Sleep(ctx, j.cfg.step()) != nil { // also lets the response to a COMMIT arrive
				return
			}
			if err != nil {
				continue
			}
			if len(open) == 0 {
				abort(errGone)
				return
			}
			lasting = open
		}
	})
	return func() {
		timer.Stop()
		cancel()
	}
}

// explain replaces the driver's "context canceled" if guard has ended the transaction.
func explain(ctx context.Context, err error) error {
	if err != nil && errors.Is(context.Cause(ctx), errGone) {
		return fmt.Errorf("%w (%v)", errGone, err)
	}
	return err
}
