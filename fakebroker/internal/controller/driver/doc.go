// Package driver runs a node's part in the cluster's metadata. Every node has a Driver, whatever its role. It reads the
// committed records from the node's copy of the metadata log, and publishes them to the broker. While the node leads
// the quorum, its Driver is also the active controller: the goroutine, inbox and timer around package controller.
//
//	                                             ┌─► publish ─► the broker of this node
//	raft: committed records ─► committed image ──┤
//	             ▲                               └─► snapshots
//	             │ high watermark: release, in order
//	             │
//	           queue of (end offset, delta, response)
//	             ▲
//	Submit ─► controller.Handle(proposed image) ─► raft.Append
//
// # Two images
//
// A request is validated against all earlier proposals, committed or not. Its response is sent after its records are
// committed and published, so a client that learns of a topic finds it on this node. Records are applied once, when
// they are appended. A single node commits them at that moment, so its queue is always empty again at once.
//
// When the node loses the leadership, it drops the queue and the proposed image. That costs nothing, because images are
// immutable. Waiting requests get ErrNotController. Their records may still be committed by the next leader.
//
// # Differences from Apache Kafka
//
// NoOpRecords are written only if metadata.max.idle.interval.ms is set.
//
// The node's broker applies each image on the goroutine that is also the active controller; Apache Kafka has a thread
// for each. So a disk that is slow to create logs delays other brokers' heartbeats. It does not delay votes, which
// raft.Node handles.
package driver
