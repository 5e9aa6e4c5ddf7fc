//go:build explore

package sdk

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire/record"
)

// writesLetters reports whether a way to read has the dead-letter topic.
func (s setup) writesLetters(way step) bool {
	if strings.HasPrefix(way.How, "Pipe") {
		return s.pipeLetters()
	}
	return way.runs() && s.DeadLetter
}

func (w *world) deadLetterTopic() *topic {
	week := strconv.FormatInt((7 * 24 * time.Hour).Milliseconds(), 10)
	return &topic{name: deadTopic, partitions: 1, configs: map[string]string{"retention.ms": week}}
}

// unready creates the dead-letter topic only after s.For.
func (w *world) unready(s step) {
	w.disturb(s, noBroker, func() { w.create(1, w.deadLetterTopic()) })
}

// letters returns the records of the dead-letter topic.
func (w *world) letters() []record.Record {
	if !w.DeadLetter || w.active("unready") != nil {
		return nil
	}
	all, err := w.k.Records(deadTopic, 0, 0)
	w.must("read the dead letters", err)
	return all
}

func header(of record.Record, key string) string {
	value, _ := of.Headers.Last(key)
	return string(value)
}

// readDeadLetters marks the records in the dead-letter topic as done, and returns their ids.
func (w *world) readDeadLetters() map[int]bool {
	found, all := map[int]bool{}, w.letters()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, letter := range all {
		sub, id := w.subscriptions[header(letter, consumer.HeaderDeadGroup)], idOf(letter.Value)
		if !sub.dead[id] || w.records[id].redriven {
			w.checkLetter(sub, letter)
		}
		found[id], sub.dead[id] = true, true
	}
	return found
}

// checkLetter checks that a dead letter has the bytes of its record, and an error that a handler has returned for this
// very record. world.mu is held.
func (w *world) checkLetter(sub *subscription, letter record.Record) {
	in := w.records[idOf(letter.Value)]
	why := header(letter, consumer.HeaderDeadMessage)
	w.result.reached["check: a dead letter has a reason"]++
	if strings.Contains(why, errDown.Error()) {
		w.failLocked("safety: an outage makes a dead letter", "", "%v", in)
	}
	own := func(reason string) bool { return strings.Contains(why, reason) }
	if !slices.ContainsFunc(sub.reasons[in.id], own) {
		w.failLocked("safety: a dead letter has no reason of its own", numbers.ReplaceAllString(why, "N"),
			"%v has failed with %q, and its letter says %q", in, sub.reasons[in.id], why)
	}
	if wrong := w.changed(in, letter.Key, letter.Value, header(letter, idHeader), 0); wrong != "" {
		w.failLocked("safety: a dead letter is not its record", wrong, "that of %v", in)
	}
}

// failed notes an error that was returned for a record. world.mu is held.
func (r *reader) failed(id int, err error) {
	text := err.Error()
	text = text[:min(len(text), 200)] // a letter has only the start of a long error
	if !slices.Contains(r.sub.reasons[id], text) {
		r.sub.reasons[id] = append(r.sub.reasons[id], text)
	}
	delete(r.sub.sentBack, id)
	r.failing = r.failing || !consumer.IsUnavailable(err)
}

func (s *subscription) hasFailed(id int) bool { return len(s.reasons[id]) > 0 }

// intercept changes each value in a way that shows how often it ran, as decryption does.
func intercept(rec *consumer.Record) {
	rec.Value = bytes.Clone(rec.Value)
	rec.Value[len(rec.Value)-1]++
}

// matchesLetters reports whether the pattern matches the dead-letter topic, too. A program may read that topic if it
// writes no dead letters, so this needs every reader to write them.
func (w *world) matchesLetters() bool {
	other := func(s step) bool { return s.Do == "read" && !(w.reads(s.How) && w.writesLetters(s)) }
	return w.WidePattern && w.Pattern && w.DeadLetter && w.joins() && !slices.ContainsFunc(w.program.Steps, other)
}

// checkNoLetter checks that an output is no input. Otherwise each letter would fail again, without end. world.mu is
// held.
func (r *reader) checkNoLetter(s step, topic string, id int) {
	if topic == deadTopic {
		r.w.failLocked("safety: a consumer reads its own dead letters", "", "%s got that of %v", s.How, r.w.records[id])
	}
}

// redrives leaves out pipelines, whose letters may be aborted.
func (s setup) redrives() bool { return s.DeadLetter && s.commits() && !s.PipeLetters }

// redrive repairs the handlers, and sends the dead letters back: to the input, or to the retry topic of each group.
func (w *world) redrive(s step) {
	w.endOutage()
	if !w.input.exists() || w.active("unready") != nil {
		return
	}
	all := w.letters()
	groups := map[string]bool{}
	w.locked(func() {
		for _, letter := range all[w.redriven:] {
			in := w.records[idOf(letter.Value)]
			in.poison = false
			group := header(letter, consumer.HeaderDeadGroup)
			groups[group], w.subscriptions[group].sentBack[in.id] = true, true
		}
		for _, in := range w.records { // more letters may come during the call
			in.redriven = in.redriven || in.offset >= 0
		}
	})
	w.redriven = len(all)
	if s.How == "retry" && w.retries() {
		for _, group := range slices.Sorted(maps.Keys(groups)) {
			w.redriveTo(group)
		}
	} else {
		w.must("redrive", w.sendBack())
	}
	w.reach(s.Do, s.How)
}

// redriveTo follows the advice of the error if the letters are of several groups.
func (w *world) redriveTo(group string) {
	to := consumer.RedriveTo(w.stages(group)[0].topic)
	err := w.sendBack(to)
	if err != nil && strings.Contains(err.Error(), "RedriveIf") {
		own := func(letter consumer.Record) bool {
			return string(letter.Headers.Get(consumer.HeaderDeadGroup)) == group
		}
		err = w.sendBack(to, consumer.RedriveIf(own), consumer.RedriveGroup(group+"-redrive"))
	}
	w.must("redrive", err)
}

func (w *world) sendBack(opts ...consumer.RedriveOption) error {
	if w.plants("Redrive sends nothing") {
		opts = append(opts, consumer.RedriveDryRun())
	}
	return w.asOperator(time.Minute, func(ctx context.Context, cl *client.Client) error {
		result, err := consumer.Redrive(ctx, cl, deadTopic, opts...)
		w.log("Redrive: %+v, %v", result, err)
		return err
	})
}

// unredriven finds a letter that was sent back, and that its group has not got again. Other steps may skip it.
func (w *world) unredriven() (f *finding) {
	if w.From != "" || slices.ContainsFunc([]string{"seek", "add", "trim", "recreate", "expire"}, w.program.has) {
		return nil
	}
	for _, r := range w.readers() {
		w.locked(func() {
			for id := range r.sub.sentBack {
				if w.owes(r.sub, w.records[id]) && !w.program.commitsInRun() {
					f = &finding{"safety: a letter that was sent back is lost", "",
						fmt.Sprintf("%s has not got %v again", r.sub.group, w.records[id])}
				}
			}
		})
	}
	return f
}

// commitsInRun reports whether a handler of Run commits its record, and so skips those that other handlers have.
func (p program) commitsInRun() bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool {
		return s.runs() && (s.Commit == "CommitRecords" || s.Commit == "late")
	})
}
