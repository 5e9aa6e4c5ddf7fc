// Package coordinator is the runtime of the group, transaction and share coordinators. Each is a state machine whose
// state is the replay of one partition of an internal topic, such as __consumer_offsets.
//
// # Shape
//
// A [Shard] is the coordinator of one partition, as a pure state machine:
//
//	request ──Handle(now)──► Result: records + replies
//	                           │ Writer.Append: one batch, all or nothing
//	                           ▼
//	                        Replay(record)*          the only change of durable state, here and on loading
//	                           │ held until the high watermark has passed the batch
//	                           ▼
//	                        replies are sent, effects run
//
// The [Runtime] owns all shards of one topic, with one goroutine, one inbox and one timer. It sleeps until the nearest
// Deadline of its shards and then calls Tick. It loads small logs on that goroutine, and large ones on others.
//
// A result may be a batch of a producer's transaction. The machine, a [TxnShard], keeps those records pending until
// WriteMarker appends the marker. Transactions that are open in the log stay open after loading.
//
// # States of a shard
//
//	          Elect                    loaded
//	(none) ──────────► loading ──────────────────► active
//	   ▲                  │ Resign, load failed       │ Resign, newer Elect
//	   └──────────────────┴───────────────────────────┘
//
//	(none)   requests get NOT_COORDINATOR
//	loading  requests get COORDINATOR_LOAD_IN_PROGRESS
//	active   requests are handled
//
// # Failure
//
// Records are replayed only after they are appended, so a failed append needs no rollback. The runtime calls
// Result.Failed, and the requests get the error.
//
// When the broker loses a partition's leadership, the next leader may truncate uncommitted records, so the whole shard
// is dropped. Everything that waits for the high watermark gets NOT_COORDINATOR, and the next election replays the log.
// Reads also wait for the high watermark, so no client sees state that could still be lost.
package coordinator
