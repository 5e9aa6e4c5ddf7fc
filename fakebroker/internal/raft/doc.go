// Package raft keeps the metadata log, which a quorum of controllers replicates. Its files are exactly those of Apache
// Kafka's KRaft. Record values are opaque: the package knows nothing of topics or brokers. It calls a KRaft snapshot a
// checkpoint, after the file's suffix.
//
// Node is the driver of package machine, which makes all decisions; read that package first. The controller uses a Node
// through the methods in state_machine.go. Package invariants lists what a quorum guarantees.
//
// # The directory __cluster_metadata-0
//
//	00000000000000000000.log .index .timeindex   the log, of package storage
//	leader-epoch-checkpoint, partition.metadata  also storage's; the topic id is 1
//	catching-up                                  empty; only until a static voter has copied the log
//	quorum-state                                 JSON: the newest epoch, its leader, this node's vote
//	00000000000000000000-0000000000.checkpoint   what the directory was formatted with
//	00000000000000000071-0000000001.checkpoint   snapshot of offsets below 71; the epoch is that of offset 70
//
// A snapshot is a log of its own, with offsets from 0. It has a control batch with SnapshotHeader (and, under
// kraft.version 1, KRaftVersion and KRaftVoters), data batches, and a control batch with SnapshotFooter. It is written
// to a .part file, synced and renamed, so a file with the final name is complete. A snapshot from the leader replaces
// the log. If the process dies between those two steps, the next startup does the second.
//
// # One node and several
//
// Both use the same code. A single node is its own majority:
//
//	quorum-state (epoch+1, led by this node)  ──► synced
//	LeaderChange record of the new epoch      ──► appended, synced: committed
//	records                                   ──► appended, synced: committed
//
// quorum-state is written first. After a crash in between, the next epoch is higher still, so no two leaders share one.
// The controller never sees a record as committed before it is synced, except after a startup on a full disk
// (deferred.go).
//
// With several nodes, Append returns when the record is on the local disk. It is committed when HighWatermark passes
// it, and the node may lose its leadership before that. Options.Changed reports both.
//
// # Who runs what
//
// A Node has no goroutine of its own. The goroutine that delivers a request, a response or a timer takes stepLock,
// steps the machine and waits for the disk. It sends the resulting messages after it has released the lock.
package raft
