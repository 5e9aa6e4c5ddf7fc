//go:build explore

package sdk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
)

// watch has the checks that hold at any time, also during disturbances.
func (w *world) watch() {
	for _, p := range w.processes {
		if p != nil {
			w.watchRequests(p)
			w.watchEvents(p)
		}
	}
	for _, r := range w.readers() {
		states := slices.DeleteFunc(r.c.Partitions(), func(s consumer.PartitionState) bool { return s.Topic != inputTopic })
		w.watchSkips(r.sub)
		if held := w.watchHolds(r, states); held != nil {
			w.watchHealth(r, held)
		}
		w.watchLag(r, states)
		w.watchMemory(r, states)
		w.watchMissingTopic(r)
		w.watchMissingWork(r)
		w.watchFalseAlarm(r)
		w.watchHungHandler(r)
		w.watchRebalance(r, states)
		w.watchRetries(r)
		w.watchHeap(r)
	}
}

// busyWatch is what a process had done at the last look.
type busyWatch struct {
	at             time.Time
	requests       int64
	done, suspects int
}

// watchRequests finds requests in a loop without a pause. A round trip takes 2 ms, so such a loop makes 500 a second.
func (w *world) watchRequests(p *process) {
	now := busyWatch{at: time.Now(), requests: p.requests.Load()}
	w.locked(func() { now.done = p.done })
	if w.program.has("stream") { // a large transaction needs many requests before it is done
		now.done += int(p.cl.Metrics().SentRecords)
	}
	rate := float64(now.requests-p.busy.requests) / now.at.Sub(p.busy.at).Seconds()
	if rate > 150 && now.done == p.busy.done {
		now.suspects = p.busy.suspects + 1
	}
	if p.busy = now; now.suspects == 3 {
		w.fail("bounds: requests without a pause", "", "%s sends %.0f requests a second, and does no work",
			clientID(p.who), rate)
	}
}

// watchSkips checks that each jump of a position has a warning.
func (w *world) watchSkips(s *subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ; len(s.skips) > 0 && time.Since(s.skips[0].at) >= sec; s.skips = s.skips[1:] {
		w.result.reached["check: a skip has a warning"]++
		if k := s.skips[0]; !k.p.notified(k.at.Add(-sec), k.event.TopicPartition.String()) {
			w.failLocked("silence: records are skipped", "", "%v went from %d to %d without a warning: %s",
				k.event.TopicPartition, k.event.Old.Offset, k.event.New.Offset, k.event.Reason)
		}
	}
}

// watchHolds checks that the program hears of a partition whose records wait while its handlers have nothing to do.
func (w *world) watchHolds(r *reader, states []consumer.PartitionState) (held *input) {
	reading, now := r.reading(), time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	before := r.owned
	r.owned = map[int32]time.Time{}
	for _, state := range states {
		since, known := before[state.Partition]
		busy := r.handlers > 0 || r.resting || len(r.unserved) > 0
		if !known || r.paused[state.Partition] > 0 || !reading || busy {
			since = now
		}
		r.owned[state.Partition] = since
		if now.Sub(since) < holdLimit || now.Sub(r.active) < holdLimit {
			continue
		}
		in := w.waiting(r.sub, state.Partition)
		if in == nil || now.Sub(in.at) < holdLimit || state.Position > in.offset || w.undisturbedAll() {
			continue // checkProgress has the better words for a stall that no disturbance explains
		}
		w.result.reached["check: a hold has a warning"]++
		// The log has one line a minute for each cause. That of a lost connection may be older than the fetch's wait.
		names := []string{state.TopicPartition.String(), inputTopic, r.sub.group, "role=connection"}
		if !r.p.notified(now.Add(-2*holdLimit), names...) {
			w.failLocked("silence: a partition stands still", w.disturbanceNames(),
				"%v waits for %v without a warning; the consumer has %v",
				in, holdLimit, state)
		}
		held = in
	}
	return held
}

// overdueLimit is how long a consumer may need to connect, and to see that a response takes too long.
const overdueLimit = requestTimeout + 2*recovery

// watchHealth checks that Health has a problem while a partition is held.
func (w *world) watchHealth(r *reader, held *input) {
	// Once a broker is back, a new fetch begins. On a thin link Health can report that only when it is overdue.
	recent := func(d *disturbance) bool { return d.broker != noBroker && time.Since(d.until) < overdueLimit }
	if w.active("link") != nil && slices.ContainsFunc(w.ended, recent) {
		return
	}
	h := r.c.Health()
	if len(h.Problems) > 0 {
		return
	}
	f := finding{"truth: Health has no problem while a partition stands still", w.disturbanceNames(),
		fmt.Sprintf("%v waits for %v: %+v", held, holdLimit, h)}
	w.locked(func() { w.failUnlessKnownLocked(f, known.UnreportedSeconds, time.Since(held.at).Seconds()) })
}

func (w *world) undisturbedAll() bool { return w.disturbanceNames() == "" }

// disturbanceNames lists the disturbances of the cluster that have lasted for holdLimit.
func (w *world) disturbanceNames() string {
	var names []string
	for _, d := range w.disturbances {
		if d.broker != noBroker && d.step.For-time.Until(d.until) >= holdLimit-sec {
			names = append(names, strings.TrimSpace(d.step.Do+" "+d.step.How))
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// watchLag checks that the lag includes each record that has been visible at the leader for lagLimit.
func (w *world) watchLag(r *reader, states []consumer.PartitionState) {
	for _, state := range states {
		log := w.input.logs[state.Partition]
		old := slices.IndexFunc(log, func(in *input) bool { return time.Since(in.at) < lagLimit })
		if old < 0 {
			old = len(log)
		}
		if old == 0 || state.Position < 0 || state.Position > log[old-1].offset || state.Halted != nil || w.input.life > 0 {
			continue
		}
		if leader := w.k.Leader(inputTopic, state.Partition); leader == 0 || !w.undisturbed(leader, lagLimit) {
			continue
		}
		if !w.undisturbed(state.Leader, lagLimit) {
			continue // a former leader that is split off responds as ever, and a reader leaves it only after a minute
		}
		recent := func(d *disturbance) bool { return d.step.Do == "outage" && time.Since(d.until) < lagLimit }
		if slices.ContainsFunc(w.ended, recent) {
			continue // the leader may be new
		}
		w.reach("check: the lag is up to date")
		got := int64(-1)
		for _, l := range r.p.cl.Metrics().Lag {
			if l.Topic == inputTopic && l.Partition == state.Partition {
				got = l.Lag
			}
		}
		// If the consumer has moved meanwhile, the next look decides.
		want := log[old-1].offset + 1 - state.Position - r.finishedAhead(state, log)
		if got < want && state.End >= 0 && r.isAt(state) {
			cause := "while it is fetched"
			if state.Paused || state.BufferedBytes > 0 {
				cause = "while it is not fetched"
			}
			w.fail("truth: the lag is too low", cause,
				"the metric says %d, and %d records have waited for %v; the consumer has %v",
				got, want, lagLimit, state)
		}
	}
}

// finishedAhead returns how many records after the position are no lag. The consumer must say so, and a handler must
// have finished them.
func (r *reader) finishedAhead(state consumer.PartitionState, log []*input) int64 {
	var finished int64
	r.w.locked(func() {
		for _, in := range log {
			if in.offset > state.Position && (r.sub.first[in.id] > 0 || in.poison) {
				finished++
			}
		}
	})
	return min(finished, state.End-state.Position-state.Lag())
}

func (r *reader) isAt(state consumer.PartitionState) bool {
	return slices.ContainsFunc(r.c.Partitions(), func(now consumer.PartitionState) bool {
		return now.TopicPartition == state.TopicPartition && now.Position == state.Position
	})
}

// watchMemory checks the bound on fetching ahead. Each broker may add one response to it.
func (w *world) watchMemory(r *reader, states []consumer.PartitionState) {
	if !w.Small || w.program.hasLarge() {
		return
	}
	buffered := 0
	for _, state := range states {
		buffered += state.BufferedBytes
	}
	limit := (4 + w.brokers()) * smallFetch
	if slices.ContainsFunc(w.program.Steps, func(s step) bool { return s.How == "Serve" || s.How == "journal.Pipe" }) {
		// Each partition has a handler, and the consumer fetches for a handler that would be idle.
		limit += len(states) * smallFetch
	}
	if buffered > limit {
		w.fail("bounds: fetching ahead", "", "%d bytes are buffered, with fetch.max.bytes %d", buffered, smallFetch)
	}
}

// watchMissingTopic checks that Health does not hide a topic that the cluster lacks, or a pattern without topics.
func (w *world) watchMissingTopic(r *reader) {
	w.mu.Lock()
	idle := time.Since(r.active)
	w.mu.Unlock()
	if w.input.exists() || time.Since(w.input.deleted) < staleLimit || idle < staleLimit || !r.reading() ||
		len(w.disturbances) > 1 || len(r.removed) > 0 || w.program.has("remove") || w.program.has("resubscribe") {
		return
	}
	if slices.ContainsFunc(w.ended, func(d *disturbance) bool { return d.step.Do != "recreate" && time.Since(d.until) < lagLimit }) {
		return // the client may not have reached a broker yet
	}
	w.reach("check: Health knows of a missing topic")
	name := inputTopic
	if w.Pattern && !w.assigns() && !w.shares() {
		name = w.pattern()
	}
	if h := w.health(r.p); h.OK || !strings.Contains(fmt.Sprint(h.Problems), name) {
		w.fail("truth: Health does not name a missing topic", name, "%+v", h)
	}
}

func (w *world) health(p *process) client.Health {
	ctx, cancel := context.WithTimeout(w.ctx, requestTimeout)
	defer cancel()
	return p.cl.Health(ctx)
}
