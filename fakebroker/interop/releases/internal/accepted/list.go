package accepted

// Regressions has the open ones.
var Regressions = []Regression{{
	// A broker that works on one request at a time can give the same times, and there the producer must hold records
	// back. So a cure must not make this scenario worse: program=Send,kilobytes=1250,slow=800ms,slow.serial=true,deadline=2s
	Cause:   "behind a busy link, a slow broker that works on many requests at once looks as if they queued up",
	Release: "v0.2.0", Area: "producer", Seed: 4198,
	Only:    "program=Send,kilobytes=1250,kilobytesPerSecond=65,slow=5.5s,slow.later=true,slow.rise=26s,deadline=3.9s",
	Measure: "failed records", AtMost: 23,
}, {
	// Seeds 67 and 636 show it as a delay. A cure must keep the mended seed 54.
	Cause:   "while a broker that works on many requests at once slows down, it looks as if they queued up",
	Release: "v0.2.0", Area: "producer", Seed: 80,
	Only:    "program=Send,slow=1.4s,slow.later=true,slow.rise=13s,deadline=1.7s",
	Measure: "failed records", AtMost: 2,
}, {
	// One request takes most of the window, so the next waits for its response. That costs up to a quarter of the link.
	// A cure must not let other partitions wait longer behind a backlog, nor halve the requests to a broker that slows down.
	Cause:   "a link with low bandwidth is idle while a slow broker works",
	Release: "v0.2.0", Area: "producer", Seed: 323,
	Only:    "length=56s,records=200,kilobytes=15000,kilobytesPerSecond=260,slow=570ms",
	Measure: "seconds of the longest delay", AtMost: 8,
}}

var consumers = []string{"consumer", "typed", "producer"} // the area producer has the pipes

var streamResults = []string{"lost results", "wrong results", "wrong final rows"}

// Prices are in the order of upgrading.md.
var Prices = []Price{{
	Name:      "members send extra heartbeats",
	Reason:    "A member learns of a rebalance only by a heartbeat, and records wait until then.",
	Release:   "v0.3.0",
	Upgrading: "count or limit heartbeats",
	Areas:     append(consumers, "streams"),
	Measures:  []string{"heartbeats"},
}, {
	Name:      "Do waits for another Do",
	Reason:    "With another ctx, a nested call cannot be told from that of another goroutine.",
	Release:   "v0.3.0",
	Upgrading: "call `Do` inside `Do`",
}, {
	Name:      "a late request makes the client ask who leads",
	Reason:    "A silent broker closes no connection, and the cluster replaces it long before a request times out.",
	Release:   "v0.3.0",
	Upgrading: "count or limit lookups",
	Areas:     consumers,
	Measures:  []string{"lookups of metadata and coordinators"},
}, {
	Name:      "the client asks a seed if all its brokers are late",
	Reason:    "The seed's address may lead to another broker. Each such lookup has a connection of its own, as in typed seed 20372.",
	Release:   "v0.3.0",
	Upgrading: "count or limit lookups",
	Areas:     consumers,
	Measures:  []string{"connections"},
	Needs:     []string{"slow=*"},
}, {
	Name:      "consumers pass on the retries of other topics",
	Reason:    "Otherwise a handler gets records that it was not written for.",
	Release:   "v0.3.0",
	Upgrading: "run consumers with different topics in one group",
}, {
	Name:      "a rebalance waits for evenly used keys again",
	Reason:    "Keys drift apart in a backlog, and the next owner would repeat all that is ahead of the slowest one.",
	Release:   "v0.3.0",
	Upgrading: "have slow handlers, few keys and backlogs",
	Areas:     []string{"consumer", "typed"},
	Measures:  []string{"seconds of the longest delay"},
	Remedy:    "DrainTimeout=5s,new.DrainTimeout=5s",
}, {
	Name:      "the recipe for panics returns a plain error",
	Reason:    "With Permanent, a bad deploy moves the whole topic to the dead-letter topic. Copies of the old recipe work as before.",
	Release:   "v0.3.0",
	Upgrading: "have copied the [middleware for panics]",
}, {
	Name: "in a backlog, a partition keeps its order on its way to a new key",
	Reason: "A slow clock and a slow producer leave the same log, so only one of them can be right. The order of the " +
		"partition is what a live run gives. Seed 1348 shows the gain, and with a delay in place of its skew the loss.",
	Release:   "v0.3.0",
	Upgrading: "call `KeyBy` on a stream's input",
	Areas:     []string{"streams"},
	Measures:  append(streamResults, "repeated results"), // as in seed 20083
	Remedy:    "grace=1s",
}, {
	Name: "a stream waits less for the sorting of derived tables",
	Reason: "That wait also ended transactions early. The first result and the median now come sooner, but the last one " +
		"waits for each commit, as in seed 20009.",
	Release:   "v0.3.0",
	Upgrading: "run a stream with a long `CommitEvery`",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds from the end of the input to the last result"},
	Needs:     []string{"commit-every=*"},
	Remedy:    "commit-every=100ms",
}, {
	Name: "partitions move sooner to a new member",
	Reason: "In consumer seed 725 that pause takes 1.5 s in place of 4.3 s. But it comes before a short backlog is done, " +
		"so more records meet it.",
	Release:   "v0.3.0",
	Upgrading: "add members or partitions during a start",
	Areas:     []string{"consumer", "typed"},
	Measures:  []string{"seconds of the median delay"},
	Needs:     []string{"pods=*", "history=*", "roundTrip=*"},
	MostAdded: 2.5,
}, {
	Name: "a stream's tasks move sooner to a new instance",
	Reason: "Each move pauses sorted results. In seed 424 two of them come before a short backlog is done, where the " +
		"release has them after its last result.",
	Release:   "v0.3.0",
	Upgrading: "add members or partitions during a start",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds of the median delay", "seconds until the first result"},
	Needs:     []string{"stagger=*"},
	MostAdded: 4,
	Remedy:    "stagger=0s",
}, {
	Name: "a stream restarts its workers sooner for added partitions",
	Reason: "Otherwise their first records miss their turn. In seed 362 the restart meets " +
		"group.initial.rebalance.delay.ms, which the broker then extends.",
	Release:   "v0.3.0",
	Upgrading: "add members or partitions during a start",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds of the median delay", "seconds until the first result"},
	Needs:     []string{"classic=true", "incident?=add-partitions"},
	MostAdded: 4,
}, {
	Name: "the registry's subjects make other types foreign",
	Reason: "A reader of a rare type must not wait. A wrong program looks the same if the registry has one of its " +
		"types for the topic, or under a subject that names no topic.",
	Release:   "v0.3.0",
	Upgrading: "read a topic with several types",
}, {
	Name:      "a Serde lists the registry's subjects while another type waits",
	Reason:    "The program's type may be registered at any time, and that ends the wait.",
	Release:   "v0.3.0",
	Upgrading: "count or limit the requests of a typed consumer",
	Areas:     []string{"typed"},
	Measures:  []string{"requests to the registry"},
	Needs:     []string{"types.*"},
}, {
	Name: "a consumer keeps fetching while a record waits for its schema",
	Reason: "The other records go on, and a loop fetches the misfit again for each try. Seeds 20109, 20147 and 20349 " +
		"show the cost.",
	Release:   "v0.3.0",
	Upgrading: "count or limit the requests of a typed consumer",
	Areas:     []string{"typed"},
	Measures:  []string{"other requests", "megabytes on the link"},
	Remedy:    "reader.version=2,types.otherTopics=same,garbage=0",
}, {
	Name:      "a table does not wait for a misfit",
	Reason:    "A newer record may replace it, and a table that waits never loads. The wait table reports the missing row.",
	Release:   "v0.3.0",
	Upgrading: "keep a `Table` whose writers",
}, {
	Name:      "a misfit has a cause of its own",
	Reason:    "It is no outage. The released rules take each cause that they do not know for a fault of the cluster.",
	Release:   "v0.3.0",
	Upgrading: "have copied `rules.yml`",
}, {
	Name:      "the command reads with the registry of its brokers' source",
	Reason:    "The registry of another cluster decodes the same ids as other types.",
	Release:   "v0.3.0",
	Upgrading: "read with `ottla`, and let SCHEMA_REGISTRY_URL",
}, {
	Name:      "a copy with new partitions merges the old ones",
	Reason:    "Otherwise a key that was in two partitions can end with its old value.",
	Release:   "v0.3.0",
	Upgrading: "run `ottla copy --repartition`",
}, {
	Name:      "OutageAfter is deprecated",
	Reason:    "It infers an outage, and its successor is a plain limit. The option still works.",
	Release:   "v0.2.0",
	Upgrading: "use `OutageAfter`",
}, {
	Name:      "Health.OK stays true through the trouble of other systems",
	Reason:    "A readiness probe that fails for them takes all pods out of service, and cures nothing.",
	Release:   "v0.2.0",
	Upgrading: "alert on `Health.OK`",
}, {
	Name:      "one warning for all waits",
	Reason:    "One search of the log finds all work that does not move.",
	Release:   "v0.2.0",
	Upgrading: "search the log for warnings about waiting",
}, {
	Name:      "Tx.Submit does not wait for the network",
	Reason:    "The link does not set the pace of the program's loop, so that loop must limit the size.",
	Release:   "v0.2.0",
	Upgrading: "fill a transaction in your own loop",
}, {
	Name:      "a new connection begins with small requests",
	Reason:    "A slow first response may come from a link with low bandwidth, where live records would wait behind a large one.",
	Release:   "v0.2.0",
	Upgrading: "begin with a burst to a slow broker",
	Areas:     []string{"producer"},
	Measures:  []string{"seconds of the median delay", "seconds of the longest delay"},
	Needs:     []string{"slow=*"},
	Remedy:    "BatchSize=900000,new.BatchSize=900000",
}, {
	Name:      "a pipe begins with small transactions",
	Reason:    "A quota allows a burst. So a quick transaction only shows that one of four times its size ends in time.",
	Release:   "v0.2.0",
	Upgrading: "start `Pipe` on a backlog",
}, {
	Name:      "small requests do not queue up at a slow broker",
	Reason:    "That queue delayed all records. By chance it also slowed the dead letters of an outage, as no quick broker does.",
	Release:   "v0.2.0",
	Upgrading: "have a DLQ on slow brokers",
	Areas:     []string{"consumer", "typed"},
	Measures:  []string{"good records that are dead letters"},
	Needs:     []string{"slow.serial=true"},
	Remedy:    "DeadLettersPerMinute=10,new.DeadLettersPerMinute=10",
}, {
	Name:      "a rebalance does not wait for a failing or busy key",
	Reason:    "One such key can hold up its partition for minutes. The next owner repeats the records after it.",
	Release:   "v0.2.0",
	Upgrading: "need a rebalance to wait",
	Areas:     []string{"consumer", "typed"},
	Measures:  []string{"repeated records"},
	Remedy:    "DrainTimeout=4m30s,new.DrainTimeout=4m30s,MaxPollInterval=0s,new.MaxPollInterval=0s",
}, {
	Name:      "other types wait until the topic has the program's type",
	Reason:    "Until then a program with the wrong name or topic looks the same, and all its records would be dead letters.",
	Release:   "v0.2.0",
	Upgrading: "read a topic before it has any record of your type",
	Areas:     []string{"typed"},
	Measures: []string{
		"seconds of the median delay", "seconds of the longest delay", "other requests", "megabytes on the link",
		"connections", "requests to the registry",
	},
	Remedy: "registered=true,types.otherTopics=same",
}, {
	Name: "a loop that retries Decode itself waits with all its topics",
	Reason: "The error for another type is Unavailable, so the program's own loop waits, as in seed 241. Only a " +
		"consumer that sees the error can hold back one partition.",
	Release:   "v0.2.0",
	Upgrading: "read a topic before it has any record of your type",
	Areas:     []string{"typed"},
	Measures:  []string{"records that are lost or never done"},
	Needs:     []string{"program=Records", "handlerDecodes=true", "types.otherTopics=*"},
	Remedy:    "types.otherTopics=same",
}, {
	Name:      "a record waits if its schema cannot fit the Go type",
	Reason:    "A wrong deployment must not move the whole topic to the dead-letter topic.",
	Release:   "v0.2.0",
	Upgrading: "have a Go type that does not fit its schema",
	Areas:     []string{"typed"},
	Measures: []string{
		"records that are lost or never done", "live records that Latest skips", "repeated records",
		"seconds of the median delay",
		"seconds of the longest delay", "heartbeats", "other requests", "megabytes on the link", "connections",
	},
	Remedy: "reader.version=2",
}, {
	Name:      "with UseLatest, a value that the program's own schema lacks is deprecated",
	Reason:    "A value is converted from that schema, so it must fit there. Other values are still written.",
	Release:   "v0.2.0",
	Upgrading: "write Avro with `UseLatest`",
}, {
	Name:      "a consumer checks its topics every 15 s",
	Reason:    "The next refresh of metadata can be five minutes away, and added partitions wait for it.",
	Release:   "v0.2.0",
	Upgrading: "count or limit Metadata requests",
	Areas:     consumers,
	Measures:  []string{"lookups of metadata and coordinators"},
}, {
	Name: "streams write their time marks more often",
	Reason: "Results behind a repartition come up to a second sooner. Both releases promise to wait only 200 ms. " +
		"A later record is sorted only in part, which can be worse than not at all, as in seed 331.",
	Release:   "v0.2.0",
	Upgrading: "run a stream with a repartition",
	Areas:     []string{"streams"},
	Measures:  streamResults,
	Remedy:    "grace=1s",
}, {
	Name: "streams sort the keys of one partition by their timestamps",
	Reason: "A slow clock and a slow producer leave the same log, so only one of them can be right. Seeds 169 and 876 " +
		"show the loss, and with a delay in place of their skew the gain. In seed 351, the changes of one row swap " +
		"because they pass different keys.",
	Release:   "v0.2.0",
	Upgrading: "run a stream whose producers' clocks differ",
	Areas:     []string{"streams"},
	Measures:  streamResults,
	Remedy:    "in0.skew=0s,in1.skew=0s,in2.skew=0s,in3.skew=0s,in4.skew=0s,grace=2s", // sorting needs both
}, {
	Name: "sorted state waits for a producer that is steadily slow",
	Reason: "It waits up to 2 s, and fewer results are then wrong. Where only derived tables follow, it does not wait. " +
		"Seed 343 with all its choices shows the delay.",
	Release:   "v0.2.0",
	Upgrading: "run a stream with a repartition",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds of the median delay"},
	Remedy:    "in0.delay=0s,in1.delay=0s,in2.delay=0s,in3.delay=0s,in4.delay=0s",
}, {
	Name: "sorting waits for the marks of all tasks",
	Reason: "A mark takes round trips, and follows the task's slow functions. Without that wait, results would depend on " +
		"the speed of the tasks. Seeds 123, 218, 20006, 20111 and 20326 show the delay.",
	Release:   "v0.2.0",
	Upgrading: "run a stream with slow brokers or functions",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds of the median delay", "seconds until the first result"},
	Remedy:    "arrival-order=true",
}, {
	Name: "timestamps decide between equal event times",
	Reason: "With times in whole seconds, nothing else gives the true order. Only a Join takes its table first. " +
		"Seed 347 shows the loss, where a table's records are written late.",
	Release:   "v0.2.0",
	Upgrading: "run a stream with `EventTime`",
	Areas:     []string{"streams"},
	Measures:  streamResults,
	Remedy:    "event-time=false",
}}
