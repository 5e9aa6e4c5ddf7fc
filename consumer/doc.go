// Package consumer reads records from Kafka, alone or as a member of a group.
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
//	defer c.Close() // commits what is done, and leaves the group
//	return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
//		return bill(ctx, r.Key, r.Value)
//	}, consumer.DeadLetter("orders-dead"))
//
// Run processes records at the same time, and keeps the order of records with the same key. It retries records that fail, and moves
// those that keep failing to a dead-letter topic (DLQ). RunBatches does the same for many records at once, for example to write them to
// a database. Records, Batches and Poll are plain loops. Serve has one goroutine for each partition.
//
// Without Group the consumer reads all partitions of its topics. UntilEnd ends the loop where the log ends:
//
//	c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd())
//
// NewTable keeps a compacted topic in memory as a map, such as a cache of prices or settings. For a loop of your own that loads first and
// then follows, see CaughtUp.
//
// # What to know
//
//   - A new group starts at the end of the log, as in Kafka. To read what is there already, set From(Earliest).
//   - The consumer commits only records that are done. In Run, a record is done when the handler returns nil, or when the record is
//     in the dead-letter topic. In a loop, it is done when the loop asks for the next one.
//   - So do not gather records over several calls of Poll: they are committed before you have written them. Use RunBatches.
//   - After a crash, records that were not committed are read again. Handlers must cope with that, or use package txn.
//   - When you break out of a loop, call Commit if the last record is done.
//   - A rebalance in good order repeats nothing: the member finishes its records and commits them before it gives a partition up. The
//     contexts of handlers end when that takes too long; context.Cause says why.
//   - A record may take 5 minutes (MaxPollInterval). Then the member leaves the group, and says so with a *StallError.
//   - Keys, values and headers stay valid for as long as you keep them, unless ReuseMemory is set. Do not write to them.
//   - One goroutine reads at a time. All other methods are safe for concurrent use, also inside a loop.
//
// # Failures
//
// A handler marks its error to say what should happen: Permanent, RetryAfter, or Unavailable when another system is down. Attempt
// tells it how often a record was tried. RetryTopic retries after minutes or days while the partition goes on. Redrive sends dead
// letters back. The page client/docs/retries.md puts these together.
//
// # Group or queue
//
// ShareGroup in place of Group turns topics into a queue (Apache Kafka 4.2). Take a queue when each record is a job of its own. Take a
// group when order matters, or when you need exactly once.
//
//	                    Group                            ShareGroup
//	members at work     one for each partition           any number
//	order               by partition or key              none
//	progress            an offset for each partition     an answer for each record
//	a failed record     is retried by this member        goes to any member, 5 times
//	a deadly record     ends each member that gets it    is singled out and given up
//	transactions        package txn                      no: at least once
//
// Run works as above: nil accepts a record, an error releases it, Permanent rejects it. Deliveries lets you answer from any goroutine.
// The settings of a queue are configs of the group (admin.GroupConfigs, or "ottla groups config"):
//
//	share.auto.offset.reset              where a new group starts (latest)
//	share.record.lock.duration.ms        how long a member has a record (30 s); Run renews it
//	share.delivery.count.limit           how often a record is tried (5)
//	errors.deadletterqueue.topic.name    where it goes then (4.4); without one it is dropped
//
// # Errors
//
// Loops return an error about one partition together with a Record that names it. The loop may go on, and reads the other
// partitions; see FailFast. The consumer retries temporary failures, and returns them only when they last for a minute
// (default.api.timeout.ms). Some errors halt a partition until Seek: ErrTruncated, ErrTopicReplaced, ErrCorrupt, and ErrOutOfRange.
// Before it gives up a position in a partition with several replicas, the consumer may look for a newer leader, for up to 30 s.
//
// When the group or the login refuses the member, the loop ends with that error. The next call that reads joins again.
//
// # Transactions
//
// With Isolation(ReadCommitted) the consumer leaves out records of open and aborted transactions. To commit offsets together with
// the records that you produce from them, exactly once, give the consumer to txn.Session.Pipe.
//
// # Where to go on
//
// NewTyped decodes keys and values, for example from JSON. Assign chooses partitions by hand; with Group it keeps their offsets in
// the group. Seek, Pause and Lag steer and watch a consumer. Health is for probes. OnEvent gets everything that happens. Properties
// takes the settings of a Java consumer. Use surrounds handlers with middleware; the module client/otelkafka adds traces that way.
package consumer

// For maintainers. A newcomer reads package machine first: it decides everything and does nothing. Package internal/fetch does what
// machine says about fetching. Package groupmember keeps the membership. This package is what users see, and drives the claims:
//
//	config.go, options.go, group_options.go, properties.go, validate.go, lint.go    configuration
//	consumer.go, records.go, batches.go, poll.go, hold.go, until_end.go             plain loops, and records in progress
//	run.go, run_options.go, run_batches.go, serve.go, engine.go, middleware.go      handlers
//	run_schedule.go, run_worker.go, run_failure.go, failure.go, held_back.go        which records start, and what follows a failure
//	retry_topic.go, retry_reader.go, dead_letter.go, redrive.go                     where failed records go, and come back from
//	group.go, group_listener.go, group_begin.go, origins.go, claim*.go, commit.go, stall.go   membership: how claims begin and end
//	standalone.go, standalone_offsets.go                                            what replaces it when partitions are assigned
//	topics.go, missing.go                                                           whole topics without a group, topics that do not exist
//	share.go, share_run.go, share_reader.go, share_answers.go, share_locks.go       share groups, which use none of the above
//	share_queue.go, share_session.go, share_request.go, share_response.go, share_records.go    their side towards the brokers
//	close.go                                                                        the end
//	intake.go                                                                       offsets that transactions commit; see package seam
//	subscribe.go, assign.go, seek.go, offsets.go, standstill.go                     steering and asking
//	health.go, progress.go                                                          probes, and lag as time
//	record.go, typed.go, typed_outage.go, decoder.go, format.go                     records and types
