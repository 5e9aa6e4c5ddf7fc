// Package writing decides for txn.Writer: which calls share a transaction, which session makes it, and what a failed
// transaction means for each of its calls. It has no goroutines, locks or clocks. The driver calls a method for each
// event, and then carries out [Machine.Effects].
//
// # Order
//
// A caller waits for its result, so all calls in the machine are concurrent, and any order of them is correct. Calls
// that follow each other keep their order, because a transaction begins only after the last one has ended, and a call
// that has a result is never written again.
//
// # A failed transaction
//
// The calls that have caused the failure get its error. The others are written again, without newer calls: if one call
// in fifty is bad, a transaction that took new ones with each attempt might never commit. If the error names no call,
// they are split in halves until the cause is alone.
//
// # A partition that takes no writes
//
// Such a partition, as one with too few replicas, takes no marker either. Each session whose last transaction includes it
// is blocked. The driver gives that session up, and starts its successor with the same id, which takes until the marker is
// written. Spare sessions write meanwhile, and calls for that topic wait, or they would block the spare ones too.
package writing
