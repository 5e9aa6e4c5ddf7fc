// Package history records what Kafka clients do, and checks that history for anomalies. It finds lost, duplicated and
// reordered records, reads of aborted transactions, partly applied transactions, offsets that were committed too early,
// and partitions with two owners. It works with any client and any cluster.
//
//	log := history.New()
//	w := log.Process("worker-1")                        // one for each process or goroutine
//
//	call := w.Send("orders", "order-17")                // call it before the producer gets the record
//	ack, err := p.Send(ctx, rec)
//	if err == nil { call.OK(ack.Partition, ack.Offset) } else { call.Info(err) }
//
//	w.Poll(history.ReadCommitted, reads...)             // the records that a consumer returned
//
//	report, err := history.Check(log, history.Drained("orders"))
//	if err == nil { err = report.Err() }                // names each anomaly, with the operations that prove it
//
// [New] makes a [Log], and [Log.Process] the [Process] that records one client's operations. [Check] returns a
// [Report]. For the clients of this module, package harness records all of this itself.
//
// # Transactions
//
//	tx := w.Begin()
//	tx.Processed("billing", input, offset)              // the group, and the record that it processed
//	call = tx.Send("invoices", "invoice-17")
//	tx.CommitOffsets("billing", history.Offset{input, offset + 1}).OK()
//	commit := tx.Commit()                               // then OK, Fail or Info
//
// # Rules
//
// Give each record of a topic its own value. If a record is sent again, use the same value.
//
// End each operation with its outcome: [Call.OK] if it succeeded, [Call.Fail] if it certainly failed and will never
// succeed, and [Call.Info] if you do not know. If in doubt, use Info. Check never reports an anomaly that depends on an
// unknown outcome, so more OK and Fail find more anomalies.
//
// # What is not an anomaly
//
// Gaps between offsets are normal: they come from transaction markers, aborted records and compaction. Outside of
// transactions a record may be processed twice. A consumer may jump after a seek or a new assignment. Check does not
// look for losses in topics that are compacted or that lose old records during the test.
package history

// For maintainers: Kafka assigns offsets, so the order of all writes in a partition is known. Nothing has to be
// searched, and each check takes linear time apart from sorting. anomalies_test.go has the smallest history for each
// finding, and allowed_test.go has histories that look wrong but are right.
