// Package pgxjournal lets package journal use pgx's own interface, without database/sql. It is a module of its own, so
// that other programs do not depend on pgx.
//
//	pool.Exec(ctx, journal.PostgresSchema) // once
//	j, err := journal.Open(ctx, cl, pgxjournal.Postgres(pool), "orders")
//	if err != nil {
//		return err
//	}
//	defer j.Close()
//	err = pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error { // tx is a pgx.Tx, too
//		if _, err := tx.Exec(ctx, `INSERT INTO orders ...`); err != nil {
//			return err
//		}
//		return tx.Submit(producer.Record{Topic: "orders", Key: id, Value: order})
//	})
//
// [Do], [Add], [Commit] and [Pipe] stand in for the methods of [journal.Journal] with those names, and have their results and
// guarantees. Options, errors, Health and Close are those of package journal. So are the tables: processes with pgx and
// with database/sql can share a journal.
//
// The journal borrows connections of the pool for its own short statements. If the program holds all of them for half
// of [journal.Lease], another process becomes the sender.
package pgxjournal
