package known

// The simulator SDK measures these quantities.
const (
	UnhandledRecords   = "records that are not handled in time"
	UnexplainedRecords = "records that fail without a reason"
	UnreportedSeconds  = "seconds for which a record has waited while Health has no problem"
)

var sdkFailures = []Failure{
	{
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
		AtMost:   43, // it lasts until the cut ends, after 42 s
	},
	{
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
		AtMost:   10, // 8 of 415
	},
	{
		Cause: "The handler returns the error of Commit, which fails for each record of a replaced topic. " +
			"OutageAfter takes that for an outage. The old records then wait, and Run does not return the halt.",
		Symptom:   "After its topic is replaced, a consumer reports an outage, and handles no record of the new topic.",
		Simulator: SDK,
		Seed:      306550,
		Program: `program{Setup: setup{Group: "classic", Buffer: 1, RetryTopic: true, OutageAfter: 3}, Steps: []step{
	{Do: "read", How: "RunBatches", For: 10 * time.Millisecond, Commit: "Commit"},
	{Do: "write", N: 60},
	{After: 150 * time.Millisecond, Do: "recreate"},
}}`,
		Kind:     "safety: skipped without an error",
		Evidence: "(OutageAfter); the last error: OffsetCommit orders-0: UNKNOWN_TOPIC_ID",
		Measure:  UnhandledRecords,
		AtMost:   156, // all of the new topic
	},
	{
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
		AtMost:   25, // 21 to 23 of 156
	},
}
