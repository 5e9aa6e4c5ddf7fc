// Package consumer reads records from Kafka, alone or as a member of a consumer group.
//
//	cl, err := client.New(client.Seeds("localhost:9092"))
//	if err != nil {
//		return err
//	}
//	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
//		consumer.HandlerTimeout(10*time.Second))
//	if err != nil {
//		return errors.Join(err, cl.Close())
//	}
//	err = c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
//		return bill(ctx, r.Key, r.Value)
//	}, consumer.DeadLetter("orders-dead"), consumer.GracePeriod(20*time.Second))
//	return errors.Join(err, cl.Close())
//
// [New] creates a [Consumer] that reads [Topics], usually in a [Group]. [Consumer.Run] calls your handler for each
// [Record], and retries the record if the handler returns an error. A record that keeps failing goes to the
// [DeadLetter] topic (DLQ). [HandlerTimeout] gives each handler call a deadline. When ctx is canceled, running handlers
// get the [GracePeriod] to finish, and Run then commits and leaves the group.
//
// To keep the service running when a handler panics, add [RecoverPanics]. To retry one key for hours while the other
// keys continue, add [SetAside].
//
// # Ways to read
//
//   - [Consumer.Run] calls the handler concurrently, and keeps each key in order. Start with Run.
//   - [Consumer.RunBatches] is like Run, but passes many records to each call, for example to write them to a database.
//   - [Consumer.Serve] runs one goroutine for each partition.
//   - [Consumer.Deliveries] yields records that you acknowledge later, from any goroutine. Use it for a worker pool.
//   - [Consumer.Records], [Consumer.Batches] and [Consumer.Poll] are for plain loops.
//   - [NewTable] keeps a compacted topic in memory, as a map.
//   - [ShareGroup] turns a topic into a queue, whose consumers acknowledge individual records (Apache Kafka 4.2).
//
// Without [Group], the consumer reads all partitions of its topics. With [UntilEnd], it stops at the end of each
// partition. [NewTyped] decodes keys and values, and a [Mux] has a typed handler for each topic. For exactly-once
// processing, pass the consumer to [github.com/ottla-kafka/ottla/txn.Session.Transform].
//
// # What to know
//
//   - A new group starts at the oldest record. A consumer with neither a group nor UntilEnd starts at the end; see
//     [From].
//   - The consumer skips the records of aborted transactions, and waits until open transactions end; see [Isolation].
//   - The consumer commits only records that are done. In Run, a record is done when the handler returns nil, or when
//     the record has moved to a retry topic or the dead-letter topic. In a loop, it is done when the loop requests the
//     next record. With Deliveries, a record is done when you accept or reject it.
//   - Each call of Poll marks the records of the previous call as done. So do not collect records over several calls:
//     they could be committed before you have processed them. Use RunBatches instead.
//   - When you break out of a loop, call [Consumer.Commit] if you have finished the last record.
//   - Delivery is at least once: after a crash, uncommitted records are read again.
//   - In a rebalance, the consumer finishes the records in progress before it gives up a partition, and commits them
//     unless [ManualCommit] is set. So the next owner does not usually repeat any record. If finishing takes longer
//     than [DrainTimeout], the handlers' contexts are canceled.
//   - Processing a record may take up to 5 minutes ([MaxPollInterval]). After that, the consumer leaves the group and
//     returns a [*StallError].
//   - Keys, values and headers stay valid for as long as you keep them, unless [ReuseMemory] is set. Do not modify
//     them.
//   - Only one goroutine may read at a time, except with Deliveries. All other methods are safe for concurrent use,
//     even inside a loop.
//
// # Errors
//
// If an error affects only one partition, a loop yields it with a Record that names the partition, and can continue
// with the other partitions; see [FailFast]. The consumer retries temporary failures itself, and a loop gets the error
// only if the failure lasts for a minute (default.api.timeout.ms). After [ErrTruncated], [ErrTopicReplaced],
// [ErrCorrupt] or [ErrOutOfRange], the partition is not read until you call [Consumer.Seek]. A handler wraps its own
// error in [Permanent], [RetryAfter], [Busy] or [Unavailable] to choose how the record is retried.
//
// # Manual
//
// The guide is https://github.com/ottla-kafka/ottla/blob/main/client/docs/consuming.md
//
// [github.com/ottla-kafka/ottla/client/serde] decodes Avro, Protobuf and JSON Schema.
// [github.com/ottla-kafka/ottla/txn/stream] has tables, windows and joins.
// The command [github.com/ottla-kafka/ottla/fakebroker/cmd/ottla] shows and resets the groups of any cluster.
package consumer

// For maintainers. This package is the public API, the loops, and the pump with its three sinks: Run, Serve and
// Deliveries. It connects the internal packages, which .github/ARCHITECTURE.md lists; internal/claims has the terms and
// the invariants. An engine is one call of Run or RunBatches. A run is consecutive records of a partition that have
// no state of their own. A streak is the runs that one worker has taken, for calls in a row or for one batch.
