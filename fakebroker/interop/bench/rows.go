package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// subject is what a row measures.
type subject int

const (
	aClient    subject = iota // against the target
	aBroker                   // one new process in memory, while franz-go does the job
	aStart                    // of such a process
	threeNodes                // warm processes on disk, while franz-go does the job
)

// row is a line of the benchmark.
type row struct {
	report.Row
	measures   subject
	job        work.Job // Records is the number for Ottla and the reference
	few        int      // the records for the other peers, which are slower
	fewest     int      // the records for kafka-go, if few take too long
	inputCodec string   // of the topic that the job reads
	tls        bool
	repeat     int  // measurements in a round, if one is too short to trust
	awaitPort  bool // aStart: the client is created when the port is open
	nodes      int  // aClient: the target has so many nodes, on disk; zero for the usual target
}

// production reports whether the row is one of productionRows or wayRows.
func (r row) production() bool { return r.nodes > 0 }

// compressed reports whether the kind of payload matters for the row.
func (r row) compressed() bool {
	return r.measures == aClient && (r.job.Codec != "none" || (r.reads() && r.inputCodec != "none"))
}

func (r row) reads() bool {
	return r.job.Kind == work.Consume || r.job.Kind == work.Pipeline || r.job.Kind == work.Copy
}

// needsCommand reports whether a row of clients runs the command ottla, if only for its schema registry.
func (r row) needsCommand() bool { return r.job.Way.IsCommand() || r.job.Format.HasSchema() }

func (r row) transacts() bool { return r.job.Kind == work.Pipeline || r.job.Kind == work.Enrich }

// callsOut reports whether the handler waits for another system. Each job of such a row has an input of its own.
func (r row) callsOut() bool { return r.job.Kind == work.Enrich || r.job.Kind == work.Service }

// admits reports whether a client takes part in the row.
func (r row) admits(client string) bool {
	if client == report.Lines || client == kcat {
		return client == r.Reference
	}
	if r.production() {
		return client == report.Ottla || client == r.Reference
	}
	switch client {
	case report.Ottla, r.Reference:
		return true
	case report.Transform:
		return r.job.Kind == work.Pipeline
	case report.Batches:
		return r.job.Kind == work.Enrich
	case report.Pipe: // it cannot keep up with live records
		return r.job.Kind == work.Enrich && r.job.Rate == 0
	case franzByHash:
		return r.job.Kind == work.Service
	case franzByPartition: // it cannot use more workers than there are partitions
		return r.job.Kind == work.Service && r.job.Calls < 2*r.job.Partitions
	case "kafka-go": // it has no transactions
		return !r.job.Pool && !r.callsOut() && !r.transacts()
	}
	return !r.job.Pool && !r.callsOut()
}

func cpu(ratio float64) report.Goal  { return report.Goal{Figure: report.CPU, Ratio: ratio} }
func wall(ratio float64) report.Goal { return report.Goal{Figure: report.Wall, Ratio: ratio} }
func rate(ratio float64) report.Goal { return report.Goal{Figure: report.Rate, Ratio: ratio} }

// allRows returns the rows in the order in which they run.
func allRows() (rows []row) {
	add := func(name, title string, r row, goals ...report.Goal) {
		reference := map[subject]string{aClient: "franz-go", aBroker: "kfake", aStart: "kfake", threeNodes: "kafka"}
		r.Name, r.Title = name, title
		r.Goals = goals
		r.Reference = cmp.Or(r.Reference, reference[r.measures])
		r.ShowsCores = r.production()
		r.ShowsRate = r.callsOut() && r.job.Rate == 0
		rows = append(rows, r)
	}
	everydayRows(add)
	liveRows(add)
	memoryRows(add)
	produceRows(add)
	serviceRows(add)
	enrichRows(add)
	consumeRows(add)
	wayRows(add)
	commandRows(add)
	productionRows(add)
	brokerRows(add)
	return rows
}

type addRow func(name, title string, r row, goals ...report.Goal)

// everyday is a row with default settings: 12 partitions, and records of 200 bytes with 10,000 keys.
func everyday(kind work.Kind, records, few int) row {
	return row{few: few, inputCodec: "none", job: work.Job{
		Kind: kind, Partitions: 12, Records: records, Size: 200, Keys: work.Customers, Codec: "none", Defaults: true,
	}}
}

// bulk is a row with large batches: 6 partitions, no keys, and a linger of 5 ms.
func bulk(kind work.Kind, size int, codec string, records, few int) row {
	r := row{few: few, job: work.Job{
		Kind: kind, Partitions: 6, Records: records, Size: size, Codec: codec, Linger: 5 * time.Millisecond,
	}}
	if r.reads() {
		r.inputCodec, r.job.Codec = codec, "none"
	}
	return r
}

// wide is bulk with keys and 1,000 partitions.
func wide(records, few int) row {
	r := bulk(work.Produce, 100, "none", records, few)
	r.job.Partitions, r.job.Keys = 1000, work.Numbers
	r.fewest = few / 5 // kafka-go sends a request for each partition
	return r
}

func everydayRows(add addRow) {
	loop := everyday(work.Consume, 1_500_000, 200_000)
	loop.job.Group = "group"
	run := loop
	run.job.Workers = true
	add("run", "group, Run, an empty handler", run, cpu(0.8), wall(1))
	add("records", "group, Records", loop, cpu(0.45))
	pool := loop
	pool.job.Pool = true
	add("pool", "group, Deliveries, 50 workers", pool, cpu(1))
	run.job.Handler = true
	run.job.Records = 60_000
	run.few = 60_000
	add("handler", "group, Run, JSON and 1 ms of waiting", run, wall(0), cpu(1))
	add("submit", "Submit, defaults", everyday(work.Produce, 800_000, 120_000), cpu(0.4), wall(0.7))
	add("send", "Send from 100 goroutines", everyday(work.Send, 50_000, 10_000), cpu(0.5), wall(0.7))

	percentiles := []report.Goal{{Figure: report.P50}, {Figure: report.P99}}
	latency := bulk(work.Latency, 1024, "none", 3000, 1000)
	latency.job.Linger = 0
	add("latency", "end to end, 2,000 a second, no linger", latency, percentiles...)
	latency.job.Defaults = true
	add("latency-defaults", "end to end, 2,000 a second, defaults", latency, percentiles...)
}

// liveRows have a service that keeps up with 1,000 records a second.
func liveRows(add addRow) {
	live := func(kind work.Kind) row {
		r := everyday(kind, 3000, 3000)
		r.job.Rate = 1000
		return r
	}
	read := live(work.Consume)
	read.job.Group = "group"
	add("live-records", "live, Records", read, cpu(0.9))
	read.job.Workers, read.job.Handler = true, true
	add("live-run", "live, Run, JSON and 1 ms of waiting", read, cpu(0.9))
	read.job.Partitions = 600
	add("live-run-wide", "live, the same on 600 partitions", read, cpu(0.75))

	add("live-send", "live, Send", live(work.Send), cpu(0.9))
	submit := live(work.Produce)
	submit.job.Defaults, submit.job.Linger = false, 10*time.Millisecond
	add("live-submit", "live, Submit, a linger of 10 ms", submit, cpu(0.9))
}

// memoryRows have a service that starts behind 400 MB on 120 partitions.
func memoryRows(add addRow) {
	r, peak := everyday(work.Consume, 50_000, 50_000), report.Goal{Figure: report.Memory}
	r.job.Partitions, r.job.Size = 120, 1024
	r.job.Group, r.job.Backlog = "group", 8
	r.job.Workers, r.job.Handler = true, true
	add("memory", "behind a backlog, defaults", r, peak)
	r.job.Budget = 32 << 20
	add("memory-budget", "behind a backlog, a budget of 32 MiB", r, peak)
	r.inputCodec = "zstd"
	add("memory-budget-zstd", "behind a backlog, that budget, zstd", r, peak)
}

func produceRows(add addRow) {
	for _, p := range []struct {
		size         int
		codec        string
		records, few int
		goal         float64
	}{
		{100, "none", 1_500_000, 150_000, 0.3},
		{100, "lz4", 700_000, 120_000, 0.45},
		{100, "zstd", 400_000, 80_000, 0.65},
		{100, "snappy", 900_000, 120_000, 0.45},
		{1024, "none", 400_000, 80_000, 0.45},
		{1024, "lz4", 120_000, 50_000, 0.65},
		{1024, "zstd", 60_000, 30_000, 0.75},
		{1024, "snappy", 150_000, 60_000, 0.75},
	} {
		name, title := describe("produce", p.size, p.codec)
		add(name, title, bulk(work.Produce, p.size, p.codec, p.records, p.few), cpu(p.goal))
	}
	secure := bulk(work.Produce, 1024, "none", 200_000, 60_000)
	secure.tls = true
	add("produce-tls", "produce 1 KiB, TLS", secure, cpu(0))
	add("produce-wide", "produce to 1,000 partitions", wide(700_000, 100_000), cpu(0.4))
	add("exactly-once", "exactly once", bulk(work.Pipeline, 1024, "none", 150_000, 40_000), cpu(0.5))
}

// enrichRows have an exactly-once pipeline whose handler waits for another system.
func enrichRows(add addRow) {
	add("enrich-backlog", "exactly once, calls of 10 ms, a backlog", everyday(work.Enrich, 12_000, 600), wall(1))
	live := everyday(work.Enrich, 10_000, 2500)
	live.job.Rate = 500
	add("enrich-live", "exactly once, calls of 10 ms, 500 a second", live,
		report.Goal{Figure: report.P50, Ratio: 1}, report.Goal{Figure: report.P99, Ratio: 1})
}

func consumeRows(add addRow) {
	for _, c := range []struct {
		size         int
		codec        string
		records, few int
		goal         float64
	}{
		{100, "none", 3_000_000, 250_000, 0.3},
		{1024, "none", 600_000, 120_000, 0.55},
		{1024, "lz4", 300_000, 100_000, 0.65},
	} {
		name, title := describe("consume", c.size, c.codec)
		add(name, title, bulk(work.Consume, c.size, c.codec, c.records, c.few), cpu(c.goal))
	}
	secure := bulk(work.Consume, 1024, "none", 250_000, 80_000)
	secure.tls = true
	add("consume-tls", "consume 1 KiB, TLS", secure, cpu(0))
}

// describe returns a name such as produce-1k-lz4, and its title.
func describe(verb string, size int, codec string) (name, title string) {
	short, long := fmt.Sprint(size), fmt.Sprint(size, " B")
	if size == 1024 {
		short, long = "1k", "1 KiB"
	}
	name, title = verb+"-"+short+"-"+codec, verb+" "+long
	if codec != "none" {
		title += ", " + codec
	}
	return name, title
}

func brokerRows(add addRow) {
	of := func(s subject, repeat int, r row) row {
		r.measures, r.repeat = s, repeat
		return r
	}
	add("broker-100", "broker: produce 100 B", of(aBroker, 3, bulk(work.Produce, 100, "none", 500_000, 0)), cpu(0.5))
	add("broker-1k-lz4", "broker: produce 1 KiB, lz4",
		of(aBroker, 1, bulk(work.Produce, 1024, "lz4", 200_000, 0)), cpu(0.9))
	add("broker-wide", "broker: 1,000 partitions", of(aBroker, 3, wide(100_000, 0)), cpu(0.8))
	add("broker-exactly-once", "broker: exactly once",
		of(aBroker, 1, bulk(work.Pipeline, 1024, "lz4", 100_000, 0)), cpu(0.6))
	add("broker-start", "broker: start to first record", of(aStart, 7, row{}),
		report.Goal{Figure: report.Elapsed, Ratio: 1.5})
	add("broker-start-polled", "broker: the same, polling its port", of(aStart, 7, row{awaitPort: true}),
		report.Goal{Figure: report.Elapsed})
	add("replicas", "three replicas, 100 B",
		of(threeNodes, 1, bulk(work.Produce, 100, "none", 1_000_000, 0)), cpu(0.25))
}
