//go:build explore

package sdk

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
)

// A Seek is obeyed: the first good record from its place on comes again, even if it was handled before.

// expectAgain notes the record that a Seek has requested. It replaces that of an earlier Seek.
func (r *reader) expectAgain(how string, tp consumer.TopicPartition, n int) {
	w := r.w
	leaving := slices.ContainsFunc(r.c.Membership().Claims, func(cl consumer.ClaimInfo) bool {
		return cl.TopicPartition == tp && cl.State != "reading"
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(r.sought, tp.Partition)
	log := w.input.logs[tp.Partition]
	if how == "end" || leaving || len(log) == 0 || w.program.reads("journal.Pipe") { // the journal has its own positions
		return
	}
	if how == "offset" {
		log = log[n%len(log):]
	}
	if i := slices.IndexFunc(log, func(in *input) bool { return !in.poison && !in.aborted }); i >= 0 {
		r.sought[tp.Partition] = log[i]
	}
}

// unsought finds a record that a Seek has requested, that is still in its topic, and that has not come since.
func (w *world) unsought() (f *finding) {
	for _, r := range w.readers() {
		for partition := range int32(w.input.partitions) {
			var in *input
			w.locked(func() { in = r.sought[partition] })
			if in == nil || in.life != w.input.life {
				continue
			}
			if o, err := w.k.Offsets(inputTopic, partition); err == nil && o.LogStart <= in.offset {
				f = &finding{"safety: a Seek is not obeyed", r.way.How, fmt.Sprintf("%v has not come again", in)}
			}
		}
	}
	return f
}
