// Package txn writes records and consumer offsets in transactions. Readers with isolation.level=read_committed see all of a
// transaction or nothing of it.
//
// Make a session on a client, and write in transactions:
//
//	s, err := txn.New(ctx, cl, "billing-1")
//	defer s.Close()
//	err = s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error { // nil commits, an error aborts
//		return errors.Join(
//			tx.Submit(ctx, producer.Record{Topic: "payments", Value: payment}, nil),
//			tx.Submit(ctx, producer.Record{Topic: "audit", Value: entry}, nil))
//	})
//
// Pipe reads records and writes the results. Each record that it reads takes effect exactly once, also after a crash:
//
//	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.Isolation(consumer.ReadCommitted))
//	defer c.Close()
//	err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
//		return tx.Submit(ctx, producer.Record{Topic: "invoices", Key: r.Key, Value: invoice(r.Value)}, nil)
//	})
//
// # What to know
//
//   - "billing-1" is the transactional id. Each running instance needs its own, and the same one after a restart.
//   - Readers of the output need isolation.level=read_committed. Others also see records of aborted transactions.
//   - A transaction covers Kafka alone. After an abort the handler of Pipe gets the same records again, so a call of a
//     database must do no harm the second time. See Pipe about state in memory.
//   - A handler that fails ends Pipe, unless you set DeadLetter. PipeTyped decodes the records for the handler.
//   - txn.Class(err) tells you what to do about an error.
//
// # Which guarantee you need
//
//	at most once    Package producer with Acks(AcksNone), and offsets committed before processing. Records may get lost.
//	                For measurements, where the next record replaces the last.
//	at least once   Package producer with its defaults, and consumer.Run. Nothing is lost. After a crash some records are
//	                processed twice. The right choice when that does no harm, or when the results go to another system.
//	all or nothing  Session.Do: several records, of several topics, in one transaction.
//	exactly once    Session.Pipe. For results that go to Kafka.
//
// # Errors
//
// Every error of this package has one of three classes:
//
//	class           the transaction                the session     what to do
//	Abortable       is not committed               goes on         Abort (Do and Pipe have), then run all of it again
//	Fenced          is not committed               has ended       stop, or make a new session
//	OutcomeUnknown  is committed or not            goes on         ask Tx.Committed, which waits for the answer
//
// Temporary failures are no errors. Connections that end, brokers that restart and partitions that move are retried, as long as
// ctx allows.
//
// # When a context ends
//
// Every call returns when its ctx ends, and the next call continues from there:
//
//   - Commit: if the request may have reached the broker, the error is of class OutcomeUnknown, and the session goes on to ask for
//     the answer. Otherwise the transaction is open again.
//   - Abort continues, and the next Begin waits for it.
//   - SendOffsets leaves a transaction that can only be aborted.
//   - Send: the record is part of the transaction, unless the error matches producer.ErrNotWritten.
//
// If ctx has ended before the call, the call does nothing. Only Abort and Shutdown still do their work.
//
// # What a transaction costs
//
// Medians for records of 200 bytes, beside a plain producer, with one broker on the same machine:
//
//	                                        plain       in a transaction
//	Apache Kafka 4.4, transaction.version 2
//	  CPU of this client, million records   0.9 s       0.8 to 0.9 s, committed each 100 ms; 0.9 to 1.0 s each 10 ms
//	  one record, waited for                0.7 ms      2.1 ms: the record, then EndTxn
//	Apache Kafka 4.4, transaction.version 1
//	  one record, waited for                0.6 ms      4.7 ms: AddPartitionsToTxn, which waits for the last markers, first
//	package fakebroker, both versions
//	  one record, waited for                0.2 ms      0.5 ms
//
// The number of transactions matters, not the number of records. Each transaction costs this client one or two round trips, and
// the brokers two records in __transaction_state and a marker in each partition. So put many records into a transaction of some
// 100 ms. Readers see a record when its transaction has ended.
//
// # Differences from Kafka's Java producer
//
//   - A record that Submit refuses (too large, buffer full) is not in the transaction, which can go on without it.
//   - A transaction that took too long does not end the session with brokers from 4.0 on (transaction.version 2).
//   - A commit without an answer is asked about until the answer is known.
//   - Before transaction.version 2, a former coordinator that is split off can confirm a commit that never happened. With brokers from 2.5
//     on, another coordinator must first accept a write.
//   - Offsets are sent again if the group has a new generation, and the partitions are still the consumer's.
//   - New can be called again after an error. Kafka's initTransactions cannot.
//   - max.block.ms limits New and Submit. Commits, aborts and offsets are limited by ctx alone.
//   - batch.size is 256 KiB by default.
//   - There is no two-phase commit (KIP-939).
//
// Brokers have transactions from 0.11 on. This client works with brokers from 2.1 on.
package txn
