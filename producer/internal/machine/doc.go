// Package machine is the producer's state machine. It decides which batches go into which request, under which producer
// id, epoch and sequence, and when a batch is retried, split or failed. It is pure: it has no goroutine, lock, channel,
// clock or global random source. The driver, package producer, passes events and the time to Machine.Step and carries
// out the Effects.
//
// # Terms
//
// An open batch still takes records and belongs to the driver. A sealed batch takes no more. A Verdict is the final
// result of a batch. A batch is in doubt if an attempt may have written it without an acknowledgement. A transaction is
// doomed if it has an abortable error and cannot commit.
//
// # Order
//
// The queue of a partition is in sequence order, and batches complete only at its head. So the callbacks of a partition
// run in order, whatever the network does. Without idempotence a partition has at most one batch in flight, because the
// broker would not keep two in order. With idempotence up to five are in flight, as many as a broker remembers. After
// a failure the partition sends nothing until all of them have ended.
//
// A broker without the producer's state accepts any sequence. So batches go one at a time to a topic that was created
// again, until one is acknowledged. If the state is lost unnoticed, a batch may overtake an earlier one. That one then
// fails. Config.StopWith rules that out, because each partition then has one batch in flight.
//
// # Sequence gaps
//
// A sequence number that was sent and not acknowledged is not used for other records in the same epoch. A batch that
// leaves the queue unacknowledged therefore leaves a gap. An epoch bump (KIP-360) closes the gap, and sequences restart
// at 0. The bump waits until no queued batch is in doubt. Each partition has its own epoch, because brokers check
// epochs per partition. The producer id is shared.
//
// # Batches that are too large
//
// A batch that a broker refuses for its size is split, and the pieces take over its sequence numbers. If the batch was
// in doubt, so are its pieces. If a gap precedes them, the first one moves into it, to learn whether the batch is in
// the log; see probe.go and Batch.Grown.
//
// # Records that fail alone
//
// With Config.Partial, a record that the broker names as invalid leaves its batch, and so does one that has had its
// delivery.timeout.ms. That is a sequence gap too. In a transaction the whole batch fails, because it must abort anyway.
//
// # The window
//
// Each broker has a window of bytes in flight, which the driver measures. A grown batch above it is split before it is
// sent, unless it is in doubt. A request that is not full waits for a slow broker that works on one at a time; see pace.go.
// Config.Concurrent replaces that guess, for brokers that are known to work on many.
//
// # Broker restarts
//
// After a restart a broker remembers only the last batch of a producer. It returns OUT_OF_ORDER_SEQUENCE_NUMBER for
// earlier batches, although they are in its log. So a batch in doubt waits for the results of the batches after it. If
// one of those is acknowledged, the batch is acknowledged too, without an offset. If the producer had been idle for
// long, the outcome is unknown instead: a broker that has expired the producer accepts any sequence.
//
// # A known weakness
//
// In all other cases OUT_OF_ORDER_SEQUENCE_NUMBER proves that the batch is not in the log at that moment. But two
// requests from a dead connection may reach the broker after that response and before the new epoch. If the first
// carries the failed batch that caused the gap, it fills the gap. The second is then appended too, and its batch
// appears twice. Kafka's Java producer has the same weakness. Only transactions remove it (KIP-890).
package machine
