//go:build explore

package baddays

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
)

// check is a question, or a part of one.
type check struct {
	name string
	ask  func(*Cell) string // returns why the cell fails, or ""
}

var checks = []check{
	{"whole.lost", (*Cell).lost},
	{"whole.repeated", (*Cell).repeated},
	{"whole.dead", (*Cell).goodDeadLetters},
	{"whole.reported", (*Cell).unreported},
	{"contained", (*Cell).spread},
	{"contained.partition", (*Cell).spreadToOtherPartitions},
	{"explained.record", (*Cell).unnamedRecord},
	{"explained.log", (*Cell).silentLog},
	{"explained.metric", (*Cell).silentMetrics},
	{"explained.count", (*Cell).uncounted},
	{"explained.error", (*Cell).bareError},
	{"explained.truly", (*Cell).misleading},
	{"explained.end", (*Cell).noEnd},
	{"quiet", (*Cell).noisy},
	{"probed.live", (*Cell).wrongLiveness},
	{"probed.ready", (*Cell).wrongReadiness},
	{"healed", (*Cell).unhealed},
	{"cheap", (*Cell).costly},
}

// describe names the first of some records.
func describe(records []*days.Record, what string) string {
	if len(records) == 0 {
		return ""
	}
	rec := records[0]
	return fmt.Sprintf("%d records %s; the first is %s (%s, %s-%d), due at %s and done at %s",
		len(records), what, rec.ID, rec.Key, rec.Topic, rec.Partition, clock(rec.Due), clock(rec.Done))
}

// givenUp reports whether Kafka has deleted a record, or a share group has dropped it as its handler wished.
func (c *Cell) givenUp(rec *days.Record) bool {
	f := c.fates[rec]
	return rec.Deleted || (c.program.member == inShareGroup && rec.Times == 0 && f.permanent && f.dead == 0)
}

func (c *Cell) lost() string {
	return describe(c.Run.Select(func(rec *days.Record) bool { return c.open(rec) && !c.givenUp(rec) }), "are lost")
}

// repeated allows a group to repeat records after a trouble that can keep it from committing them.
func (c *Cell) repeated() string {
	calm := c.day.is("good_day", "quiet_week", "missing_topic", "new_partitions", "large_records")
	once := c.program.once || (calm && c.program.member != alone)
	return describe(c.Run.Select(func(rec *days.Record) bool {
		if errors.Is(c.fates[rec].failure.err, producer.ErrNotWritten) {
			return rec.Times > 0 // its caller may send it again
		}
		return once && rec.Times > 1
	}), "are repeated")
}

// goodDeadLetters has the default limit: ten records a minute. Each process has a limit of its own, and a breaker that lets
// ten records pass before it opens.
func (c *Cell) goodDeadLetters() string {
	limit := 10 * (2*len(c.processes) + int(days.Length/time.Minute))
	if !c.day.is("database_down", "database_slow") {
		limit = 0
	}
	good := c.Run.Select(func(rec *days.Record) bool { return c.fates[rec].dead > 0 && !c.fates[rec].bad })
	if len(good) <= limit {
		return ""
	}
	return describe(good, fmt.Sprint("are good dead letters, and the limit is ", limit))
}

// unreported looks for the count in the warnings of one kind: as their number, or as the sum of an attribute.
func (c *Cell) unreported() string {
	// A stream may have read a record before it was deleted, and finish it from a repartition topic.
	gone := c.Run.Select(func(rec *days.Record) bool { return c.givenUp(rec) && rec.Times == 0 })
	sums := map[string]int{}
	for _, p := range c.processes {
		for _, l := range p.warnings() {
			sums[l.cause()]++
			for _, a := range l.attrs {
				if a.Value.Kind() == slog.KindInt64 && a.Key != "waits" { // those could have that sum by chance
					sums[l.cause()+a.Key] += int(a.Value.Int64())
				}
			}
		}
	}
	for _, sum := range sums {
		if sum == len(gone) {
			return ""
		}
	}
	return describe(gone, "were deleted or given up by Kafka, and no warning has that count")
}

// slack is the delay that a record may have on top of the usual one.
const slack = 10 * time.Second

// handover is how long a group may take to move a partition: a heartbeat of each member, and a commit.
const handover = 15 * time.Second

func (c *Cell) usualDelay() time.Duration { return c.program.every + c.program.usualDelay }

// settled returns when the protocol's timeouts have passed for whatever has changed shortly before or after t. If
// nothing has, it returns t.
func (c *Cell) settled(t time.Duration) time.Duration {
	changes := []time.Duration{c.Run.Began, c.Run.Ended}
	if c.day.Deploy {
		changes = append(changes, c.Run.Began+days.DeployAfter, c.Run.Began+days.DeployAfter+days.Overlap)
	}
	settled := t
	for _, p := range c.processes {
		if cure := p.Err != nil && c.day.is("hung_call"); cure && p.Stopped <= t+c.usualDelay()+slack {
			settled = max(settled, p.Stopped+restartDelay+handover)
		}
	}
	for _, change := range changes {
		if change <= t+c.usualDelay()+slack {
			settled = max(settled, change+c.day.Timeout+handover)
		}
	}
	return settled
}

// late reports whether a record was not done in the usual time from then on. A call may fail before that.
func (c *Cell) late(rec *days.Record, from time.Duration) bool {
	if rec.Times == 0 {
		mayFail := from > rec.Due && (len(c.day.Errors) > 0 || c.day.is("service_killed"))
		return c.fates[rec].failure.at == 0 || !mayFail
	}
	return rec.Done > from+c.usualDelay()+slack
}

func (c *Cell) spread() string {
	return describe(c.Run.Select(c.lateUntouched), "are late, although the trouble does not touch them")
}

func (c *Cell) touched(rec *days.Record) bool {
	return rec.Deleted || (c.day.Touches != nil && c.day.Touches(c.Run, rec))
}

func (c *Cell) lateUntouched(rec *days.Record) bool {
	return !c.touched(rec) && rec.Made < c.Run.Ended && c.late(rec, c.settled(rec.Due))
}

// spreadToOtherPartitions limits the exemption of a program that holds output back. Such a program reads one topic.
func (c *Cell) spreadToOtherPartitions() string {
	if !c.program.holds {
		return ""
	}
	troubled := map[int32]bool{}
	for _, rec := range c.Run.Select(c.touched) {
		troubled[rec.Partition] = true
	}
	late := c.Run.Select(func(rec *days.Record) bool { return !troubled[rec.Partition] && c.lateUntouched(rec) })
	return describe(late, "are late, although the trouble does not touch their partitions")
}

func (c *Cell) unhealed() string {
	healed := c.Run.Ended + time.Minute
	if slices.ContainsFunc(c.processes, func(p *process) bool { return p.Err != nil && p.Stopped > healed }) {
		return "" // explained.error reads it
	}
	late := c.Run.Select(func(rec *days.Record) bool { return rec.Made > healed && c.late(rec, rec.Due) })
	return describe(late, "are late, over a minute after the trouble")
}

func (p *process) warnings() []line {
	return slices.DeleteFunc(slices.Clone(p.log), func(l line) bool { return l.level < slog.LevelWarn })
}

var digits = regexp.MustCompile(`\d+`)

// cause is the same for lines that differ only in their partitions, records and times.
func (l line) cause() string {
	cause := digits.ReplaceAllString(l.message, "")
	for _, a := range l.attrs {
		if a.Key == "cause" || a.Key == "role" {
			cause += " " + digits.ReplaceAllString(a.Value.String(), "")
		}
	}
	return cause
}

// noisy allows a quarter of a minute for the jitter of lines that come twice a minute.
func (c *Cell) noisy() string {
	for _, p := range c.processes {
		earlier := map[string][]time.Duration{}
		for _, l := range p.warnings() {
			if c.day.is("good_day") {
				return fmt.Sprintf("a warning on a good day, at %s: %s", clock(l.at), l)
			}
			times := earlier[l.cause()]
			if n := len(times); n >= 2 && l.at-times[n-2] < 45*time.Second {
				return fmt.Sprintf("the third warning of its kind since %s, at %s: %s", clock(times[n-2]), clock(l.at), l)
			}
			earlier[l.cause()] = append(times, l.at)
		}
	}
	return ""
}

// wrongLiveness expects a restart to help only with a call that hangs.
func (c *Cell) wrongLiveness() string {
	helps := c.day.is("hung_call")
	for _, p := range c.processes {
		for _, s := range p.samples {
			switch {
			case !s.live && !helps:
				return fmt.Sprintf("process %d fails at %s, and a restart does not help", p.number, clock(s.at))
			case s.live && helps && s.idle > 4*time.Minute:
				return fmt.Sprintf("process %d passes at %s, and has done nothing for %s", p.number, clock(s.at), clock(s.idle))
			}
		}
	}
	return ""
}

// failureThreshold is how many probes in a row must fail before Kubernetes acts.
const failureThreshold = 3

// wrongReadiness expects a failure if no broker responds, or if a consumer cannot read.
func (c *Cell) wrongReadiness() string {
	consumes := !c.program.produces
	outside := c.program.member != alone && c.day.is("no_coordinator", "no_coordinator_at_start")
	must := outside || c.day.is("blackout", "new_ca", "expired_login")
	may := must || (consumes && c.day.is("lost_right", "missing_topic", "hung_call"))
	for _, p := range c.processes {
		failures := 0
		for _, s := range p.samples {
			// The response to a probe takes up to 30 s.
			troubled := s.at > c.Run.Began-30*time.Second && s.at < c.Run.Ended+time.Minute
			excused := (may && troubled) || c.settled(s.at) > s.at
			lasting := s.at > max(c.Run.Began, p.Started)+2*time.Minute && s.at < c.Run.Ended-30*time.Second
			unable := must && lasting && s.idle > time.Minute
			failures++
			if s.ready || excused {
				failures = 0
			}
			switch {
			case failures == failureThreshold:
				return fmt.Sprintf("process %d is not ready at %s: %s", p.number, clock(s.at), s.problems)
			case s.ready && unable:
				return fmt.Sprintf("process %d is ready at %s, and cannot do its work", p.number, clock(s.at))
			}
		}
	}
	return ""
}

// The limits of production.md.
const (
	maxBuffered = 33 << 20
	maxFetched  = 4 * 50 << 20
)

// costly compares the allocations for each attempt with those for a record in the last minute of traffic. Both include
// those of the broker, and of the producer that writes the traffic. So its retries are attempts too: otherwise their
// cost would fall to a program that has nothing to do, since no record reaches it.
func (c *Cell) costly() string {
	for _, p := range c.processes {
		for _, s := range p.samples {
			if m := s.metrics; m.BufferedBytes > maxBuffered || m.BudgetUsed > maxBuffered+maxFetched {
				return fmt.Sprintf("%d bytes are buffered at %s, and %d in use", m.BufferedBytes, clock(s.at), m.BudgetUsed)
			}
		}
	}
	spent, records := c.costBetween(c.Run.Ended+time.Minute, c.Run.Ended+2*time.Minute)
	usual := spent.allocations / records

	spent, records = c.costBetween(c.Run.Began, c.Run.Ended)
	attempts := max(records, spent.attempts) + spent.retries
	for _, p := range c.processes {
		attempts += p.requests(c.Run.Ended) - p.requests(c.Run.Began)
	}
	if each := spent.allocations / attempts; each > 3*usual {
		return fmt.Sprintf("an attempt takes %d allocations, and a record usually %d", each, usual)
	}
	return ""
}

// costBetween returns the allocations of that time, and its records.
func (c *Cell) costBetween(from, to time.Duration) (spent cost, records int64) {
	at := func(t time.Duration) cost {
		return c.costs[slices.IndexFunc(c.costs, func(k cost) bool { return k.at > t-Interval })]
	}
	first, last := at(from), at(to)
	for _, rec := range c.Run.Records {
		if first.at < rec.Made && rec.Made < last.at {
			records++
		}
	}
	return cost{
		allocations: last.allocations - first.allocations,
		attempts:    last.attempts - first.attempts,
		retries:     last.retries - first.retries,
	}, records
}

// requests returns how many the process has sent up to that time. A connection costs about as much as ten.
func (p *process) requests(until time.Duration) (n int64) {
	count := func(m client.Metrics) int64 { return m.Requests + 10*m.Dials }
	if p.Stopped <= until {
		return count(p.final)
	}
	for _, s := range p.samples {
		if s.at <= until {
			n = max(n, count(s.metrics))
		}
	}
	return n
}
