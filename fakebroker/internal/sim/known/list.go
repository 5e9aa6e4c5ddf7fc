package known

// The simulator SDK measures these quantities.
const (
	UnhandledRecords   = "records that are not handled in time"
	UnexplainedRecords = "records that fail without a reason"
	UnreportedSeconds  = "seconds for which a record has waited while Health has no problem"
)

// ReadsOldRecord is a finding of the simulator Deploys.
const ReadsOldRecord = "Latest reads a record from before the group"

// failures has those of SDK, of Deploys, and then of Releases.
//
// For Releases, a bound holds for the first run of the program. The comparison also runs each program with the last
// release, and the tests of its package scenario check the bounds.
var failures = []Failure{{
	Cause: "A job with UntilEnd cannot reach its coordinator, and reads no new record meanwhile. " +
		"The wait is logged, but Health does not count it as a problem.",
	Symptom:   "A job waits for its coordinator. The log says so, and Health.Problems is empty.",
	Simulator: SDK,
	Seed:      4313,
	Program: `program{Setup: setup{Brokers: 2, Group: "consumer", UntilEnd: true}, Steps: []step{
	{Do: "write", How: "plain", All: true, Poison: true},
	{After: 3600 * time.Millisecond, Do: "read", Who: 1, For: 500 * time.Millisecond},
	{After: 150 * time.Millisecond, Do: "cut", Broker: 2, For: 45 * time.Second},
	{Do: "write"},
}}`,
	Kind:     "truth: Health has no problem while a partition stands still cut",
	Evidence: "work waits cause=connection",
	Measure:  UnreportedSeconds,
	AtMost:   43, // it lasts until the cut ends
}, {
	Cause: "A large transaction has filled a thin link, so later records have waited for most of their timeout. " +
		"They expire just after the link recovers, before the producer has sent them.",
	Symptom:   "A few records fail with a delivery timeout, although a slow link has recovered in time for them.",
	Simulator: SDK,
	Seed:      202610,
	Program: `program{Setup: setup{Pattern: true, DeadLetter: true}, Steps: []step{
	{Do: "link", For: 25 * time.Second, Rate: 16000},
	{Do: "stream", How: "commit", N: 25, Size: 20000},
	{Do: "stream", N: 145, For: 22500 * time.Millisecond, Size: 1000},
}}`,
	Kind:     "progress: a record expires on a link that could take it",
	Evidence: "no request could be sent",
	Measure:  UnexplainedRecords,
	AtMost:   10,
}, {
	Cause: "While a job with UntilEnd waits for its retries, over half of a MemoryBudget of 64 KiB stays in use. " +
		"The fetch of its retry topic waits for that memory.",
	Symptom:   "A job with UntilEnd does not get its retries. The log says that a fetch waits for memory.",
	Simulator: SDK,
	Seed:      309164,
	Program: `program{Setup: setup{Partitions: 3, Group: "classic", UntilEnd: true, Budget: 64, Buffer: 1,
	RetryTopic: true}, Steps: []step{
	{Do: "read", How: "RunBatches", Commit: "CommitRecords"},
	{Do: "write", All: true, N: 12},
	{Do: "fail"},
	{Do: "write", All: true, N: 40},
}}`,
	Kind:     "safety: skipped without an error",
	Evidence: "waits for memory",
	Measure:  UnhandledRecords,
	AtMost:   25,
}, {
	// It shows in a few of a hundred runs with -cpu 4. The first member could mark the other partitions as pending. But
	// it does not own them, so it could overwrite the offset of another member.
	Cause: "Each member commits only the starts of its own partitions. A member that sees another's first commit " +
		"takes its own partition, which has no offset yet, for one that was added to the topic.",
	Symptom:   "A group with From(Latest) reads a partition from its beginning at its first start on a topic, and logs a warning.",
	Simulator: Deploys,
	Seed:      209,
	Program:   "{Group:classic Pods:3 Static:true Latest:true}, whose third release adds the topic orders",
	Kind:      ReadsOldRecord,
	Evidence:  "may have been added",
	Measure:   "records of one topic from before the group",
	AtMost:    8, // those of two of its three partitions; the first commit is always right
}, {
	// A broker that works on one request at a time can give the same times, and there the producer must hold records
	// back. So a cure must not make this scenario worse:
	// program=Send,kilobytes=1250,slow=800ms,slow.serial=true,deadline=2s
	Cause:     "behind a busy link, a slow broker that works on many requests at once looks as if they queued up",
	Symptom:   "On a nearly full link to a broker that slows down, 33 of 50 Sends miss their deadline.",
	Simulator: Releases, Area: "producer", Seed: 4198,
	Program: "program=Send,kilobytes=1250,kilobytesPerSecond=65,slow=5.5s,slow.later=true,slow.rise=26s,deadline=3.9s",
	Measure: "failed records", AtMost: 36,
	Remedy: "ObjectStorage=true", WithRemedy: 23,
}, {
	// Seeds 67 and 636 show it as a delay. A cure must keep the mended seed 54.
	Cause:     "while a broker that works on many requests at once slows down, it looks as if they queued up",
	Symptom:   "A few Sends miss a deadline that is a little longer than the broker's response time.",
	Simulator: Releases, Area: "producer", Seed: 80,
	Program: "program=Send,slow=1.4s,slow.later=true,slow.rise=13s,deadline=1.7s",
	Measure: "failed records", AtMost: 7,
	Remedy: "ObjectStorage=true", WithRemedy: 2,
}, {
	// One request takes most of the window, so the next waits for its response. That costs up to a quarter of the link.
	// A cure must not let other partitions wait longer behind a backlog, nor halve the requests to a broker that slows
	// down.
	Cause:     "a link with low bandwidth is idle while a slow broker works",
	Symptom:   "A producer that needs all of its link falls behind, and its records wait up to 22 s.",
	Simulator: Releases, Area: "producer", Seed: 323,
	Program: "length=56s,records=200,kilobytes=15000,kilobytesPerSecond=260,slow=570ms",
	Measure: "seconds of the longest delay", AtMost: 23.5,
	Remedy: "ObjectStorage=true", WithRemedy: 8,
}, {
	// A slow clock and a slow producer leave the same log, so only one of them can be right. The order of the partition
	// is what a live run gives. A cure must keep the mended seed 1348, which has a skew in place of this delay.
	// Seed 20083 shows it with repeated results too.
	Cause: "a partition keeps its order on its way to a new key, although a slow producer wrote records late",
	Symptom: "After Merge and KeyBy, state gets a slow producer's records after newer ones, and gives wrong results. " +
		"stream.Grace cures it.",
	Simulator: Releases, Area: "streams", Seed: 1348,
	Program: "gap=48ms,orders-per-customer=1,input=backlog,backlog=4m10s,step3=Merge,in3.delay=100ms," +
		"step4=Process,step4.key=state",
	Measure: "wrong results", AtMost: 17,
}, {
	// A later record is sorted only in part, which can be worse than not at all. A cure must not delay the results
	// behind a repartition: frequent time marks make them come up to a second sooner.
	Cause: "behind a repartition, sorting waits only 200 ms for a slow producer",
	Symptom: "If one producer is half a second slower than the others, state after KeyBy gives wrong results. " +
		"stream.Grace cures it.",
	Simulator: Releases, Area: "streams", Seed: 331,
	Program: "partitions=6,in0.key=producer,in0.delay=530ms,step2=Table,step3=Timeout,step3.length=140ms",
	Measure: "wrong results", AtMost: 26,
}, {
	// A slow clock and a slow producer leave the same log, so a cure must not make this scenario worse with a delay in
	// place of its skew. Seed 169 shows it between two calls of KeyBy.
	Cause: "timestamps sort the keys of one partition, although the clock of one producer is wrong",
	Symptom: "If the producers' clocks differ, a Join after KeyBy meets the wrong version of a row. " +
		"Correct clocks cure it.",
	Simulator: Releases, Area: "streams", Seed: 876,
	Program: "events=270,gap=50ms,events-per-order=7,in0.key=customer,in0.skew=160ms,step2=Join,step2.key=order",
	Measure: "wrong results", AtMost: 35,
}, {
	// With event times in whole seconds, nothing else gives the true order, so a cure must keep that. Only a Join takes
	// its table first.
	Cause: "timestamps decide between equal event times, although one input is written late",
	Symptom: "With EventTime, two changes with the same time are joined in the order of their writing. " +
		"Setting the timestamps to the event time cures it.",
	Simulator: Releases, Area: "streams", Seed: 347,
	Program: "event-time=true,gap=3ms,input=backlog,backlog=4m0s,in0.lag=410ms,step3=JoinTables,step4=Process",
	Measure: "wrong results", AtMost: 41,
}}
