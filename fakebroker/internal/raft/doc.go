// Package raft keeps the metadata log: what a quorum of controllers agrees on, on disk exactly as Apache Kafka's KRaft
// keeps it. It replicates opaque record values and knows nothing of topics or brokers.
//
// # Map
//
//   - machine/         what a replica decides: elections, commits, voters. Begin there: its doc.go draws the roles
//   - invariants/      what a quorum promises (R1 to R10), and an onlooker who holds it to that
//   - quorum.go        Quorum: the seam towards the state machine above, the controller
//   - node.go          Node: the machine with its disk, its timer and its transport
//   - open.go          what a folder says; Format
//   - options.go       what a Node is made of
//   - disk.go          the first half of a step: what has to be on the disk
//   - catch_up.go      a static voter that begins with an empty log
//   - put_off.go       a start on a full disk
//   - state_machine.go Read, Append, WriteCheckpoint, Close
//   - transport.go     Transport: the way to the other nodes
//   - log.go           Log: what a Node needs of the log under it (package storage has it)
//   - quorum_state.go  the file quorum-state
//   - checkpoint.go    checkpoint files: names, listing, retention
//   - checkpoint_write.go, checkpoint_read.go   their content
//   - checkpoint_damage.go   which one a start goes by
//
// # The folder __cluster_metadata-0
//
//	00000000000000000000.log .index .timeindex   the log, of package storage
//	leader-epoch-checkpoint, partition.metadata  also storage's; the topic id is 1
//	catching-up                                  empty; only until a static voter has copied the log
//	quorum-state                                 JSON: newest epoch, its leader, my vote
//	00000000000000000000-0000000000.checkpoint   what the folder was formatted with
//	00000000000000000071-0000000001.checkpoint   image of offsets below 71; the epoch is that of offset 70
//
// A checkpoint is a log of its own: a control batch with SnapshotHeader (and, under kraft.version 1, KRaftVersion and
// KRaftVoters), data batches, a control batch with SnapshotFooter. Offsets count from 0. It is written to a .part file,
// synced, and renamed, so that one with its final name is whole. One that comes from a leader replaces the log; if the process
// ends between the two, the next start does the second.
//
// # A node alone, and with others
//
// Both go through the same code. Alone it is its own majority:
//
//	quorum-state (epoch+1, led by this node)  ──► synced
//	LeaderChange record of the new epoch      ──► appended, synced: committed
//	records                                   ──► appended, synced: committed
//
// The state file goes first: after a crash in between the next epoch is higher still, and no two leaders ever share one.
// Nothing is handed to the controller as committed before it is synced, but for a start on a full disk (put_off.go). With
// others Append returns when the record is on this disk; it is committed when HighWatermark passes it, and leadership can be
// lost before. Options.Changed tells of both.
//
// A Node has no goroutine of its own. Whoever brings an event (a request, an answer, the timer) takes the slot, steps the
// machine, waits for the disk, and lets the messages go when the slot is free again.
package raft
