// Package txn writes records and consumer offsets in transactions, for exactly-once semantics. Readers with
// isolation.level=read_committed see all of a transaction or nothing of it.
//
// [New] makes a [Session], which is a transactional producer. [Session.Do] runs your function in a transaction, a [Tx],
// to which [Tx.Submit] adds records:
//
//	s, err := txn.New(ctx, cl, "billing-1")
//	if err != nil {
//		return err
//	}
//	defer s.Close()
//	err = s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error { // nil commits, an error aborts
//		return errors.Join(
//			tx.Submit(ctx, producer.Record{Topic: "payments", Value: payment}, nil),
//			tx.Submit(ctx, producer.Record{Topic: "audit", Value: entry}, nil))
//	})
//
// [Session.Transform] reads records and writes the results. Each record that it reads takes effect exactly once, also
// after a crash. Its handler runs as under [consumer.Consumer.Run], for many records at the same time:
//
//	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
//		consumer.Isolation(consumer.ReadCommitted), consumer.From(consumer.Earliest))
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	err = s.Transform(ctx, c, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
//		return []producer.Record{{Topic: "invoices", Key: r.Key, Value: invoice(r.Value)}}, nil
//	})
//
// [Session.Pipe] calls its handler inside the transaction, one record at a time. That needs less CPU, and suits a handler
// that only computes.
//
// # What to know
//
//   - "billing-1" is the transactional id. Each running instance needs its own, and the same one after a restart.
//   - Readers of the output need isolation.level=read_committed. Others also see records of aborted transactions.
//   - A transaction covers only Kafka. A handler can get the same record again, as after a crash, so its calls to
//     other systems must be idempotent. Package journal includes a database in the commit.
//   - For a pipeline with state, such as counts, windows, joins or timers, use package txn/stream.
//   - A record that keeps failing ends Transform, unless you set [consumer.DeadLetter]. For Pipe, set [DeadLetter].
//   - [TransformTyped] and [PipeTyped] decode the records for the handler. [Session.TransformBatches] and
//     [Session.PipeBatches] give it many at once.
//
// # Errors
//
// [Class] tells you what to do about an error. There are three classes:
//
//	class           the transaction       the session   what to do
//	Abortable       is not committed      goes on       Abort (Do and Pipe have), then run all of it again
//	Fenced          is not committed      has ended     stop, or make a new session
//	OutcomeUnknown  is committed or not   goes on       call Tx.Committed, which waits for the response
//
// Temporary failures are retried for as long as ctx allows: lost connections, broker restarts and leader changes.
//
// # When a context ends
//
// Every call returns when its ctx ends, and the next call continues from there:
//
//   - Commit: if the request may have reached the broker, the error is of class OutcomeUnknown, and the session keeps
//     retrying it. Otherwise the transaction is open again.
//   - Abort continues, and the next Begin waits for it.
//   - SendOffsets leaves a transaction that can only be aborted.
//   - Send: the record is part of the transaction, unless the error matches producer.ErrNotWritten.
//
// If ctx has ended before the call, the call does nothing. But Abort and Shutdown still do their work, and SendOffsets
// still leaves a transaction that can only be aborted.
//
// # Manual
//
// The guide is https://github.com/ottla-kafka/ottla/blob/main/client/docs/transactions.md
package txn
