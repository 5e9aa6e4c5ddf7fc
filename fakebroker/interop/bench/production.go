package main

import (
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// The limits of the input's batches, in bytes before compression.
const (
	largeBatch  = 256 << 10
	smallBatch  = 16 << 10
	singleBatch = 1300 // has room for one record of 1 KiB, but not for two
)

// productionRows have traced services and compressed topics. The rows with one broker come first, so that the cluster
// changes only once.
func productionRows(add addRow) {
	submit := everyday(work.Produce, 200_000, 50_000)
	submit.nodes = 1
	submit.job.Traced = true
	add("traced-submit", "OpenTelemetry, Submit", submit, cpu(0.9))
	run := submit
	run.job.Kind = work.Consume
	run.job.Group = "group"
	run.job.Workers = true
	run.job.WallFromStart = true
	add("traced-run", "OpenTelemetry, Run", run, cpu(1))

	alone := backlog("zstd", largeBatch, 600_000)
	alone.nodes = 1
	add("cores-zstd-one-broker", "one broker, zstd, Records", alone, rate(1.8), cpu(0))

	codecs := &report.Mean{Title: "three brokers, lz4, snappy, zstd and gzip", Goal: rate(1.05)}
	for _, b := range []struct {
		name, title string
		row         row
		mean        *report.Mean
	}{
		{"lz4", "lz4", backlog("lz4", largeBatch, 1_000_000), codecs},
		{"snappy", "snappy", backlog("snappy", largeBatch, 1_000_000), codecs},
		{"zstd", "zstd", backlog("zstd", largeBatch, 600_000), codecs},
		{"gzip", "gzip", backlog("gzip", largeBatch, 300_000), codecs},
		{"zstd-16k", "zstd in batches of 16 KiB", backlog("zstd", smallBatch, 400_000), nil},
	} {
		name := "cores-" + b.name
		title := "three brokers, " + b.title
		b.row.Mean = b.mean
		add(name+"-records", title+", Records", b.row, rate(0.9), cpu(0))
		add(name+"-run", title+", Run", withRun(b.row), rate(0.9), cpu(0))
		if b.mean != nil {
			b.mean.Rows += 2
		}
	}

	add("single-run", "three brokers, batches of one record, Run", withRun(backlog("none", singleBatch, 400_000)), cpu(1.05))
}

// backlog is a row in which a member of a group reads records of 1 KiB from three brokers.
func backlog(codec string, batchBytes int32, records int) row {
	r := everyday(work.Consume, records, 50_000)
	r.nodes = 3
	r.inputCodec = codec
	r.job.Size = 1024
	r.job.Group = "group"
	r.job.BatchBytes = batchBytes
	r.job.WallFromStart = true
	return r
}

// withRun lets both clients use several cores for their handlers.
func withRun(r row) row {
	r.job.Workers = true
	r.job.ByPartition = true
	return r
}
