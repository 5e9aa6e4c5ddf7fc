package pgxjournal

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// After a failover, the old address may drop all packets. pgx then needs 15 s to close a connection, and pgxpool counts
// the connection until then. A pool of such connections would refuse all orders, although the database is back.

const (
	// pingTimeout limits the pool's check of an idle connection, which otherwise lasts until the caller's deadline, or
	// for a minute. The pool closes that connection itself, so the 15 s follow.
	pingTimeout = 3 * time.Second
	// closeTimeout is how long a broken connection keeps its place in the pool. A server that responds needs less, so
	// it sees no more connections than the pool allows.
	closeTimeout = time.Second
)

// database implements driver.Pool.
type database struct{ pool *pgxpool.Pool }

func (d database) Exec(ctx context.Context, statement string, args ...any) (int64, error) {
	conn, err := d.acquire(ctx)
	if err != nil {
		return 0, err
	}
	defer d.release(conn)
	return querier{conn}.Exec(ctx, statement, args...)
}

func (d database) Query(ctx context.Context, scan func(driver.Row) error, query string, args ...any) error {
	conn, err := d.acquire(ctx)
	if err != nil {
		return err
	}
	defer d.release(conn)
	return querier{conn}.Query(ctx, scan, query, args...)
}

func (d database) Begin(ctx context.Context) (driver.Tx, error) {
	conn, err := d.acquire(ctx)
	if err != nil {
		return nil, err
	}
	tx, err := conn.Begin(ctx)
	if err != nil {
		d.release(conn)
		return nil, err
	}

	t := newTransaction(ctx, tx)
	t.release = sync.OnceFunc(func() { d.release(conn) })
	return t, nil
}

// acquire sets no limit if the pool has no idle connection, because the caller would lose its place in the queue.
func (d database) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	for d.pool.Stat().IdleConns() > 0 {
		limited, cancel := context.WithTimeout(ctx, pingTimeout)
		conn, err := d.pool.Acquire(limited)
		late := limited.Err() != nil && ctx.Err() == nil
		cancel()
		if err == nil || !late {
			return conn, err
		}
	}
	return d.pool.Acquire(ctx)
}

// release gives a connection back. It takes a broken one out of the pool if the server does not respond to its closing.
func (d database) release(conn *pgxpool.Conn) {
	if !conn.Conn().IsClosed() {
		conn.Release()
		return
	}
	go func() { // ends within closeTimeout
		select {
		case <-conn.Conn().PgConn().CleanupDone():
			conn.Release()
		case <-time.After(closeTimeout):
			closing := conn.Hijack()
			if beforeClose := d.pool.Config().BeforeClose; beforeClose != nil {
				beforeClose(closing)
			}
		}
	}()
}
