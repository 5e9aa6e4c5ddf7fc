// Package sharepartition decides which member of a share group gets which records of a partition (KIP-932). It runs on
// the partition's leader. The share coordinator (package share) stores the state that must survive a leader change. The
// package is pure: time is an argument, and the caller does the locking.
//
// # States of a record
//
//	                Acquire                       Accept
//	Available ──────────────────► Acquired ──────────────────► Acknowledged
//	    ▲                            │  │
//	    │ Release, lock expired,     │  │ Reject, gap, or delivery limit reached
//	    │ member left                │  ▼
//	    └────────────────────────────┘ Archiving ──dead letter written──► Archived
//	                                   (without a dead letter topic: Archived at once)
//
// Acknowledged and Archived are final, and such a record is called finished. The start offset is the first unfinished
// one.
//
// # When a change takes effect
//
// An acknowledgement first marks its records with their next state and returns a [Write] for the share coordinator. The
// change takes effect when that write succeeds. If it fails, the marks are removed and the locks remain. An expired
// lock takes effect at once, and its Write only informs the coordinator.
//
// # Poison pills
//
// A record that always fails would use up the deliveries of its whole batch. So from half of the delivery limit on,
// records are delivered in ever smaller groups, and in the last delivery one at a time.
package sharepartition
