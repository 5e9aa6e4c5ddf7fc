// Package journal commits a transaction of your database and its Kafka records together: both (nil or [ErrPending]), or neither.
//
//	db.Exec(journal.PostgresSchema) // once; or journal.SQLiteSchema
//	j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders")
//	defer j.Close()
//	err = j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error { // tx is an *sql.Tx, too
//		if _, err := tx.ExecContext(ctx, `INSERT INTO orders ...`); err != nil {
//			return err
//		}
//		return tx.Submit(producer.Record{Topic: "orders", Key: id, Value: order})
//	})
//
// Do returns nil when both are committed. An error that matches ErrPending means that the database has committed and that Kafka follows:
// do not repeat the call. After any other error neither has; the one exception is ErrOutcomeUnknown, when the database did not answer.
//
// Pipe does the same for records that you read from Kafka: each one changes the database once, and its output is in Kafka once.
//
// This is an outbox table that is nearly always empty. There is no relay to run, and no record comes twice: the process that has committed
// sends the records at once, and the records of many transactions share one in Kafka.
//
// # What to know
//
//   - Any number of processes may share a name, and any number of goroutines may call Do. If a process dies, the others send what it
//     has left, within Lease (10 s). If it was the only one, the next Open does.
//   - Records with the same key keep the order in which the database has committed them, also across processes.
//   - After a crash, a record whose key has older unsent records of the dead process waits for them, and so do the records that its own
//     process commits after it. That takes at most Lease, too.
//   - Every isolation level of the database works; see Postgres.
//   - Readers need isolation.level=read_committed.
//   - With NoWait, Do returns when the database has committed. It then works while Kafka is away. The rows wait in the database.
//   - A record that Kafka refuses for ever, for example because its topic does not exist, holds up those behind it. A warning and
//     Health name its row. Remove the cause, or give the row up: DELETE FROM ottla_journal WHERE n = 17.
//   - With ACLs a process needs Write on the transactional ids and Read on the groups with the prefix "journal-NAME-", and Read, beside
//     Write, on its topics.
//
// # What it cannot do
//
// The promise ends where a server forgets what it has confirmed: an asynchronous replica of the database that takes over without the last
// commits, a database that is restored from a backup, an unclean leader election in Kafka. If a process dies between Kafka's commit and
// the removal of the rows, and no process opens the name for offsets.retention.minutes (7 days), those rows are sent again. The same
// can happen if the next process asks a broker that is split off from its cluster and still takes itself for the coordinator.
//
// # What it costs
//
// Do adds one round trip to the transaction of the database, and then waits for Kafka. With 32 calls at a time, about 16 of them share a
// transaction of Kafka. For that, the next one starts up to 10 ms later when several calls were under way. BenchmarkJournal in
// fakebroker/interop measures it beside a plain insert.
//
// # How it works
//
// Each process has a member of the name: a number with a transactional id of its own. A member has a generation in the database, which goes
// up when another process takes it. Do inserts the records as a row into the table ottla_journal, in the same transaction as your
// changes. The database numbers the rows. After the commit the member sends its rows in the order of their numbers, and commits the last number
// with them, as the offset of a group. That offset is the witness: it is in Kafka if and only if the records are. Then the rows are deleted.
//
// Whoever takes a member, for itself or to finish the work of a dead process, does this:
//
//  1. It raises the generation. This waits for open transactions, and from then on the old process can insert no rows.
//  2. It starts a session with the transactional id. From then on the old process can send nothing.
//  3. It looks at the generation again. If it stood still between 1 and 2, another process has the member now, and it gives up at once.
//  4. It reads the witness, which nobody else can change now, and sends the rows above it.
//
// A running member does steps 2 to 4 again after every error of Kafka, so an answer that got lost needs no care of its own.
//
// Each of these guards is needed. A test removes one after the other, and finds a difference between database and topic:
//
//	the generation              A process that stood still inserts a row that nobody will send.
//	the witness                 Records whose commit had no answer are sent again.
//	the wait for open numbers   A row with a lower number commits after a higher one was sent, and counts as sent.
//	the lock of the look-up     After a COMMIT without an answer, Do asks whether the row is there. It must wait for the end of the
//	                            transaction, or the row appears later.
//	its second look             Then Do reads the generation again: if another process has the member, it may have sent the row and
//	                            deleted it, and a row that is gone proves nothing.
//	older rows of other members A record overtakes an older one with the same key that another process has not sent yet.
//
// The last one works like this: with the insert, the database returns the newest rows of other members that have one of the keys. The member
// sends its row when those are gone. Above READ COMMITTED it looks for them after the commit, once for each transaction
// of Kafka. A row only waits for rows with lower numbers, so members cannot wait for each other in a circle.
package journal

// For maintainers. The files, in the order in which to read them:
//
//	do.go tx.go               Do: a transaction from its begin to Kafka's answer
//	queue.go                  which rows may go next; pure
//	sender.go                 sends the rows of one member, and finds out after an error what is missing
//	journal.go                Open and Close
//	lease.go                  how a process joins, stays, and adopts what others have left
//	pipe.go health.go         what is built on them
//	position.go               how the positions of Pipe are stored
//	database.go               what is needed of a database and of Kafka, as interfaces
//	sql*.go postgres.go link.go   the real ones
//	row.go                    records as bytes
//	memory_test.go topic_test.go crash_test.go   both in memory, and the test that crashes processes
//
// Numbers come from a sequence of the database, so they are not in the order of commits. A ticket (queue.go) is a transaction that may still
// commit a row, with a number below which that row cannot be. Nothing above the lowest of them is sent.
