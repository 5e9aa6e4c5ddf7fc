package main

import (
	"fmt"
	"os/exec"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

const kcat = "kcat"

func hasKcat() bool {
	_, err := exec.LookPath(kcat)
	return err == nil
}

// input is the small or the large input of a way.
type input struct {
	size, records int
	goals         []report.Goal
}

// sized returns an input. It has goals for the rate and for the CPU time, of which zero is none.
func sized(size, records int, leastRate, mostCPU float64) input {
	return input{size, records, []report.Goal{cpu(mostCPU), rate(leastRate)}}
}

// way is a row without its input: one broker, 12 partitions, and default settings.
func way(kind work.Kind, w work.Way, format work.Format) row {
	return row{nodes: 1, inputCodec: "none", job: work.Job{
		Kind: kind, Way: w, Format: format, Partitions: 12, Codec: "none", Defaults: true,
	}}
}

// addWay adds a row for each input, with names such as way-serve-200 and way-serve-10k.
func addWay(add addRow, name, title string, r row, inputs ...input) {
	for _, in := range inputs {
		short, long := fmt.Sprint(in.size), fmt.Sprint(in.size, " B")
		if in.size >= 1000 {
			short, long = fmt.Sprint(in.size/1000, "k"), fmt.Sprint(in.size/1000, " kB")
		}
		r.job.Size, r.job.Records = in.size, in.records
		if r.job.Way == work.Share || r.job.Way == work.PerPartition { // no other row warms the JVM's code for these
			r.few = in.records / 2
		}
		add(name+"-"+short, title+", "+long, r, in.goals...)
	}
}

// wayRows have the calls of the SDK that the other rows lack.
func wayRows(add addRow) {
	member := func(w work.Way, format work.Format) row {
		r := way(work.Consume, w, format)
		r.job.Group = "group"
		return r
	}
	addWay(add, "way-batches", "RunBatches", member(work.Batches, ""),
		sized(200, 1_500_000, 1, 1.1), sized(10_000, 40_000, 0, 0))
	addWay(add, "way-per-partition", "RunBatches, PerPartition", member(work.PerPartition, ""),
		sized(200, 800_000, 0, 0), sized(10_000, 30_000, 0, 0))
	addWay(add, "way-serve", "Serve", member(work.Serve, ""),
		sized(200, 1_500_000, 1, 1.1), sized(10_000, 40_000, 0, 0))
	addWay(add, "way-share", "share group, Run", member(work.Share, ""),
		sized(200, 200_000, 0.9, 1.8), sized(10_000, 20_000, 0, 0))
	addWay(add, "way-json", "typed Run, JSON", member(work.TypedRun, work.JSON),
		sized(200, 300_000, 0, 0), sized(1000, 100_000, 0.95, 1.1))

	table := way(work.Consume, work.Table, "")
	table.job.UniqueKeys = true
	addWay(add, "way-table", "Table of strings", table, sized(200, 700_000, 1, 1.1), sized(10_000, 25_000, 0, 0))
	table.job.Format = work.JSON
	addWay(add, "way-table-json", "Table of JSON", table, sized(200, 150_000, 0, 0), sized(1000, 60_000, 1.4, 1.1))

	for _, f := range schemaFormats {
		name := "way-" + string(f.format)
		addWay(add, name+"-run", "typed Run, "+f.title, member(work.TypedRun, f.format),
			sized(200, 500_000, 0, 0), sized(10_000, 25_000, 0, 0))
		addWay(add, name+"-submit", "typed Submit, "+f.title, way(work.Produce, work.TypedSubmit, f.format),
			sized(200, 250_000, 0, 0), sized(10_000, 15_000, 0, 0))
	}
}

var schemaFormats = []struct {
	format work.Format
	title  string
}{{work.Avro, "Avro"}, {work.Protobuf, "Protobuf"}}

// commandRows have whole runs of the command ottla.
func commandRows(add addRow) {
	beside := func(reference string, kind work.Kind, w work.Way) row {
		r := way(kind, w, "")
		r.Reference = reference
		return r
	}
	addWay(add, "cmd-produce-jsonl", "produce --input jsonl", beside(report.Lines, work.Copy, work.ProduceJSONL),
		sized(200, 150_000, 0.2, 5), sized(10_000, 6000, 0, 0))
	addWay(add, "cmd-consume-jsonl", "consume --output jsonl", beside(kcat, work.Consume, work.ConsumeJSONL),
		sized(200, 150_000, 2, 0.7), sized(10_000, 5000, 0, 0))
	addWay(add, "cmd-filter", "consume --filter", beside(report.Lines, work.Consume, work.ConsumeFilter),
		sized(200, 300_000, 0, 0), sized(1000, 100_000, 0, 0))
	addWay(add, "cmd-copy", "copy", way(work.Copy, work.CopyTopic, ""),
		sized(200, 300_000, 0, 0), sized(10_000, 15_000, 0, 0))
	for _, f := range schemaFormats {
		addWay(add, "cmd-decode-"+string(f.format), "consume --decode, "+f.title,
			way(work.Consume, work.ConsumeDecode, f.format), sized(200, 40_000, 0, 0), sized(10_000, 1000, 0, 0))
	}
}
