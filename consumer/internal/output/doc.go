// Package output keeps what the handler of txn.Session.Transform has returned, until a transaction commits it. It decides
// which output belongs to which offset, and which records may start meanwhile. It has no goroutine, lock or clock.
//
//	handler ──Add──▶ ahead ──Advance──▶ ready ──Take──▶ in a transaction ──Committed──▶ gone
//	                   │                  ▲                    │
//	               DropAhead              └─────Aborted────────┘
//
// Output is ahead while an earlier record of its partition is unfinished. It is ordered by the sequence numbers of
// machine.Work and not by offsets, which go backwards after a seek or an offset reset.
//
// With SetAside, Seal makes such output ready too, together with a list that tells the next owner to skip its input.
//
// A seek drops only the output that is ahead. Ready output is committed as if the commit had come just before the seek.
// A lost partition and a replaced topic drop all output, because its offsets can no longer be committed.
package output
