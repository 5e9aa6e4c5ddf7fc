// Package journal commits a transaction of your database and its Kafka records together: both (nil or [ErrPending]), or
// neither.
//
//	db.Exec(journal.PostgresSchema) // once; or journal.MySQLSchema, or journal.SQLiteSchema
//	j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders")
//	if err != nil {
//		return err
//	}
//	defer j.Close()
//	err = j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error { // tx is an *sql.Tx, too
//		if _, err := tx.ExecContext(ctx, `INSERT INTO orders ...`); err != nil {
//			return err
//		}
//		return tx.Submit(producer.Record{Topic: "orders", Key: id, Value: order})
//	})
//
// [Open] returns a [Journal] for a [Postgres], [MySQL] or [SQLite] database. [Journal.Do] runs your function in a [Tx],
// to which [Tx.Submit] adds records.
//
// Do returns nil when both are committed. ErrPending means that the database has committed and that Kafka follows: do
// not repeat the call. After any other error neither is committed, except for [ErrOutcomeUnknown].
//
// [Journal.Add] adds records to a transaction that you or a library commit, such as GORM's. The module
// txn/journal/pgxjournal has all calls for pgx's own interface.
//
// [Journal.Pipe] is Do for records that you read from Kafka: each one changes the database once, and its output is in
// Kafka once.
//
// This is a transactional outbox that needs no relay. Writers insert rows. One of the processes, the sender, commits
// their records to Kafka together with a receipt, and deletes the rows. So no crash or restore repeats a record.
//
// # What to know
//
//   - Any number of processes may share a name, and any number of goroutines may call Do. If the sender dies, another
//     process replaces it within [Lease] (10 s). If it was the only one, the next Open does.
//   - If one transaction has committed before another begins its COMMIT, its records come first for each key. That
//     covers any two that lock a common row, wherever they call Submit.
//   - Every isolation level works, except for MySQL's READ UNCOMMITTED; see Postgres and MySQL.
//   - Readers need isolation.level=read_committed, which is the default of package consumer.
//   - With [NoWait], Do returns when the database has committed. It then works while Kafka is down, as Open does.
//   - A transaction with a record that Kafka rejects is held, and so are later ones with its keys. They follow once the
//     cause is gone. A warning and [Journal.Health] name it.
//   - With ACLs a process needs Write on its topics, and on the transactional id "journal-NAME-sender". On the topic
//     "journal-NAME-receipts" it needs Create, DescribeConfigs, Read and Write.
//   - In that topic's name, characters other than letters, digits, '-' and '_' become '-', and a hash then follows NAME.
//
// # Failover
//
// A database can go back: a lagging replica is promoted, or a backup is restored. Sent rows that return are deleted,
// and what the database commits afterwards arrives once.
//
// In PostgreSQL and MySQL, the journal repeats a statement of its own on another connection after half of Lease. A slow
// one gets twice the time in each round. That needs a driver that returns when its context ends, as pgx does. Your
// statements in Do, and the COMMIT of a transaction that you have begun, end only with your context: give it a deadline.
//
// # Limits
//
// The guarantee does not cover what a server has confirmed and then forgets. Kafka may have the records of a
// transaction that the database has lost, and may lose records in an unclean leader election.
//
// If the topic of receipts is deleted, or a restored backup is older than its receipts, the rows that wait at that
// moment may be sent again. A warning and Health count them. If someone resets the sequence ottla_journal_number, new
// rows can overtake those that wait. Its CACHE must stay 1, which Open checks.
//
// # Cost
//
// Each Submit or Add is one round trip to the database. In MySQL, the commit takes one more. The sender polls the table
// every 4 to 50 ms, and a commit in its own process wakes it. It reads up to 4 MiB at a time, and concurrent calls share
// one Kafka transaction.
package journal

// For maintainers.
//
// The writers (tx.go, add.go, do.go) only insert. The sender drives the machine of internal/sending. The SQL of each
// database is behind the interfaces of database.go. For MySQL, begin with mysql.go and mysql_schema.go.
//
// A process that reaches Kafka takes the free lease. Then it does this, and any doubt leads back to 1:
//
//  1. It starts the transactional session, which fences all others in Kafka.
//  2. It gives the bookmark a new stamp, which fences all others in the database.
//  3. It commits an empty receipt, and applies the receipts from the bookmark up to that one. It reads the held keys.
//  4. It reads the first whole transactions. The same snapshot must show its stamp.
//  5. It commits their records and their receipt in one Kafka transaction.
//  6. It settles: one statement moves the bookmark, if that still has the stamp, and deletes the rows. It repeats from 4.
//
// So each row is sent once, and that depends on no sequence, clock or lease:
//
//   - A row's id is in a committed receipt if, and only if, its records are committed.
//   - No state of the database has a row that a receipt before its bookmark names. Both go back together.
//   - A sender sends only from a snapshot whose bookmark is past all receipts that name its rows.
//
// The order holds because a transaction draws its number inside its COMMIT, and a snapshot that shows it also shows all
// that had committed by then. So the sender waits for no gap in the numbers. The alternatives are worse:
//
//	numbers drawn at the insert   A Submit before the statement that locks the entity loses its place.
//	the order of xid8             The same, and a wait for pg_snapshot_xmin lets any long writer stop the outbox.
//	a lock for each key           It adds deadlocks.
//	logical decoding              It needs a slot and privileges.
//
// The sender polls because NOTIFY serializes all commits on one lock, and LISTEN fails through PgBouncer.
