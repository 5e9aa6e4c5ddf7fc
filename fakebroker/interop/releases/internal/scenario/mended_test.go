//go:build !side

package scenario

// bound is a scenario with the most that one of its measures may be.
type bound struct {
	Cause   string // of the fault that it shows
	Area    string
	Seed    uint64
	Only    string // the choices, as the comparison prints them
	Measure string
	AtMost  float64 // leave room for luck
}

// mended has the regressions that the comparison has found, and that are mended. Each bound is for a correct SDK.
var mended = []bound{{
	Cause: "a pipe copies fewer records a minute if each request takes many seconds",
	Area:  "producer", Seed: 111,
	Only:    "program=Pipe,records=700,handler=36ms,slow=6.4s,slow.later=true",
	Measure: "records that are lost or never done", AtMost: 150,
}, {
	Cause: "one topic whose type does not fit stops the other topics",
	Area:  "typed", Seed: 10,
	Only:    "topics=2,types.otherTopics=Audit",
	Measure: "records that are lost or never done", AtMost: 0,
}, {
	Cause: "a record of another type waits until the process has decoded one of its own type",
	Area:  "typed", Seed: 107,
	Only:    "types.oneIn=11,history=7,handlerDecodes=true",
	Measure: "records that are lost or never done", AtMost: 0,
}, {
	Cause: "NewTable waits for ever on a record that does not fit, and that a newer one has replaced",
	Area:  "typed", Seed: 26,
	Only:    "program=Table,reader.version=3,history=17,versions=true",
	Measure: "seconds to load a table", AtMost: 5,
}, {
	Cause: "a broker that slows down gradually leaves the window small, and records expire",
	Area:  "producer", Seed: 69,
	Only:    "records=600,kilobytes=1000,slow=3.2s,slow.later=true,slow.rise=2.4s",
	Measure: "failed records", AtMost: 0,
}, {
	Cause: "the window allows two full requests, although the broker works on many at once",
	Area:  "producer", Seed: 534,
	Only:    "program=bulk,records=58,kilobytes=14000,slow=92ms",
	Measure: "seconds of the median delay", AtMost: 0.38,
}, {
	Cause: "a request that is not full waits for a slow broker's response, although it works on many at once",
	Area:  "producer", Seed: 481,
	Only:    "program=Send,kilobytes=375,slow=1.2s,BatchSize=4500,deadline=5.3s",
	Measure: "failed records", AtMost: 2,
}, {
	Cause: "with small batches, a link with low bandwidth is idle while a slow broker works",
	Area:  "producer", Seed: 20346,
	Only:    "pods=2,kilobytes=3300,kilobytesPerSecond=22,slow=2.3s,BatchSize=8000",
	Measure: "failed records", AtMost: 8,
}, {
	Cause: "Close queues up requests at a slow broker, and sends them all again after each reset",
	Area:  "producer", Seed: 20453,
	Only: "program=bulk,partitions=11,fault2=true,fault2.kind=reset,records=675,kilobytes=22000,keys=4,slow=1.3s," +
		"slow.serial=true,deploy=true",
	Measure: "failed records", AtMost: 125,
}, {
	Cause: "retries send several times as many bytes while a broker refuses records",
	Area:  "producer", Seed: 728,
	Only:    "partitions=3,fault1=true,fault1.kind=errors,fault1.for=3m50s,kilobytes=250,deploy=true",
	Measure: "megabytes on the link", AtMost: 8,
}, {
	Cause: "a transaction retries its refused records in full requests",
	Area:  "producer", Seed: 4145,
	Only: "program=Do,partitions=3,pods=2,fault1=true,fault1.kind=errors,fault1.for=2m30s,kilobytes=221,oldKafka=true," +
		"pods.apart=16s",
	Measure: "megabytes on the link", AtMost: 10,
}, {
	Cause: "Health.OK is true for a client that reaches only its seed",
	Area:  "producer", Seed: 725,
	Only:    "fault2=true,fault2.kind=unreachable,fault2.for=2m0s,fault2.refused=true,probes=true",
	Measure: "share of passed readiness probes while Kafka is of no use", AtMost: 0.3,
}, {
	Cause: "small requests queue up at a slow broker that works on one at a time",
	Area:  "producer", Seed: 54,
	Only:    "length=7.9s,partitions=3,slow=1.8s,slow.serial=true",
	Measure: "seconds of the median delay", AtMost: 5,
}, {
	Cause: "a slow PipeBatches on a link with low bandwidth stalls",
	Area:  "producer", Seed: 37,
	Only:    "program=PipeBatches,kilobytes=550,handler=2.7s,kilobytesPerSecond=27",
	Measure: "records that are lost or never done", AtMost: 0,
}, {
	Cause: "a classic group reads added partitions only after minutes",
	Area:  "consumer", Seed: 26,
	Only:    "keys=3,oldKafka=true,recipe=true,recipe.kind=addPartitions",
	Measure: "seconds of the longest delay", AtMost: 60,
}, {
	Cause: "two changes of a row with two inputs swap places behind a repartition",
	Area:  "streams", Seed: 1807,
	Only:    "orders-per-customer=1,in0.lag=820ms,step1=JoinTables,step4=Table",
	Measure: "rows that do not fit their parent table", AtMost: 0,
}, {
	Cause: "a backlog swaps the records of one partition that meets another input",
	Area:  "streams", Seed: 1348,
	Only: "gap=48ms,orders-per-customer=1,input=backlog,backlog=4m10s,step3=Merge,in3.skew=10ms," +
		"step4=Process,step4.key=state",
	Measure: "wrong results", AtMost: 0,
}, {
	Cause: "behind a slow function, no results come until a block of records is full",
	Area:  "streams", Seed: 10,
	Only:    "input=backlog,step1=Map,step1.takes=51ms,step4=Process",
	Measure: "seconds until the first result", AtMost: 2.5,
}, {
	Cause: "the results of a foreign-key join wait for a producer that is steadily slow",
	Area:  "streams", Seed: 343,
	Only:    "events=225,related=0.07,gap=450ms,step2=JoinForeign,in2.delay=1.4s",
	Measure: "seconds of the median delay", AtMost: 1,
}, {
	Cause: "skipping a bad record by its offset loses or repeats good ones",
	Area:  "streams", Seed: 1154,
	Only:    "bad=true,events=340,in0.delay=76ms,step2=Join,slow-broker=260ms",
	Measure: "good records lost or repeated at a skip", AtMost: 0,
}, {
	Cause: "behind a slow function, a join meets its table in the wrong order",
	Area:  "streams", Seed: 53,
	Only:    "in0.delay=150ms,step2=Map,step2.takes=42ms,step3=Join",
	Measure: "wrong results", AtMost: 4,
}, {
	Cause: "Latest reads the history of a partition that was offline when the group started",
	Area:  "consumer", Seed: 679,
	Only: "partitions=5,threeBrokers=true,oneReplica=true,fromLatest=true,fault1=true," +
		"fault1.for=3m30s,history=9,deploy=true,deploy.at=0.76",
	Measure: "records that must not arrive, and do", AtMost: 0,
}, {
	Cause: "the lookup of Latest waits for a fetch that only counts records for a warning",
	Area:  "consumer", Seed: 528,
	Only:    "partitions=2,topics=3,fromLatest=true,records=150,history=5,slow=7.5s,slow.requests=records,past=committed",
	Measure: "live records that Latest skips", AtMost: 0,
}, {
	Cause: "a new owner skips the finished records, and takes the bad ones for an outage",
	Area:  "consumer", Seed: 210061,
	Only:    "records=550,keys=60,poison=0.07,deploy=true,deploy.at=0.87",
	Measure: "seconds of the longest delay", AtMost: 100,
}, {
	Cause: "a share group drops more jobs in a short outage of the handler's database",
	Area:  "consumer", Seed: 58,
	Only:    "program=share,fault2=true,fault2.kind=database,fault2.error=plain,history=250",
	Measure: "records that are lost or never done", AtMost: 140,
}, {
	Cause: "in a share group, one unknown schema id stops all workers for a minute",
	Area:  "typed", Seed: 57,
	Only:    "program=share,garbage=0.061,garbage.unknownID=true",
	Measure: "seconds of the longest delay", AtMost: 10,
}, {
	Cause: "an unknown schema id stops all workers of a share group whose handler calls Decode",
	Area:  "typed", Seed: 296,
	Only:    "program=share,garbage=0.023,garbage.unknownID=true,handlerDecodes=true",
	Measure: "seconds of the longest delay", AtMost: 10,
}}
