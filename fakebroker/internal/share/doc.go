// Package share is the share coordinator (KIP-932). It stores, for each share partition, which records are finished and
// how often the others were delivered. The partition's leader makes the decisions (package sharepartition).
//
// # Records
//
// A [Machine] serves one partition of __share_group_state. It is a pure state machine that package coordinator runs. It
// builds the state of each [Key] from two kinds of records:
//
//	ShareSnapshot   the whole state; a tombstone deletes it
//	ShareUpdate     changes since the snapshot; higher delivery counts win
//
// The topic is not compacted. Instead, records before the oldest snapshot in use are deleted. An idle share partition
// gets a new snapshot periodically, so that it does not prevent that.
//
// # Fencing
//
// A new partition leader raises the leader epoch when it reads the state. The old leader can then neither read nor
// write. The group coordinator raises the state epoch when it sets a new start offset, which invalidates the state that
// the leader has loaded.
package share
