//go:build explore

package sdk

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// stop ends the reading: by its ctx, or by an error of the next handler.
func (w *world) stop(s step) {
	r := w.reader(s.Who)
	if r == nil || !r.reading() {
		return
	}
	if s.How == "fail" {
		w.locked(func() { r.quit = true })
		return
	}
	r.stop()
	w.reach(s.Do, s.How)
}

func (w *world) failHandlers(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.failures, r.retryAfter = max(1, s.N), s.For })
	}
}

func (w *world) hangHandlers(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.hangUntil, r.hangsOneKey = time.Now().Add(s.For), s.OneKey })
		w.disturb(s, noBroker, func() {})
	}
}

// steered returns the partitions of a step that the consumer reads.
func (w *world) steered(s step) (r *reader, list []consumer.TopicPartition) {
	if r = w.reader(s.Who); r != nil {
		for _, state := range r.c.Partitions() {
			if slices.Contains(w.input.selected(s), state.TopicPartition) {
				list = append(list, state.TopicPartition)
			}
		}
	}
	return r, list
}

func (w *world) seek(s step) {
	r, list := w.steered(s)
	for _, tp := range list {
		r.expectAgain(s.How, tp, s.N) // first, because the record may come at once
		if r.c.Seek(tp, r.target(s.How, tp, int64(s.N))) == nil {
			w.reach(s.Do, s.How)
		} else {
			w.locked(func() { delete(r.sought, tp.Partition) })
		}
	}
}

// target returns the place for Seek or Add, and notes that the program wants to go there.
func (r *reader) target(how string, tp consumer.TopicPartition, offset int64) consumer.Where {
	w := r.w
	w.mu.Lock()
	defer w.mu.Unlock()
	r.sub.rewound = true
	switch log := w.input.logs[tp.Partition]; {
	case how == "end":
		r.sub.soughtEnd[tp.Partition] = true
		return consumer.Latest
	case how == "beginning" || len(log) == 0 && how == "offset":
		return consumer.Earliest
	case how == "offset":
		offset = log[int(offset)%len(log)].offset
	}
	r.sub.excuse(w.input.life, tp.Partition, offset)
	return consumer.AtOffset(offset)
}

func (w *world) pause(s step) {
	r, list := w.steered(s)
	if len(list) == 0 || r.c.Pause(list...) != nil {
		return
	}
	if w.plants("a pause has no effect") {
		_ = r.c.Resume(list...)
	}
	for _, tp := range list {
		r.paused[tp.Partition]++
		w.locked(func() { r.pausedAt[tp.Partition] = cmp.Or(r.pausedAt[tp.Partition], time.Now()) })
	}
	w.disturb(s, noBroker, func() {
		for _, tp := range list {
			r.paused[tp.Partition]--
			w.locked(func() { delete(r.pausedAt, tp.Partition) })
			if !w.plants("a pause stays") {
				_ = r.c.Resume(tp) // the group may have taken the partition, and then it is not paused any more
			}
		}
	})
}

func (w *world) remove(s step) {
	r, list := w.steered(s)
	for _, tp := range list {
		at, known := r.c.Position(tp)
		if r.c.Remove(tp) == nil {
			w.reach(s.Do)
			w.locked(func() {
				r.sub.rewound = true
				delete(r.sought, tp.Partition)
				delete(r.pausedAt, tp.Partition)
			})
		}
		if delete(r.removed, tp.Partition); known && w.input.life == 0 {
			r.removed[tp.Partition] = at.Offset
		}
	}
}

// add adds the partitions that the consumer does not read.
func (w *world) add(s step) {
	r, present := w.steered(s)
	if r == nil {
		return
	}
	for _, tp := range w.input.selected(s) {
		if slices.Contains(present, tp) {
			continue
		}
		a := consumer.Assignment{TopicPartition: tp}
		if at, known := r.removed[tp.Partition]; s.How != "default" && (s.How != "position" || known && w.input.life == 0) {
			a.Start = r.target(s.How, tp, at)
		}
		if w.must("add a partition", r.c.Add(a)) {
			w.reach(s.Do, s.How)
		}
	}
}

// resubscribe reads another topic for a while.
func (w *world) resubscribe(s step) {
	if r := w.reader(s.Who); r != nil && r.c.Subscribe(otherTopic) == nil {
		w.disturb(s, everyBroker, func() { _ = r.c.Subscribe(inputTopic) }) // it fails if the consumer was closed meanwhile
	}
}

func (w *world) commit(s step) {
	if r := w.reader(s.Who); r != nil {
		ctx, cancel := context.WithTimeout(w.ctx, sec)
		defer cancel()
		if r.c.Commit(ctx) == nil {
			w.reach(s.Do)
		}
	}
}

// resumeWork is the end of the steps. Handlers become quick, and every consumer and group reads all its partitions
// again.
func (w *world) resumeWork() {
	w.log("the disturbances are over")
	w.locked(func() { w.calm = true })
	for who := range w.processes {
		r, sub := w.reader(who), w.subscriptions[w.subscriptionName(who)]
		orphaned := r == nil && sub != nil && w.hasGroup() && len(w.readersOf(sub)) == 0
		if w.retries() && (orphaned || r != nil && !r.way.runs()) {
			w.read(step{Who: who, How: "Run"}) // nothing else reads the retry topic
		} else if orphaned && w.matchesLetters() {
			w.read(step{Who: who, How: "Run"})
		} else if orphaned {
			w.read(step{Who: who, How: ways[0]})
		} else if r != nil && (!r.reading() || w.program.has("return")) {
			w.read(r.way)
		} else if r != nil {
			w.locked(func() { r.quit = false })
		}
		if w.assigns() {
			w.add(step{Who: who, Do: "add", How: "default", All: true})
		}
	}
}

func (w *world) readers() (list []*reader) {
	for who := range w.processes {
		if r := w.reader(who); r != nil {
			list = append(list, r)
		}
	}
	return list
}

func (w *world) readersOf(sub *subscription) []*reader {
	return slices.DeleteFunc(w.readers(), func(r *reader) bool { return r.sub != sub })
}
