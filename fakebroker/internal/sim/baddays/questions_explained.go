//go:build explore

package baddays

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// namedByMetrics returns the causes of waits that the metrics name.
func namedByMetrics(m client.Metrics) (causes []string) {
	for _, w := range m.Waits {
		if w.Cause != "chosen" {
			causes = append(causes, w.Cause+": "+w.Err.Error())
		}
	}
	return causes
}

// isEnd reports whether a line says that a wait is over.
func isEnd(l line) bool { return l.message == "kafka: the wait is over" }

// toExplain is the 30 s after which a wait needs its reason, and time for the SDK to notice.
const toExplain = 45 * time.Second

// wait is a time in which a key had a record, and did not move.
type wait struct{ from, to time.Duration }

// findWaits returns the waits that need a reason.
func (c *Cell) findWaits() (long []wait) {
	type unit struct {
		topic, key string
		partition  int32
	}
	units := map[unit][]*days.Record{}
	mayWait := func(rec *days.Record) bool {
		failed := c.fates[rec].failure.at
		return !c.givenUp(rec) && (failed == 0 || failed > rec.Due+time.Second)
	}
	for _, rec := range c.Run.Select(mayWait) {
		u := unit{rec.Topic, rec.Key, rec.Partition}
		units[u] = append(units[u], rec)
	}
	for _, records := range units {
		for _, rec := range records {
			if rec.Times > 0 && rec.Done < rec.Made+toExplain {
				continue
			}
			if w := c.waitOf(rec, records); w.to-w.from > toExplain+c.usualDelay() {
				long = append(long, w)
			}
		}
	}
	return long
}

// waitOf returns the time from a record's arrival until any record of its key has moved. If the record has failed,
// the wait also ends with the last of the failures that follow.
func (c *Cell) waitOf(rec *days.Record, ofKey []*days.Record) wait {
	w := wait{rec.Due, c.Run.Ended + 2*time.Minute}
	if c.day.is("blackout", "new_ca") {
		w.from = rec.Made // the consumer cannot know that nothing was written
	}
	for _, other := range ofKey {
		for _, moved := range []time.Duration{other.Done, c.fates[other].dead, c.fates[other].parked} {
			if moved > w.from || (moved > 0 && other == rec) {
				w.to = min(w.to, moved)
			}
		}
	}
	if last := c.fates[rec].failure.at; last > 0 {
		for _, other := range ofKey {
			if failed := c.fates[other].failure.at; failed < w.to {
				last = max(last, failed)
			}
		}
		w.to = min(w.to, last)
	}
	return w
}

// unexplained returns the first moment of the trouble at which work has waited for long, and no process explains it.
// After a process has started or stopped, or has taken partitions over from another, the wait begins again.
func (c *Cell) unexplained(explains func(*process, sample) bool) (at time.Duration, found bool) {
	for _, moment := range c.costs {
		now, since := moment.at, moment.at-toExplain
		waiting := slices.ContainsFunc(c.waits, func(w wait) bool {
			return w.from+c.usualDelay() < since && now+slack < w.to
		})
		recent := func(t time.Duration) bool { return since-handover < t && t <= now }
		tookOver := func(l line) bool {
			return since < l.at && l.at <= now && strings.HasSuffix(l.message, "got partitions")
		}
		changed := slices.ContainsFunc(c.processes, func(p *process) bool {
			successorBegins := p != c.processes[0] && slices.ContainsFunc(p.log, tookOver)
			return recent(p.Started) || recent(p.Stopped) || successorBegins
		})
		if !waiting || changed || now > c.Run.Ended {
			continue
		}
		sampled, explained := false, false
		for _, p := range c.processes {
			if i := slices.IndexFunc(p.samples, func(s sample) bool { return s.at == now }); i >= 0 {
				sampled = true
				explained = explained || explains(p, p.samples[i])
			}
		}
		if sampled && !explained {
			return now, true
		}
	}
	return 0, false
}

// namesCause reports whether a text has the error of the day. Some days have none.
func (c *Cell) namesCause(text string) bool {
	has := func(cause string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(cause)) }
	noMarker := c.day.is("too_few_replicas", "no_leader", "no_leader_at_start", "full_disk")
	if noMarker && has("CONCURRENT_TRANSACTIONS") { // all that a coordinator says while it cannot write a marker
		return true
	}
	return len(c.day.Errors) == 0 || slices.ContainsFunc(c.day.Errors, has)
}

func (c *Cell) silentLog() string {
	p := &c.program
	subjects := present(slices.Concat(p.topics, []string{p.output, group, "broker"}))
	at, found := c.unexplained(func(p *process, s sample) bool {
		return slices.ContainsFunc(p.warnings(), func(l line) bool {
			text := l.String()
			namesWork := slices.ContainsFunc(subjects, func(name string) bool { return strings.Contains(text, name) })
			return c.Run.Began <= l.at && l.at <= s.at && namesWork && c.namesCause(text)
		})
	})
	if !found {
		return ""
	}
	return fmt.Sprintf("work waits at %s, and no warning has named it with one of %q", clock(at), c.day.Errors)
}

// unnamedRecord takes the first output that another key has held back for 30 s. By then, a warning must have named a
// record of its partition.
func (c *Cell) unnamedRecord() string {
	const promised = 30 * time.Second
	if !c.program.holds || !c.day.is("poison_record", "hung_call", "hot_key") {
		return ""
	}
	held := c.Run.Select(func(rec *days.Record) bool { return c.lateUntouched(rec) && rec.Done > rec.Due+promised })
	if len(held) == 0 {
		return ""
	}
	first := held[0]
	name := fmt.Sprintf("%s-%d offset ", first.Topic, first.Partition)
	namesRecord := func(l line) bool { return l.at <= first.Due+promised && strings.Contains(l.String(), name) }
	for _, p := range c.processes {
		if slices.ContainsFunc(p.warnings(), namesRecord) {
			return ""
		}
	}
	return describe(held, "are held back, and no warning has named the record before them in time")
}

func (c *Cell) silentMetrics() string {
	at, found := c.unexplained(func(_ *process, s sample) bool {
		return slices.ContainsFunc(namedByMetrics(s.metrics), c.namesCause)
	})
	if !found {
		return ""
	}
	return fmt.Sprintf("work waits at %s, and no metric names one of %q", clock(at), c.day.Errors)
}

// uncounted spares records that were written after their caller had given up.
func (c *Cell) uncounted() string {
	counted := int64(0)
	for _, p := range c.processes {
		counted += p.final.SendErrors
	}
	failed := c.Run.Select(func(rec *days.Record) bool { return rec.Times == 0 && c.fates[rec].failure.at > 0 })
	counts := !c.program.transacts || c.program.name == "writer"
	if !counts || counted >= int64(len(failed)) {
		return ""
	}
	return describe(failed, fmt.Sprint("have failed, and SendErrors is ", counted))
}

// errors returns what the calls of a process have returned, the one that has ended it included.
func (p *process) errors() []failure {
	if p.Err == nil || errors.Is(p.Err, errNotLive) {
		return p.failures
	}
	return append(slices.Clone(p.failures), failure{p.Stopped, p.Err})
}

// bareError spares calls that give up before the protocol has noticed a change.
func (c *Cell) bareError() string {
	for _, p := range c.processes {
		for _, f := range p.errors() {
			if c.settled(f.at) == f.at && !c.namesCause(f.err.Error()) {
				return fmt.Sprintf("an error at %s has none of %q: %v", clock(f.at), c.day.Errors, f.err)
			}
		}
	}
	return ""
}

// wrongSetup matches the texts that send their reader to change the setup.
var wrongSetup = regexp.MustCompile(`UNKNOWN_TOPIC_OR_PARTITION|\w+_AUTH\w+_FAILED|advertised\.listeners`)

// misleading finds a client that blames the setup, although that has worked, and is not the trouble of the day.
func (c *Cell) misleading() string {
	for _, p := range c.processes {
		said := slices.Clone(p.errors())
		for _, l := range p.warnings() {
			said = append(said, failure{l.at, errors.New(l.String())})
		}
		for _, f := range said {
			blamed := wrongSetup.FindString(f.err.Error())
			worked := p.connected > 0 && p.connected < min(f.at, c.Run.Began)
			right := len(c.day.Errors) > 0 && c.namesCause(blamed)
			if blamed != "" && worked && !right {
				return fmt.Sprintf("at %s: %v", clock(f.at), f.err)
			}
		}
	}
	return ""
}

// noEnd expects a line from a process that has seen the last wait end.
func (c *Cell) noEnd() string {
	if len(c.waits) == 0 {
		return ""
	}
	end := slices.MaxFunc(c.waits, func(a, b wait) int { return cmp.Compare(a.to, b.to) }).to
	if end > c.Run.Ended+90*time.Second {
		return "" // healed finds that
	}
	for _, p := range c.processes {
		// Shorter waits may follow the last long one, until a deploy stops the process.
		waitsLater := func(s sample) bool { return s.at > end && len(namedByMetrics(s.metrics)) > 0 }
		goesOn := p.Stopped < c.Run.Ended && slices.ContainsFunc(p.samples, waitsLater)
		// If many sends miss their deadline, chance gives one key a long series of them. Its end is not that of the trouble.
		failsLater := func(f failure) bool { return f.at > end }
		saysWait := func(l line) bool { return l.message == "kafka: work waits" }
		onlyFails := slices.ContainsFunc(p.errors(), failsLater) && !slices.ContainsFunc(p.log, saysWait)

		seen := p.Started < end-2*time.Minute && p.Stopped > end+20*time.Second && !goesOn && !onlyFails
		if seen && !slices.ContainsFunc(p.log, func(l line) bool { return isEnd(l) && l.at > end-2*time.Minute }) {
			return fmt.Sprintf("work has waited until %s, and process %d has not logged the end", clock(end), p.number)
		}
	}
	return ""
}
