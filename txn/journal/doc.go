// Package journal commits a transaction of your database and its Kafka records together: both (nil or [ErrPending]), or
// neither.
//
//	db.Exec(journal.PostgresSchema) // once; or journal.SQLiteSchema
//	j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders", journal.NumberFromClock())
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
// [Open] returns a [Journal] for a [Postgres] or [SQLite] database. [Journal.Do] runs your function in a [Tx], to which
// [Tx.Submit] adds records.
//
// Do returns nil when both are committed. ErrPending means that the database has committed and that Kafka follows: do
// not repeat the call. After any other error neither is committed, except for [ErrOutcomeUnknown], when the database
// did not respond.
//
// [Journal.Commit] does the same for a transaction that you have begun, for example with GORM. The module
// txn/journal/pgxjournal has all calls for pgx's own interface.
//
// [Journal.Pipe] does the same for records that you read from Kafka: each one changes the database once, and its output
// is in Kafka once.
//
// This is a transactional outbox without a relay. It makes no duplicates, but for the cases under Limits. The process
// that commits sends the records at once, so the table is nearly always empty. Concurrent calls share one Kafka
// transaction.
//
// # What to know
//
//   - Any number of processes may share a name, and any number of goroutines may call Do. If a process dies, the others
//     send what it has left, within [Lease] (10 s). If it was the only one, the next Open does.
//   - Records with the same key keep the order in which the database has committed them, also across processes.
//   - After a crash, a record waits for the dead process's unsent records with the same key. So do later records of its
//     own process. That takes at most Lease, too.
//   - Every isolation level of the database works; see Postgres.
//   - Readers need isolation.level=read_committed.
//   - With [NoWait], Do returns when the database has committed. It then works while Kafka is down; the rows wait in
//     the database. With [ConnectInBackground], Open works then too.
//   - A record that Kafka always rejects, for example because its topic does not exist, blocks those after it. A
//     warning and Health name its row. Remove the cause, or park the row with the SQL in client/docs/outbox.md.
//   - With ACLs a process needs Write on the transactional ids and Read on the groups with the prefix "journal-NAME-".
//     It needs Read and Write on its topics.
//   - In PostgreSQL, a role needs SELECT and INSERT on the four tables, UPDATE on ottla_journal_member and
//     ottla_journal_position, and DELETE on ottla_journal. It needs USAGE and UPDATE on the sequence
//     ottla_journal_number. With only USAGE the journal works, and Open warns.
//
// # Failover
//
// A database can go back: a lagging replica is promoted, a backup is restored, or the sequence is reset. What it
// commits afterwards still arrives once, or Do refuses it with [ErrLeaseLost]. That needs processes that keep running,
// or [NumberFromClock]. A process that sees the database go back logs it, and moves the row numbers as that option does.
//
// In PostgreSQL, the journal repeats a statement of its own on another connection after half of Lease. A slow one gets
// twice the time in each round. That needs a driver that returns when its context ends, as pgx does. Your statements in
// Do, and the COMMIT of a transaction that you have begun, end only with your context: give it a deadline.
//
// # Limits
//
// The guarantee does not cover what a server has confirmed and then forgets. Kafka may have the records of a
// transaction that the database has lost, and may lose records in an unclean leader election.
//
// A failover can make the database forget that others have sent the rows of a suspended process. If that process then
// wakes, it sends them again.
//
// If a process dies between Kafka's commit and the deletion of the rows, those rows are sent again in two cases. No
// process of the name reaches Kafka for offsets.retention.minutes (7 days). Or the next process reaches a former group
// coordinator behind a network partition.
//
// # Cost
//
// Do adds one round trip to the database transaction, or two with OneSender, and then waits for Kafka. After a Kafka
// transaction with several calls, the next one starts up to 10 ms later, so that it can include more.
//
// A process caches at most 16 MiB of unsent rows, and reads the others back in parts of 4 MiB. Processes whose rows have
// the same keys take turns, with one Kafka transaction for each turn. So the busiest key that several processes write
// limits the whole journal, to some tens of records a second for that key. Records without a key take no turns. A
// warning says when turns delay records by more than 5 s. With [OneSender], no records take turns.
package journal

// For maintainers.
//
// Each process holds one member of the journal: a number with its own transactional id. A member has a generation in
// the database, which rises when another process takes it. Do inserts the records as one row of ottla_journal, in the
// same transaction as the application's changes. The database numbers the rows. The member sends its committed rows in
// that order. In the same Kafka transaction it commits the last number as a group's offset. That offset, the witness,
// is in Kafka if and only if the records are. Then the rows are deleted.
//
// A process takes a member, for itself or to finish the work of a dead process, in four steps:
//
//  1. It raises the generation. This waits for open transactions, and from then on the old process can insert no rows.
//  2. It starts a session with the transactional id. From then on the old process can send nothing.
//  3. It reads the generation again. If it was suspended between 1 and 2, another process has the member now, and it
//     gives up.
//  4. It reads the witness, which no other process can change now, and sends the rows above it.
//
// A running member repeats steps 2 to 4 after every error of Kafka, so a lost response needs no code of its own.
// handover.go has how a process gives its member away while it lives. offer.go has how all processes share one member
// with OneSender, and the safeguards of that.
//
// Each of these safeguards is needed. A test removes them one at a time, and finds a difference between database and
// topic:
//
//	the generation               A suspended process inserts a row that is never sent.
//	the witness                  Records whose commit had no response are sent again.
//	the wait for open numbers    A row with a lower number commits after a higher one was sent, and counts as sent.
//	the lock of the lookup       After a COMMIT without a response, Do looks for its row. It must wait for the end
//	                             of the transaction, or the row appears later.
//	its second check             Do then reads the generation again. A new holder of the member may have sent the
//	                             row and deleted it, so a missing row proves nothing.
//	older rows of other members  A record overtakes an older one with its key that another process has not sent yet.
//	their numbers                The same, if the sequence has gone back below that row. Do refuses such a number.
//
// Row numbers come from a sequence, so they are not in the order of commits. A ticket stands for a transaction that may
// still commit a row, and has a lower bound for its number. Nothing above the lowest bound is sent.
//
// A member's numbers never go back, even if the database does; numbers.go has that rule. A holder also ignores an old
// witness for the rows that it has inserted itself. The next holder cannot tell those rows from old ones, which is the
// case that needs NumberFromClock. lapse.go has the same case for a process that was suspended.
//
// For the order of keys, the insert returns the newest rows of other members that have one of the keys. The member
// sends its row when those are gone. Above READ COMMITTED it looks for them after the commit, once for each Kafka
// transaction. A row waits only for lower numbers, so members cannot deadlock.
