package waits

import (
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Chosen is the cause of a wait that the program wants, such as a pause. It is never logged.
const Chosen = "chosen"

// MissingTopic is the cause of a wait for a topic that does not exist.
const MissingTopic = "UNKNOWN_TOPIC_OR_PARTITION"

const (
	// logAfter is longer than a rebalance, a leader election, or the loading of a coordinator on a good day.
	logAfter = 15 * time.Second
	// repeatEvery is the interval of the lines about something that lasts.
	repeatEvery = time.Minute
	// minimumGap is the least time between two lines about one cause, also if it comes and goes.
	minimumGap = repeatEvery / 2
	// overAfter is how long a cause has to be absent. A new attempt is not listed before listAfter.
	overAfter = listAfter + 2*time.Second
)

// Log writes the lines about waits, and limits other warnings that may repeat. Set its fields before the first use.
type Log struct {
	To *slog.Logger
	// SimilarTopic returns the name that was probably meant, or "". It may send a request.
	SimilarTopic func(name string) string

	causes map[string]*cause // belongs to the caller of Update

	mu       sync.Mutex
	warnings map[warningKey]*warning
}

// cause is what the log has said about one cause.
type cause struct {
	began, lastSeen time.Time // zero once its end is logged
	loggedAt        time.Time
	units           []unit // at lastSeen
}

// due reports whether a wait is worth a line. A wrong address, login, ACL or topic name is the usual mistake of a first
// start, so those come at once.
func due(w *Wait, now time.Time) bool {
	switch w.Cause {
	case "connection", "login", "tls", "TOPIC_AUTHORIZATION_FAILED", MissingTopic:
		return true
	}
	return now.Sub(w.Since) >= logAfter
}

// Update logs one line when a cause begins, one each minute, and one at its end. list is the result of Table.List.
// Only one goroutine may call it.
func (l *Log) Update(now time.Time, list []Wait) {
	byCause, waiting := map[string][]Wait{}, map[unit]bool{}
	for _, w := range list {
		if w.Cause != Chosen {
			waiting[w.unit()] = waiting[w.unit()] || due(&w, now)
			byCause[w.Cause] = append(byCause[w.Cause], w)
		}
	}
	for name, waits := range byCause {
		if l.causes[name] == nil && due(&waits[0], now) {
			if l.causes == nil {
				l.causes = map[string]*cause{}
			}
			l.causes[name] = &cause{}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(l.causes)) {
		l.updateCause(now, name, byCause[name], waiting)
	}
	l.Flush(now.Add(-repeatEvery))
}

// updateCause writes the line about one cause, if one is due. waiting has the units that any line is about.
func (l *Log) updateCause(now time.Time, name string, waits []Wait, waiting map[unit]bool) {
	c := l.causes[name]
	logged, quiet := !c.began.IsZero(), now.Sub(c.loggedAt)
	if len(waits) > 0 {
		c.lastSeen = now
		c.units = c.units[:0]
		for _, w := range waits {
			c.units = append(c.units, w.unit())
		}
	}

	switch {
	case quiet <= minimumGap:
	case len(waits) > 0 && due(&waits[0], now):
		if !logged {
			c.began = waits[0].Since
		}
		if !logged || quiet >= repeatEvery {
			c.loggedAt = now
			l.To.Warn("kafka: work waits", l.describe(now, waits)...)
		}
	case !logged:
		delete(l.causes, name)
	case now.Sub(c.lastSeen) < overAfter:
	case slices.ContainsFunc(c.units, func(u unit) bool { return waiting[u] }):
		delete(l.causes, name) // the work still waits, and the end of its new cause is the end of this one
	default:
		l.To.Warn("kafka: the wait is over", "cause", name, "for", c.lastSeen.Sub(c.began).Round(time.Second))
		*c = cause{loggedAt: now}
	}
}

// describe returns the attributes of a line about the waits of one cause. The error is that of the oldest.
func (l *Log) describe(now time.Time, waits []Wait) []any {
	oldest := &waits[0]
	args := []any{"cause", oldest.Cause, "for", now.Sub(oldest.Since).Round(time.Second), "waits", len(waits)}
	list := func(key string, of func(Wait) string) {
		if names := distinct(waits, of); names != "" {
			args = append(args, key, names)
		}
	}
	list("role", func(w Wait) string { return w.Role })
	list("group", func(w Wait) string { return w.Group })
	list("topics", func(w Wait) string { return w.Topic })
	list("partitions", func(w Wait) string {
		if w.Topic == "" || w.Partition < 0 {
			return ""
		}
		return w.Topic + "-" + strconv.Itoa(int(w.Partition))
	})
	list("broker", func(w Wait) string { return w.Broker })
	args = append(args, "error", oldest.Err)

	hint := oldest.Hint
	if oldest.Cause == MissingTopic && oldest.Topic != "" {
		if other := l.SimilarTopic(oldest.Topic); other != "" {
			hint = "did you mean " + other + "?"
		}
	}
	if !strings.Contains(oldest.Err.Error(), hint) {
		args = append(args, "hint", hint)
	}
	return args
}

// distinct names the first few values that are not empty, and counts the others.
func distinct(waits []Wait, of func(Wait) string) string {
	const most = 5
	set := map[string]bool{}
	for _, w := range waits {
		set[of(w)] = true
	}
	delete(set, "")

	names := slices.Sorted(maps.Keys(set))
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:most], ", ") + " and " + strconv.Itoa(len(names)-most) + " more"
}

// warningKey tells warnings apart: by their message, and the value of their first attribute.
type warningKey struct{ message, subject string }

// warning has what happened since a warning was last logged.
type warning struct {
	loggedAt time.Time
	records  int
	args     []any // of the latest
}

// Warn logs a warning at once, unless the same one was logged within a minute. If it is about records, the next line
// counts them all. That line comes after the minute, also if the warning does not come again.
func (l *Log) Warn(now time.Time, records int, message string, args []any) {
	key := warningKey{message: message}
	if len(args) > 1 {
		key.subject, _ = args[1].(string)
	}

	l.mu.Lock()
	w, limited := l.warnings[key]
	if limited {
		w.records += records
		w.args = args
	} else {
		if l.warnings == nil {
			l.warnings = map[warningKey]*warning{}
		}
		l.warnings[key] = &warning{loggedAt: now}
	}
	l.mu.Unlock()

	if !limited {
		l.write(message, warning{records: records, args: args})
	}
}

// Flush logs the records that were counted since a line at or before limit, and forgets the other such lines.
func (l *Log) Flush(limit time.Time) {
	type line struct {
		key warningKey
		warning
	}
	var lines []line

	l.mu.Lock()
	for key, w := range l.warnings {
		switch {
		case w.loggedAt.After(limit):
		case w.records > 0:
			lines = append(lines, line{key, *w})
			*w = warning{loggedAt: limit.Add(repeatEvery)}
		default:
			delete(l.warnings, key)
		}
	}
	l.mu.Unlock()

	slices.SortFunc(lines, func(a, b line) int {
		return strings.Compare(a.key.message+a.key.subject, b.key.message+b.key.subject)
	})
	for _, x := range lines {
		l.write(x.key.message, x.warning)
	}
}

func (l *Log) write(message string, w warning) {
	if w.records > 0 {
		w.args = append(slices.Clip(w.args), "records", w.records)
	}
	l.To.Warn(message, w.args...)
}
