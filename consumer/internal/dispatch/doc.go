// Package dispatch decides which records Run and RunBatches start next, and when. It is a pure machine: it has no
// goroutine, lock or clock. The driver passes the time, calls the handlers, and sets one timer to Queue.Alarm.
//
//	Partition.Work ──Take──▶ handler ──▶ finished
//	                          ▲   ├──failed──▶ waiting ──backoff──┐
//	                          │   ├──outage──▶ inOutage ─its end──┤
//	                          │   ├──busy────▶ refused ───room────┤
//	                          │   └──batch split──────────────────┤
//	                          └──────────── retries ◀─────────────┤
//	              paused in a retry topic: pausedRetries ─Resume──┘
//
// A record counts as running in its machine.Work all this time, so later records with its key wait. With
// machine.ByPartition, all later records of its partition do. Batches and quick handlers get their records as a
// machine.Streak, whose records need jobs of their own only if the call fails. Package retry decides whether a record gets
// another attempt.
//
// T is the driver's type of a record. Nothing here is safe for concurrent use.
package dispatch
