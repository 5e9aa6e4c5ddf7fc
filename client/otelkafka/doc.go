// Package otelkafka adds the traces and metrics of OpenTelemetry to producers and consumers.
//
//	p, err := producer.New(cl, otelkafka.Producer(cl))
//	c, err := consumer.New(cl, otelkafka.Consumer(cl), consumer.Group("billing"), consumer.Topics("orders"))
//
// [Producer] and [Consumer] are options that add spans and metrics. The package uses the global providers unless
// options name others. It is a module of its own, so only programs that import it depend on OpenTelemetry. A whole
// program is in examples/otel.
//
// # Traces
//
// The context travels in the headers of each record. Names follow the semantic conventions v1.45. Spans also
// have messaging.system, the earlier name of messaging.system.name.
//
//	POST /orders               your span, in the ctx of Send or Submit
//	└ send orders              until the broker has acknowledged the record
//	  └ process orders         one call of the handler, whose ctx has this span; it links to send
//	    └ commit orders        links to send of each record that it commits, up to 128 for a partition
//
// One commit covers many records, so its parent is the last of them. If the ctx of Run has a span, that one is the parent of process.
// [NewTraces] keeps the links and leaves out the parents.
//
// Run, txn.Session.Transform and Pipe make the spans for process. In a loop or in Serve, call your handler through
// Consumer.Wrap. Transactions and share groups have no spans for commit. For the records of a transaction, pass
// txn.Producer(otelkafka.Producer(cl)) to txn.New. Under Transform, send lasts from the handler's return until the commit.
//
// For an outbox, pass journal.Producer(otelkafka.Producer(cl)) to journal.Open. The parent of send is then the span in
// the ctx of Do, Add or Commit, or that of Pipe's handler, whichever process sends the record.
//
// RunBatches, TransformBatches and PipeBatches make one span for each batch. It links to send of the first 128 records. A
// record that the handler sends or returns is in the batch's trace. To keep a record that it sends in the trace of its
// input, use the ctx from [Extract].
//
// # Metrics
//
//	messaging.client.sent.messages       records that were sent, also those that failed then
//	messaging.client.consumed.messages   records that the program has got
//	messaging.client.operation.duration  of send and commit
//	messaging.process.duration           of handlers
//
// They name the topic, the group, and error.type, which is Kafka's name of an error. They do not name the partition.
// server.address and server.port are those of the partition's leader. Commits have none, nor have consumers with client.Rack.
//
// An interceptor counts the consumed messages. It gets the topic that earlier interceptors have left in a record. If it
// is the only one, Run, Serve, Deliveries and Poll count many records at once, which is cheaper.
//
// [Metrics] adds these for a whole client, by topic and group. They cost nothing for each record.
//
//	kafka.client.sent.records         acknowledged records
//	kafka.client.sent.size            bytes of their batches, compressed
//	kafka.client.send.errors          records that have failed
//	kafka.client.fetched.records      records that the program has got
//	kafka.client.handler.calls        calls by Run and RunBatches
//	kafka.client.handler.time         seconds of those calls
//	kafka.client.handler.retries      records that a handler has got again
//	kafka.client.handler.refusals     calls that have returned consumer.Busy, once there are any
//	kafka.client.dead_letters         records that were written to a dead-letter topic
//	kafka.client.skipped.records      offsets that a group has passed unread, because retention had deleted its position
//	kafka.client.assigned.partitions  partitions that are being read
//	kafka.client.lag.age              seconds of lag, without partitions that are paused or wait for a retry's delay
//	kafka.client.set_aside.records    unfinished records that consumer.SetAside keeps in memory, while there are any
//	kafka.client.set_aside.age        seconds of the oldest of them, which lag.age leaves out
//	kafka.client.wait.age             seconds of the oldest client.Wait, also by kafka.wait.role and kafka.wait.cause
//
// Each has about 500 series at most. The rest counts in the topic "(other)".
//
// [Streams] adds these for package txn/stream, by kafka.stream.application and kafka.stream.task. The conventions have
// no names for them.
//
//	kafka.stream.lag                   offsets that are not processed
//	kafka.stream.restore.lag           offsets of changelogs that are not restored; 0 while the task runs
//	kafka.stream.dropped.records       records that came late, had no key, or failed
//	kafka.stream.out_of_order.records  records whose results may be wrong, or differ in a replay
//	kafka.stream.state.rows            rows of state, timers included
//	kafka.stream.state.size            bytes of their keys and values
package otelkafka
