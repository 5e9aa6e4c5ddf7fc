// Command bench measures Ottla's client beside franz-go, confluent-kafka-go, sarama and kafka-go, and Ottla's broker
// beside kfake and Apache Kafka. It needs Linux, a clone of the repository, and a quiet machine:
//
//	set -a; eval "$(bash .ci/install | grep ^OTTLA_)"; set +a    # names Apache Kafka's jars
//	go run -C fakebroker/interop ./bench
//
// It starts the brokers itself, on 127.0.0.1, and removes them and their data at the end, also after Ctrl-C. It prints
// Markdown tables. Each result goes to a file of JSON lines at once, and a chart is written beside that file. A missed
// goal is only reported; a failed measurement also makes the exit code 1. Relative paths begin at fakebroker/interop.
//
//	-list                       print the rows
//	-rows 'run,produce-1k-*'    measure only these
//	-out FILE -rounds 2         add two rounds to earlier results
//	-out FILE -rounds 0         make the tables and the chart again
//
// The rows with brokers at a distance are in the directory distance, and those of deploys in the directory pauses.
//
// # Tuning
//
// Build this command before your change, or the command ottla for the rows of brokers and the rows cmd. With -before,
// the old build takes part as one more client or broker. The targets ottla and kfake need no Java:
//
//	go build -C fakebroker/interop -o /tmp/before ./bench
//	go run -C fakebroker/interop ./bench -before /tmp/before -target ottla -clients ottla -rows run -profile /tmp/p
//
// The clients skeleton and codec add the floor: the least CPU time that the work needs. Start-up costs show in the
// ratios below -scale 0.3. Goals are meant for the target kafka. With another target, the row replicas has only Ottla.
//
// # Method
//
// Each measurement is a process of its own, with Go's default garbage collection. The contenders of a row take turns,
// and another one begins each round. A ratio is the median of the ratios of the rounds. Compare only figures of one
// run.
//
// CPU is the user and system time of the measured process. A producer's first record is left out, because it pays for
// the connections. A consumer's CPU time counts from the creation of its client, and its wall time from its first
// record. That favours the peers with fewer records, since their first fetch is a larger part of the topic. Peak memory
// includes the program and its payloads, up to 16 MiB. Allocations include the benchmark's own: a key in the rows with
// default settings, and a copy of the value in exactly-once and end to end.
//
// Every record must be acknowledged, and the end offsets must match. A consumer must get a whole topic, in the order of
// each partition, or of each key with Run. The output of transactions is read back with read_committed.
//
// Ottla and franz-go get the same number of records. The slower peers get fewer, and figures are for each record. The
// payload text is JSON with random words. The payload events is JSON with the fields of an order, and runs where a
// codec is at work.
//
// # Clients
//
// All producers wait for all replicas in sync, and are idempotent. Only kafka-go cannot be, and it has no transactions.
//
//   - The rows run, records, pool, handler, submit and send have default settings, 12 partitions, and records of 200
//     bytes with 10,000 keys. The exceptions: franz-go does not compress. confluent-kafka-go and sarama are made
//     idempotent, which limits sarama to one request in flight. sarama and kafka-go wait for all replicas. sarama is
//     told the broker's version. confluent-kafka-go turns Nagle's algorithm off, and its delivery reports have no key
//     or value. kafka-go lingers for 1 ms in place of a second.
//   - The rows produce, consume and exactly-once have 6 partitions and no keys; produce-wide has 1,000 and keys.
//     Producers linger for 5 ms, fill batches of 0.5 to 1 MB, and keep up to 100,000 records in flight. Transactions
//     take 100 ms. Consumers have default settings; librdkafka pauses for 10 ms in place of a second if its queue is
//     full.
//   - In the row run, the peers have their plain loop, since none has workers with order per key. In the row handler,
//     they get 16 goroutines, each for some of the keys, and commit records before these are handled. Run has its
//     default of 16 workers, and commits only what is handled.
//   - The row pool is the manual's pool of 50 workers on Deliveries, with an empty handler. franz-go feeds 50 workers
//     through a channel, with AutoCommitMarks and MarkCommitRecords. Each record must come once, in any order. No other
//     peer takes part.
//   - The rows live have 1,000 records a second, and otherwise the settings of records, handler and send. In live-submit
//     all producers linger for 10 ms. franz-go writes the records for a consumer, which is measured once it has caught
//     up. All other rows, but for latency, service-live and enrich-live, read or write a backlog at full speed.
//   - The rows memory are the row handler behind 400,000 records of 1 KiB on 120 partitions. They end after an eighth of
//     those. Each of a peer's goroutines has a queue of 64 records. Only Ottla gets a budget.
//   - The rows latency have producer and consumer in one process, with records of 1 KiB. The time runs from before
//     Submit until the consumer has the record.
//
// # Compressed and traced
//
// Only Ottla and franz-go take part in the rows traced, cores and single. Both have default settings. A table has their
// records a second and their busy cores beside the CPU time. Both clocks of a consumer start with the creation of its
// client, because a client may decompress many batches before it delivers the first record.
//
// The target ottla is on disk here, as the target kafka always is. The rows cores and single have three nodes, except
// for cores-zstd-one-broker. The target kfake leaves those out. A topic has 12 partitions with one replica, and 10,000
// keys. The brokers share the machine's cores with the client.
//
//   - In the rows cores, one member reads a backlog of records of 1 KiB, with an empty handler. franz-go has written
//     them in batches of up to 256 KiB before compression, or 16 KiB. Beside Run, franz-go gives each partition of a poll
//     a goroutine, and waits for all of them before the next poll. The goals are the lowest ratios of the rates. One more
//     goal is for the geometric mean of the eight rows with three nodes and large batches.
//   - The row single-run is the same without a codec, and with one record in each batch. A service with little traffic
//     writes such a backlog.
//   - The rows traced have OpenTelemetry's SDK, with otelkafka or with franz-go's kotel. Records have 200 bytes, two
//     headers and a trace context. One trace in a hundred is sampled, and the exporter drops it. Both plugins have
//     metrics, and spans for sending and processing. kotel also has a span for receiving, and otelkafka has histograms
//     of durations. Beside Run, franz-go has its plain loop. A client fails without metrics, or with fewer spans than
//     records.
//
// # Every way in and out
//
// The rows way have the other calls of the SDK, and the rows cmd have the command ottla. Each comes with small and with
// large records, on one broker with 12 partitions, and with default settings. franz-go writes the input, uncompressed.
//
//	go run -C fakebroker/interop ./bench -rows 'way-*,cmd-*' -shape orders
//
// These rows take their records from -shape, not from -payload. Tune with orders, and check the result with parcels:
//
//   - Orders are flat JSON of the row's size, in ASCII. They have 10,000 keys, or one each for a table, and no headers.
//   - Parcels are nested JSON of one to four times that size, with floats, maps, blanks and escapes. Each has a binary
//     key of its own, and three headers.
//
// In Avro and Protobuf, the same documents take fewer bytes. The command ottla serves their schema registry.
//
// Handlers are empty, and franz-go is the peer of the rows way:
//
//   - Beside RunBatches, it polls up to 2,000 records, which is the size of both clients' batches.
//   - Beside Serve and a typed Run, it gives each partition of a poll a goroutine, and waits for all of them. Beside
//     PerPartition, that goroutine also commits after each batch.
//   - In a share group, it accepts each record in its plain loop.
//   - Beside a Table, it fills a map on one goroutine. Both clocks start with the creation of the client. The Table
//     of JSON has DecodeConcurrently.
//   - It decodes and encodes with encoding/json, twmb/avro, or generated Protobuf code, and with the header of its
//     package sr. It never asks the registry while it reads.
//
// A row cmd measures a whole process, which prints to a file. Its peak memory is at least that of the small process
// that starts it. The flag -profile does not cover it.
//
//   - produce --input jsonl restores a dump. Its baseline, the client lines, writes the same values from plain lines.
//   - consume --output jsonl has kcat -J as its peer, if that is installed. Its last fetch waits for 10 ms in place
//     of 500.
//   - consume --filter 'customer > 9' takes nearly all orders, and half of the parcels. Its baseline prints all values.
//   - copy and consume --decode have a loop of franz-go as their peer, since kcat copies no headers and has no
//     Protobuf. That loop gets the schema, but no Go type, and prints the JSON of the format's library.
//
// Each record must come once, in its partition's order except with Run. Each row of a table is compared. Decoded
// values, printed lines, and the records of an output topic must add up to the checksum of the input.
//
// Three Go benchmarks complete these rows. The first two start PostgreSQL and Apache Kafka, and have five rounds
// beside franz-go, with small and large records. They are the inbox, and PerPartition with COPY. The third compares a
// Serde to its library alone:
//
//	go test -C fakebroker/interop -run '^$' -bench Inbox/orders -benchtime 1x .    # or Inbox/parcels
//	go test -C fakebroker/interop -run '^$' -bench Sink -benchtime 1x .
//	go test -run '^$' -bench Overhead ./client/serde
//
// # A service
//
// In the rows service, the handler decodes JSON and makes an HTTP call. The API's times are log-normal, with a median of
// 10 ms and a mean of 16.5 ms. A record takes the same time with each client. One member reads 12 partitions with 10,000
// random keys. In the rows busy, ten keys have 30 % of the records. The handler checks the order of each key, and the
// limit on calls at once.
//
//   - Ottla runs Run.
//   - franz-go handles the keys of a poll side by side, and waits for all of them before the next poll.
//   - franz-partition has a goroutine for each partition, as franz-go's examples have. So it makes 12 calls at once.
//   - franz-hash gives each goroutine some of the keys. It commits past unfinished records, so a crash loses some.
//
// As those examples advise, all three poll up to 10,000 records and block rebalances meanwhile. The last two commit
// marked records. Their queues are longer than in the examples and never fill, which favours them.
//
// The API and the writer of the input run outside the measured process. A delay runs from the sending of a record, with
// a linger of 5 ms, to the start of its call. The first fifth of the records is left out.
//
// # Exactly once
//
// In the row exactly-once, the handler only copies the value. Ottla runs Pipe, and the client transform runs
// Session.Transform with the same settings and records. The last table has the CPU time of both. Seconds for a million
// records are microseconds a record.
//
// In the rows enrich, the handler sleeps for the times of that API. One member reads 12 partitions, whose records have
// 200 bytes and one of 10,000 random keys. The clients have default settings, but franz-go does not compress.
//
//   - Ottla runs Session.Transform, with its default of 16 workers.
//   - franz-go polls up to 512 records, and makes 16 calls at once, in the order of each key. It then writes their
//     output in one transaction. Workers are idle at the end of each poll. So larger polls would clear a backlog faster,
//     and commit less often.
//   - The client batches does the same with PipeBatches.
//   - The client pipe runs Pipe, which makes one call at a time. It gets a smaller backlog, and no live records.
//
// For each of them, franz-go writes the input without linger, and reads the output with read_committed. Each record must
// come once, unchanged, and in its key's order. The writer and the reader share the pipeline's process, so CPU, memory
// and allocations include them. The clocks start when the output of a first record is visible.
//
// The row enrich-backlog then writes all input at once, and ends when the last output is visible. The row enrich-live
// writes 500 records a second. A delay runs from before the input's Submit until the reader has the output. The first
// fifth of the records is left out.
//
// # Brokers
//
// franz-go does the work, and the broker's processes are measured. Beside kfake, each measurement has a new broker in
// memory. The row broker-start runs from the start of the process until the first record of a new topic is
// acknowledged. Its client retries every 10 ms; broker-start-polled creates the client as soon as the port is open.
//
// The row replicas has three processes of each make, on disk. Apache Kafka is warmed up with 30,000 records in small
// batches and 20 million in large ones.
package main
