package machine

import "slices"

// Tasks of earlier releases may share the group, or take a task over. The first release does not sort, and the next one
// keeps the order of each writer. Each refuses a commit that it could not continue, so a task makes none while one of
// them is there. The notes of the last commits say who is; see run/mixed_versions.go.

// Sorted returns the repartition topics that this program sorts. The tasks topic is among them if a record may overtake
// another of its writer, in any topic.
func (l *Layout) Sorted() (topics []string) {
	for _, f := range l.Plan.Inputs {
		if l.sorts(f) {
			topics = append(topics, f.Topic)
		}
	}
	hasQueues := func(f *Feed) bool { return f.stage.Ordered || l.marked(f) || l.sortsAlone(f) }
	if !l.Plan.ArrivalOrder && slices.ContainsFunc(l.Plan.Inputs, hasQueues) {
		topics = append(topics, l.Plan.TasksTopic())
	}
	return topics
}

// Sorts reports whether a topic is Sorted in the program that has made the commit.
func (m Metadata) Sorts(topic string) bool { return len(m.notes[turnNote+topic]) > 0 }

// sorts reports whether the records of a repartition topic are sorted now.
func (t *Task) sorts(f *Feed) bool { return t.layout.sorts(f) && !t.Unsorted[f.Topic] }

// overtakes reports whether a record may now go before an earlier one of its writer.
func (t *Task) overtakes() bool {
	return !t.layout.Plan.ArrivalOrder && (len(t.Unsorted) == 0 || !t.Unsorted[t.layout.Plan.TasksTopic()])
}

// metadataVersion returns the lowest version of the task's metadata whose readers can continue its offsets.
func (t *Task) metadataVersion() string {
	version := plainVersion
	for _, in := range t.Inputs {
		text, overtaken := in.queues.Metadata(in.unprocessed().Offset)
		if text == "" { // every release can continue a plain offset
			continue
		}
		if overtaken || in.feed.Writer == nil {
			return overtakenVersion
		}
		version = scatteredVersion
	}
	return version
}
