package report

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// The subjects that are no peers.
const (
	Ottla    = "ottla"
	Before   = "before"   // an older build of Ottla
	Skeleton = "skeleton" // the least that any client must do
	Codec    = "codec"    // compression alone

	Transform = "transform" // Session.Transform, in a row where Ottla runs Pipe
	Pipe      = "pipe"      // Pipe, in a row where Ottla runs Session.Transform
	Batches   = "batches"   // PipeBatches with workers of its own, in such a row
	Lines     = "lines"     // the same command of Ottla with plain lines, as a baseline
)

// Row says how a row of the benchmark is reported.
type Row struct {
	Name       string
	Title      string
	Reference  string // the peer of the ratios and the goals
	Goals      []Goal // a line of the table for each
	ShowsRate  bool   // the table of all subjects also has their records a second
	ShowsCores bool   // a table has the rate and the busy cores beside the CPU time
	Mean       *Mean  // the mean that the row belongs to, if any
}

// Goal is the worst ratio to the reference that is good enough. Zero means that there is no goal.
type Goal struct {
	Figure *Figure
	Ratio  float64
}

// Figure is a number that is taken from each result. Less is better, except for Rate. Zero means that
// it was not measured.
type Figure struct {
	name, unit string
	of         func(Result) float64
}

// The figures. Those in seconds are for a million records.
var (
	CPU     = &Figure{"CPU", "s", func(r Result) float64 { return r.CPU / float64(r.Records) * 1e6 }}
	Wall    = &Figure{"wall", "s", func(r Result) float64 { return r.Wall / float64(r.Records) * 1e6 }}
	Elapsed = &Figure{"wall", "ms", func(r Result) float64 { return r.Wall * 1e3 }}
	P50     = &Figure{"p50", "ms", func(r Result) float64 { return r.P50 * 1e3 }}
	P99     = &Figure{"p99", "ms", func(r Result) float64 { return r.P99 * 1e3 }}
	Memory  = &Figure{"memory", "MiB", func(r Result) float64 { return float64(r.PeakMemory) / (1 << 20) }}
	stored  = &Figure{"stored", "B", func(r Result) float64 { return float64(r.Stored) / float64(r.Records) }}
	allocs  = &Figure{"allocations", "", func(r Result) float64 { return float64(r.Allocs) / float64(r.Records) }}
)

// Rate is the one figure with goals of which more is better.
var Rate = &Figure{"records a second", "", func(r Result) float64 { return float64(r.Records) / r.Wall }}

// busyCores needs a row whose two clocks start together.
var busyCores = &Figure{"busy cores", "", func(r Result) float64 { return r.CPU / r.Wall }}

// meets reports whether the median of ratios, as it is printed, is at least as good as limit.
func (f *Figure) meets(ratios sample, limit float64) bool {
	if f == Rate {
		return ratios.rounded() >= limit
	}
	return ratios.within(limit)
}

// comparison has the results of one case that did not fail.
type comparison struct {
	Row
	Case
	results []Result
}

// compare groups results by case, in the order of the rows.
func compare(rows []Row, results []Result) (all []*comparison) {
	for _, row := range rows {
		cases := map[Case]*comparison{}
		for _, r := range results {
			if r.Row != row.Name || r.Error != "" {
				continue
			}
			if cases[r.Case] == nil {
				cases[r.Case] = &comparison{Row: row, Case: r.Case}
				all = append(all, cases[r.Case])
			}
			cases[r.Case].results = append(cases[r.Case].results, r)
		}
	}
	return all
}

func (c *comparison) label() string { return label(c.Title, c.Payload, c.Target) }

// label names a case. The usual payload and the usual target are left out.
func label(title, payload, target string) string {
	if payload != work.Text {
		title += ", " + payload
	}
	if target != "" && target != "kafka" {
		title += " (target " + target + ")"
	}
	return title
}

// rounds returns a subject's figure in each round. If a round has several measurements, their median counts.
func (c *comparison) rounds(subject string, f *Figure) map[int]float64 {
	samples := map[int]sample{}
	for _, r := range c.results {
		if r.Subject == subject && f.of(r) > 0 {
			samples[r.Round] = append(samples[r.Round], f.of(r))
		}
	}
	medians := map[int]float64{}
	for round, s := range samples {
		medians[round] = s.median()
	}
	return medians
}

func (c *comparison) values(subject string, f *Figure) sample {
	return slices.Collect(maps.Values(c.rounds(subject, f)))
}

// ratios divides the figures of two subjects round by round, so that a slow minute of the machine affects both.
func (c *comparison) ratios(subject, other string, f *Figure) (s sample) {
	others := c.rounds(other, f)
	for round, value := range c.rounds(subject, f) {
		if others[round] > 0 {
			s = append(s, value/others[round])
		}
	}
	return s
}

// bestPeer returns the peer against which Ottla has the worst ratio, or "" if none was measured.
func (c *comparison) bestPeer(f *Figure) (best string) {
	if f == Rate {
		f = Wall // its inverse, of which less is better
	}
	highest := 0.0
	for _, peer := range subjects(c.results) {
		if slices.Contains([]string{Ottla, Before, Skeleton, Codec, Transform, Pipe, Batches, Lines}, peer) {
			continue
		}
		if ratio := c.ratios(Ottla, peer, f).median(); ratio > highest {
			best, highest = peer, ratio
		}
	}
	return best
}

// subjects returns the subjects of results in the order of their first appearance.
func subjects(results []Result) (all []string) {
	for _, r := range results {
		if !slices.Contains(all, r.Subject) {
			all = append(all, r.Subject)
		}
	}
	return all
}

// sample has a value for each round. An empty one is printed as nothing.
type sample []float64

func (s sample) median() float64 {
	if len(s) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(s))
	return (sorted[(len(s)-1)/2] + sorted[len(s)/2]) / 2
}

// within reports whether the median, as it is printed, is at most limit.
func (s sample) within(limit float64) bool { return s.rounded() <= limit }

func (s sample) rounded() float64 { return math.Round(s.median()*100) / 100 }

// ratio prints the median.
func (s sample) ratio() string {
	if len(s) == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", s.median())
}

// spread prints the median, with the lowest and the highest value.
func (s sample) spread() string {
	if len(s) < 2 {
		return s.ratio()
	}
	return fmt.Sprintf("%s (%.2f–%.2f)", s.ratio(), slices.Min(s), slices.Max(s))
}

// amount prints the median with about three digits and its unit.
func (s sample) amount(f *Figure) string {
	if len(s) == 0 {
		return ""
	}
	m := s.median()
	text := strconv.FormatFloat(m, 'f', min(3, max(0, 2-int(math.Floor(math.Log10(m))))), 64)
	if f.unit == "" {
		return text
	}
	return text + " " + f.unit
}
