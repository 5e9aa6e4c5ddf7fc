// Package txn writes records and consumer offsets in transactions, for exactly-once semantics. Readers with
// isolation.level=read_committed see either all records of a transaction or none.
//
// A [Writer] writes lists of records atomically, from any number of goroutines:
//
//	w, err := txn.NewWriter(cl, "checkout")
//	if err != nil {
//		return err
//	}
//	defer w.Close()
//	err = w.Send(ctx, // all or none
//		producer.Record{Topic: "payments", Value: payment},
//		producer.Record{Topic: "audit", Value: entry})
//
// [New] creates a [Session], which is a transactional producer. [Session.Do] runs your function in a transaction. The
// function gets a [Tx], and adds records with [Tx.Submit]:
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
// [Session.Transform] reads records and writes the results. The output of each input record is written exactly once,
// even after a crash. As with [consumer.Consumer.Run], its handler runs for many records at the same time:
//
//	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	err = s.Transform(ctx, c, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
//		return []producer.Record{{Topic: "invoices", Key: r.Key, Value: invoice(r.Value)}}, nil
//	})
//
// [Session.Pipe] calls its handler inside the transaction, one record at a time. That needs less CPU than Transform,
// and suits a handler that waits for no other system.
//
// # What to know
//
//   - "billing-1" is the transactional id of the session. Each running instance needs its own; [New] says when it
//     must stay the same across restarts. A Writer generates its own.
//   - Readers of the output need isolation.level=read_committed, which is the default of package consumer. Other
//     readers also see records of aborted transactions.
//   - A transaction covers only Kafka. A handler can get the same record again, for example after a crash, so its calls
//     to other systems must be idempotent. To commit a database transaction together with Kafka records, use package
//     txn/journal.
//   - For a pipeline with state, such as counts, windows, joins or timers, use package txn/stream.
//   - A record that keeps failing stops Transform, unless you set [consumer.DeadLetter]. For Pipe, use this package's
//     [DeadLetter] instead.
//   - [TransformTyped] and [PipeTyped] decode the records for the handler. [Session.TransformBatches] and
//     [Session.PipeBatches] pass it many records at once.
//
// # Errors
//
// [Writer.Send] describes its own errors. [Class] tells you what to do about an error of a session.
// There are three classes:
//
//	class           the transaction       the session   what to do
//	Abortable       is not committed      continues     call Abort (Do and Pipe call it), then redo the transaction
//	Fenced          is not committed      has ended     stop, or create a new session
//	OutcomeUnknown  may be committed      continues     call Tx.Committed, which waits for the response
//
// Temporary failures, such as lost connections, broker restarts and leader changes, are retried for as long as ctx
// allows.
//
// # When a context is canceled
//
// A call returns early if its ctx is done. What happens to the transaction then depends on the call:
//
//   - [Tx.Commit]: if the request may have reached the broker, the error is of class [OutcomeUnknown], and the session
//     keeps retrying the commit. Otherwise the transaction stays open.
//   - [Tx.Abort]: the abort continues in the background, and the next [Session.Begin] waits for it.
//   - [Tx.SendOffsets]: the transaction can only be aborted.
//   - [Tx.Send]: the record is part of the transaction, unless the error matches [producer.ErrNotWritten].
//
// If ctx is already done before the call, the call does nothing, with three exceptions. Abort still aborts the
// transaction, and [Session.Shutdown] still ends the session. SendOffsets fails, after which the transaction can only
// be aborted.
//
// # Manual
//
// The guide is https://github.com/ottla-kafka/ottla/blob/main/client/docs/transactions.md
package txn
