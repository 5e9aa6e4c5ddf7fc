//go:build explore

package sdk

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// checkTruth compares what the clients say of themselves with the cluster, now that all work is done.
func (w *world) checkTruth() {
	if w.stalled {
		return
	}
	limit := staleLimit
	if w.Stages != "" {
		limit += slowDelay // a record that was handled, or that the program has skipped, may still wait for a retry
	}
	w.await(time.Now().Add(limit), w.wrongConsumer, w.wrongClient)
}

func (w *world) wrongConsumer() *finding {
	for _, r := range w.readers() {
		h := r.c.Health()
		w.locked(func() {
			if r.failing { // only a success ends a series of failures, and the new work may all go to another member
				h.Problems = slices.DeleteFunc(h.Problems, func(p string) bool { return strings.Contains(p, "in a row") })
			}
		})
		// With UntilEnd, reading ends and begins again all the time.
		if len(h.Problems) > 0 || !h.Joined && !w.shares() || !h.Reading && !w.UntilEnd || h.Stuck+h.Outage > 0 {
			return &finding{"truth: Health of an idle consumer", "", fmt.Sprintf("%+v", h)}
		}
		if w.shares() {
			continue
		}
		for _, state := range r.c.Partitions() {
			o, err := w.k.Offsets(state.Topic, state.Partition)
			if w.plants("the end is stale") {
				state.End--
			}
			if err != nil || state.Position != o.HighWatermark || state.End != o.HighWatermark || state.Halted != nil {
				return &finding{"truth: the state of a partition", "",
					fmt.Sprintf("the consumer has %v, the cluster %+v, %v", state, o, err)}
			}
		}
		lags, err := r.c.Lag(w.ctx)
		for tp, lag := range lags {
			if lag != 0 {
				err = fmt.Errorf("%v has lag %d", tp, lag)
			}
		}
		if err != nil {
			return &finding{"truth: Lag", errorKind(err), err.Error()}
		}
	}
	return nil
}

func (w *world) wrongClient() *finding {
	for _, p := range w.processes {
		if p == nil {
			continue
		}
		if h := w.health(p); !h.OK || h.TotalLag != 0 || h.Buffered != 0 {
			return &finding{"truth: Health of an idle client", "", fmt.Sprintf("%+v", h)}
		}
		// Transactions and dead letters count too, and the explorer does not see each of their acknowledgements.
		var acked, unsure int
		w.locked(func() { acked, unsure = p.acked, p.unsure })
		if m := p.cl.Metrics(); m.SentRecords < int64(acked) || !w.program.transacts() && !w.DeadLetter && !w.retries() &&
			m.SentRecords > int64(acked+unsure) {
			return &finding{"truth: SentRecords", "", fmt.Sprintf("the metric says %d, and %d were acknowledged",
				m.SentRecords, acked)}
		}
	}
	return nil
}

func (p program) transacts() bool {
	for _, s := range p.Steps {
		switch s.How {
		case "commit", "abort", "journal.Do", "Pipe", "PipeBatches", "journal.Pipe":
			return true
		}
	}
	return false
}

// mostRequestsIn sleeps, and returns how many requests the busiest process has sent meanwhile.
func (w *world) mostRequestsIn(d time.Duration) (most int64) {
	var before [len(w.processes)]int64
	for who, p := range w.processes {
		if p != nil {
			before[who] = p.requests.Load()
		}
	}
	w.sleep(d)
	for who, p := range w.processes {
		if p != nil {
			most = max(most, p.requests.Load()-before[who])
		}
	}
	return most
}

// checkIdle bounds the requests and goroutines of clients that have nothing to do.
func (w *world) checkIdle() {
	const seconds = 3
	// Each second has one fetch for each broker and at most one heartbeat. The rest is for a last commit, and for
	// UntilEnd.
	limit := int64(seconds*(4*w.brokers()+2) + 10)
	if w.retries() { // a second consumer
		limit *= 2
		if w.UntilEnd {
			limit += 10 // each call of Run joins the group of the retry topics
		}
	}
	sent := w.mostRequestsIn(seconds * sec)
	if sent > limit && w.retries() { // the last retries may have been due just then
		sent = w.mostRequestsIn(seconds * sec)
	}
	if sent > limit {
		w.fail("bounds: requests of an idle client", "", "%d in %d s, where %d would do", sent, seconds, limit)
	}
	// The brokers' goroutines for the connections count too.
	if more, limit := runtime.NumGoroutine()-w.goroutines, 150+100*w.brokers()+4*w.input.partitions; more > limit {
		w.fail("bounds: goroutines of idle clients", "", "%d more than at the start, where %d would do", more, limit)
	}
}
