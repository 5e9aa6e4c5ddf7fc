// Package consumer reads records from Kafka, alone or as a member of a consumer group.
//
//	cl, err := client.New(client.Seeds("localhost:9092"))
//	if err != nil {
//		return err
//	}
//	defer cl.Close()
//	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
//	if err != nil {
//		return err
//	}
//	defer c.Close() // commits the finished records, and leaves the group
//	return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
//		return bill(ctx, r.Key, r.Value)
//	}, consumer.DeadLetter("orders-dead"), consumer.DeadLettersPerMinute(10))
//
// [New] makes a [Consumer] for some [Topics], usually in a [Group]. [Consumer.Run] calls your handler for each
// [Record], and retries it after an error. A record that keeps failing goes to the [DeadLetter] topic (DLQ). With
// [SetAside], a key can wait for hours while the other keys continue. For production, pass [GracePeriod] to Run, and
// [HandlerTimeout] and [RecoverPanics] to New.
//
// # Ways to read
//
//   - [Consumer.Run] calls several handlers at once, and keeps the order of each key. Start with this one.
//   - [Consumer.RunBatches] does the same for many records at once, for example to write them to a database.
//   - [Consumer.Serve] runs one goroutine for each partition.
//   - [Consumer.Deliveries] yields records that you acknowledge later, from any goroutine, as a pool of workers does.
//   - [Consumer.Records] is a plain loop, and so are [Consumer.Batches] and [Consumer.Poll].
//   - [NewTable] keeps a compacted topic in memory, as a map.
//   - [ShareGroup] makes a queue, whose members acknowledge single records (Apache Kafka 4.2).
//
// Without Group the consumer reads all partitions of its topics. [UntilEnd] ends the loop at the end of the log.
// [NewTyped] decodes keys and values, and a [Mux] has a typed handler for each topic. For exactly once, pass the
// consumer to txn.Session.Transform.
//
// # What to know
//
//   - A new group starts at the end of the log, as in Kafka. To read older records, set From(Earliest).
//   - The consumer commits only records that are done. In Run, a record is done when the handler returns nil, or when
//     the record is in a retry topic or the dead-letter topic. In a loop, it is done when the loop requests the next
//     one. With Deliveries, it is done when you accept it.
//   - So do not collect records over several calls of Poll: they are committed before you have written them. Use
//     RunBatches.
//   - When you break out of a loop, call Commit if the last record is done.
//   - Delivery is at least once: after a crash, uncommitted records are read again.
//   - In a rebalance, the member finishes its records before it releases a partition, and commits them unless
//     ManualCommit is set. So the next owner usually repeats none. If that takes longer than DrainTimeout, the
//     handlers' contexts end.
//   - A record may take 5 minutes (MaxPollInterval). Then the member leaves the group and returns a *StallError.
//   - Keys, values and headers stay valid for as long as you keep them, unless ReuseMemory is set. Do not write to
//     them.
//   - One goroutine reads at a time, except with Deliveries. All other methods are safe for concurrent use, also inside
//     a loop.
//
// # Errors
//
// A loop returns the error of one partition with a Record that names it, and may continue with the other partitions;
// see FailFast. Retriable errors are returned only after a minute (default.api.timeout.ms). ErrTruncated,
// ErrTopicReplaced, ErrCorrupt and ErrOutOfRange halt a partition until Seek. A handler wraps its own error in
// [Permanent], [RetryAfter] or [Unavailable] to say what should happen.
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
// the invariants. An engine is one call of Run or RunBatches. A streak is consecutive records that one of its workers
// processes in a row.
