package streams

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
)

// The measures are kept apart by their causes, because an accepted price excuses only some of them.
var (
	// By the model. These depend on the order in which records were processed, and so on how late they came.
	lostResults  = outcome.Measure{Name: "lost results", Factor: 1.3, Slack: 2}
	wrongResults = outcome.Measure{Name: "wrong results", Factor: 1.3, Slack: 2}
	wrongRows    = outcome.Measure{Name: "wrong final rows", Factor: 1.3, Slack: 1}

	repeatedResults = outcome.Measure{Name: "repeated results", Factor: 1.3, Slack: 2}
	misfitRows      = outcome.Measure{Name: "rows that do not fit their parent table", Factor: 1.5}
	skipDamage      = outcome.Measure{Name: "good records lost or repeated at a skip", Factor: 1.5}
	failedRuns      = outcome.Measure{Name: "applications that ended with an error", Factor: 1}
	failedProbes    = outcome.Measure{Name: "percent of probes that failed", Factor: 1.5, Slack: 10}

	firstResult = outcome.Measure{Name: "seconds until the first result", Factor: 1.3, Slack: 2, Minor: true}
	lastResult  = outcome.Measure{Name: "seconds from the end of the input to the last result", Factor: 1.3, Slack: 3, Minor: true}
	medianDelay = outcome.Measure{Name: "seconds of the median delay", Factor: 1.3, Slack: 1, Minor: true}
	longestStop = outcome.Measure{Name: "seconds of the longest stop", Factor: 1.5, Slack: 3, Minor: true}
)

// measure sets the measures of the outcome. The input has ended at inputEnd.
func (r *run) measure(inputEnd time.Duration) {
	r.output.mu.Lock()
	defer r.output.mu.Unlock()

	r.measureResults(&r.outcome)
	r.measureDelays(inputEnd)
	if probes := r.probes.Load(); probes > 0 {
		r.outcome.Set(failedProbes, float64(100*r.failedProbes.Load()/probes))
	}
	r.outcome.Set(failedRuns, 0)
	if err := r.failure(); err != nil {
		r.outcome.Set(failedRuns, 1)
		r.outcome.Error = err.Error()
	}
}

// isRight reports whether the output so far is complete and has no error. The caller holds its lock.
func (r *run) isRight() bool {
	var o outcome.Outcome
	r.measureResults(&o)
	for _, v := range o.Values {
		if v.Is > 0 {
			return false
		}
	}
	return true
}

func (r *run) measureResults(o *outcome.Outcome) {
	model, results := r.graph.compared(r.graph.rows), r.graph.compared(r.output.results)
	if r.graph.isTable { // only its final rows are promised: JoinForeign, for example, skips overtaken changes
		different, all := differentRows(model, results)
		o.Set(wrongRows, float64(different))
		o.Wrong = float64(different) / float64(max(all, 1))
	} else {
		compareStreams(o, withoutNulls(model), withoutNulls(results))
	}

	for _, count := range r.graph.derived {
		o.Add(misfitRows, float64(count(r.output.taps)))
	}
	if r.bad != nil {
		lost, repeated := r.bad.damage(r.output.taps)
		o.Set(skipDamage, float64(lost+repeated))
	}
}

// compareStreams counts the results that differ from those of the model, in any order.
func compareStreams(o *outcome.Outcome, model, results []row) {
	wanted, got := countContents(model), countContents(results)
	var lost, wrong, repeated int
	for c, n := range wanted {
		lost += max(0, n-got[c])
	}
	for c, n := range got {
		if wanted[c] == 0 {
			wrong += n
		} else {
			repeated += max(0, n-wanted[c])
		}
	}

	o.Set(lostResults, float64(lost))
	o.Set(wrongResults, float64(wrong))
	o.Set(repeatedResults, float64(repeated))
	o.Wrong = float64(max(lost, wrong)) / float64(max(len(model), len(results), 1))
}

func countContents(rows []row) map[content]int {
	counts := map[content]int{}
	for _, r := range rows {
		counts[r.content()]++
	}
	return counts
}

func (r *run) measureDelays(inputEnd time.Duration) {
	results, since := r.graph.compared(r.output.results), r.output.since
	if len(results) == 0 {
		return
	}
	var delays []time.Duration
	for _, result := range results {
		delays = append(delays, result.when-max(result.time, since))
	}
	slices.Sort(delays)

	r.outcome.Set(lastResult, max(0, results[len(results)-1].when-max(inputEnd, since)).Seconds())
	if r.bad == nil { // otherwise these only say how many results came before the failure, which nothing promises
		r.outcome.Set(medianDelay, max(0, delays[len(delays)/2]).Seconds())
		r.outcome.Set(firstResult, (results[0].when - since).Seconds())
	}
}
