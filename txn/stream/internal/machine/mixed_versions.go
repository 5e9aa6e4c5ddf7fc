package machine

import "slices"

// Tasks of other versions may share the group, or take a task over. Earlier releases sort a topic only while the notes
// of all tasks say so, and each release refuses a commit that it could not continue.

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
