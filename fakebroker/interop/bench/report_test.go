package main

import (
	"bytes"
	"encoding/xml"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

func TestTablesAndChartComeFromTheFileOfResults(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.jsonl")
	add := func(row, subject string, records int, stored int64, cpuOfRounds ...float64) {
		for i, cpu := range cpuOfRounds {
			require.NoError(t, report.Append(file, report.Result{
				Case: report.Case{Row: row, Payload: work.Text, Target: "kafka"}, Round: i + 1, Subject: subject,
				Figures: work.Figures{Records: records, CPU: cpu, Wall: 2 * cpu, PeakMemory: 10 << 20}, Stored: stored,
			}))
		}
	}
	add("records", "ottla", 1e6, 0, 0.4, 0.6, 0.2)
	add("records", "franz-go", 1e6, 0, 0.5, 2, 0.5) // the median ratio is 0.4, and the ratio of the medians 0.8
	add("records", "before", 1e6, 0, 0.8, 1.2, 0.4)
	add("produce-1k-lz4", "ottla", 1e6, 550, 0.9)
	add("produce-1k-lz4", "franz-go", 1e6, 500, 1)
	add("produce-1k-lz4", "sarama", 1e5, 0, 0.06)
	add("produce-1k-lz4", "skeleton", 1e6, 0, 0.1)
	add("produce-1k-lz4", "codec", 1e6, 0, 0.3)
	add("produce-1k-zstd", "ottla", 1e6, 0, 1.2)
	add("produce-1k-zstd", "franz-go", 1e6, 0, 1)
	require.NoError(t, report.Append(file, report.Result{
		Case: report.Case{Row: "records", Payload: work.Text}, Round: 2, Subject: "sarama", Error: "lost\nmore",
	}))

	var out bytes.Buffer
	require.NoError(t, run(t.Context(), []string{"-out", file, "-rounds", "0"}, &out, io.Discard))
	for _, line := range []string{
		"| row | figure | Ottla | peer | ratio | goal | best peer | ratio to it | ratio to before | floor |",
		"| group, Records | CPU | 0.400 s | franz-go | 0.40 (0.30–0.80) | 0.45 met | franz-go | 0.40 " +
			"| 0.50 (0.50–0.50) |  |",
		"| produce 1 KiB, lz4 | CPU | 0.900 s | franz-go | 0.90 | 0.65 **missed** | sarama " +
			"| 1.50 **behind** |  | 0.40 |",
		"| produce 1 KiB, lz4 | 1 | 0.90 | 10.0 MiB | 1.00 |  | 1.10 | 1.05 **missed** |",
		"| produce 1 KiB, lz4 | CPU | 0.900 s | 1.00 s |  | 0.600 s | 0.100 s | 0.300 s |",
		"* FAILED: records, text, sarama, round 2: lost",
	} {
		assert.Contains(t, strings.Split(out.String(), "\n"), line)
	}

	text, err := os.ReadFile(strings.TrimSuffix(file, "jsonl") + "svg")
	require.NoError(t, err)
	var chart struct {
		Texts []string `xml:"text"`
		Boxes []struct {
			Width  float64 `xml:"width,attr"`
			Height int     `xml:"height,attr"`
			Fill   string  `xml:"fill,attr"`
		} `xml:"rect"`
	}
	require.NoError(t, xml.Unmarshal(text, &chart))
	assert.Equal(t, []string{"franz-go = 1", "group, Records", "0.40", "produce 1 KiB, lz4", "0.90"}, chart.Texts[:5])
	first, second, behind := chart.Boxes[1], chart.Boxes[4], chart.Boxes[7]
	assert.InDelta(t, 0.4/0.9, first.Width/second.Width, 0.001)
	assert.Equal(t, first.Fill, second.Fill, "a goal has no effect on the chart")
	assert.NotEqual(t, first.Fill, behind.Fill)
}

func TestARateHasALowestRatioAMeanAndItsCores(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.jsonl")
	add := func(row string, wall float64) {
		for subject, figures := range map[string]work.Figures{
			"ottla": {Records: 1e6, CPU: 3, Wall: wall}, "franz-go": {Records: 1e6, CPU: 2.5, Wall: 2},
		} {
			require.NoError(t, report.Append(file, report.Result{
				Case: report.Case{Row: row, Payload: work.Text, Target: "kafka"}, Round: 1, Subject: subject, Figures: figures,
			}))
		}
	}
	lines := func() []string {
		var out bytes.Buffer
		require.NoError(t, run(t.Context(), []string{"-out", file, "-rounds", "0"}, &out, io.Discard))
		return strings.Split(out.String(), "\n")
	}
	const mean = "| three brokers, lz4, snappy, zstd and gzip | "

	add("cores-lz4-records", 4)
	add("cores-lz4-run", 1)
	add("cores-zstd-16k-run", 100) // it is no part of the mean
	assert.Subset(t, lines(), []string{
		"| three brokers, lz4, Records | records a second | 250000 | franz-go | 0.50 | 0.90 **missed** | franz-go " +
			"| 0.50 **behind** |",
		"| three brokers, lz4, Run | records a second | 1000000 | franz-go | 2.00 | 0.90 met | franz-go | 2.00 |",
		"| row | client | records a second | busy cores | CPU |",
		"| three brokers, lz4, Run | ottla | 1000000 | 3.00 | 3.00 s |",
		"| three brokers, lz4, Run | franz-go | 500000 | 1.25 | 2.50 s |",
		mean + "2 of 8 | records a second | 1.00 |",
	})
	chart, err := os.ReadFile(strings.TrimSuffix(file, "jsonl") + "svg")
	require.NoError(t, err)
	assert.Contains(t, string(chart), "three brokers, lz4, Run (wall)")

	for _, codec := range []string{"snappy", "zstd", "gzip"} {
		add("cores-"+codec+"-records", 2)
		add("cores-"+codec+"-run", 1)
	}
	assert.Contains(t, lines(), mean+"8 of 8 | records a second | 1.30 | 1.05 met |")
}

func TestWrongCommandLinesAreExplained(t *testing.T) {
	dir := t.TempDir()
	notes := filepath.Join(dir, "notes.txt")
	require.NoError(t, os.WriteFile(notes, []byte("hello\n"), 0o600))
	t.Setenv("OTTLA_KAFKA_LIBS", "")
	for args, want := range map[string]string{
		"-rows run,produc":                     `no row matches "produc"`,
		"-rows ,":                              "must not be empty",
		"-clients franz":                       `-clients has no "franz": choose from ottla, franz-go`,
		"-clients ottla,ottla":                 `-clients has "ottla" twice`,
		"-payload xml":                         `-payload has no "xml"`,
		"-shape text":                          `-shape has no "text": choose from orders, parcels`,
		"-shape ,":                             "-shape must not be empty",
		"-target java":                         `-target has no "java"`,
		"-scale 0":                             "-scale is 0",
		"-rounds -1":                           "must not be negative",
		"-rounds 0":                            "name their file with -out",
		"run":                                  "choose rows with -rows",
		"-before " + notes:                     "-before: ",
		"-out " + notes:                        "line 1, is no result",
		"-out " + filepath.Join(dir, "a.json"): "bash .ci/install",
	} {
		assert.ErrorContains(t, run(t.Context(), strings.Fields(args), io.Discard, io.Discard), want, args)
	}
}
