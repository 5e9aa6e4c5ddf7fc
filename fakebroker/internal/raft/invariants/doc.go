// Package invariants checks the guarantees of the metadata quorum. A Checker is given every step of every replica,
// knows the disks of all nodes, and reports the invariant that is violated. Simulations call it after each event, and
// so can a test of a whole cluster.
//
//	R1   an epoch has at most one leader, ever
//	R2   the epoch on a disk never decreases, and a replica votes once in an epoch
//	R3   logs that share an offset and its epoch are identical below it
//	R4   committed records never change or disappear
//	R5   a new leader has every committed record
//	R6   the high watermark only grows, and a leader moves it only to a record of its own epoch that a majority of
//	     the newest voters has on disk
//	R7   a voter change adds or removes one voter, after the previous change and a record of the leader's epoch are
//	     committed
//	R8   a snapshot holds only committed records, and no leader replaces its log with one
//	R9   state machines that have read up to the same offset have the same state
//	R10  a pre-vote changes nothing on a disk, except that a lower epoch is raised
package invariants
