// Package purgatory holds delayed requests, such as a fetch that waits for bytes or a produce that waits for replicas.
//
// An operation watches keys, usually partitions, and has one deadline. After a change to what a key stands for, the
// caller calls Check(key), and each operation on that key retries. An operation completes exactly once: in the Check
// that satisfies it, at its deadline, or in Close.
//
//	Watch ──try──> satisfied at once ────────────────┐
//	  │ not yet                                      v
//	  └─> waiting on its keys ──Check(key), try──> Done(Satisfied)
//	          │──deadline─────────────────────────> Done(Expired)
//	          └──Close────────────────────────────> Done(Closed)
//
// Try reads only memory and never blocks. Done must not block either; the network exchange's Resume does not. Both run
// on the goroutine that calls Check, so an append pays for one Try per waiting request.
package purgatory
