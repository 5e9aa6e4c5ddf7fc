// Package driver runs a node's part in the metadata of the cluster. Every node has a Driver, whatever its role: it reads what is
// committed out of the node's own copy of the metadata log, and publishes it to the broker. While the node leads the quorum, its
// Driver also is the active controller: the goroutine, inbox and timer around the pure machine of package controller.
//
//	                                             ┌─► publish ─► the broker of this node
//	raft: committed records ─► committed image ──┤
//	             ▲                               └─► checkpoints
//	             │ high watermark: let go, in order
//	             │
//	           queue of (end offset, delta, answer)
//	             ▲
//	Submit ─► controller.Handle(proposed image) ─► raft.Append
//
// # Map
//
//   - options.go   what a Driver is made of
//   - open.go      first start (format) and every start: checkpoint, log, quorum
//   - driver.go    the loop, Submit, Follow, Close
//   - follow.go    the committed image
//   - lead.go      the proposed image, from the first record of a new active controller to the loss of the lead
//   - voters.go    requests about the quorum itself: its voters, kraft.version
//   - sessions.go  a broker that has stopped cleanly starts again at once
//   - inbox.go     what waits for the goroutine
//   - checkpoint.go  when the committed image is written to a checkpoint
//   - log.go       storage.Log as the quorum's log
//
// # Two images
//
// A request is judged by all that was proposed before it, committed or not. Its answer leaves after its records are committed and
// published: whoever is told of a topic finds it on this node. Records are applied once, when they are appended. In a quorum of one
// that is the moment when they are committed, so the queue is empty again at once.
//
// When the node loses the lead, the queue is dropped, and with it the proposed image. This costs nothing, because images are
// values. Whoever waited gets ErrNotController. Its records may be committed all the same: the next leader may have them.
//
// # What differs from a controller of Apache Kafka
//
// NoOp records are written only if metadata.max.idle.interval.ms is set.
//
// The broker of the node follows an image on the goroutine that also is the active controller. So a disk that is slow to make new
// logs holds up heartbeats of other brokers, though not votes, which raft.Node answers. Apache Kafka has a thread for each.
package driver
