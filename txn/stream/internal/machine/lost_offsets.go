package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
)

// The offsets of a group that is not used expire all together, and the notes with them. The state stays. So do the last
// processed records of the repartition topics, which are only trimmed now and then.

// ExpiryError is the error for state without offsets, to which the inputs would be added again. rows says how many it has.
func (p *Plan) ExpiryError(rows string) error {
	offsets := "set the group's offsets of the inputs to where it has stopped"
	if topics := p.Repartitions(); len(topics) > 0 {
		offsets += fmt.Sprintf(", and those of the repartition topics %q to their ends", topics)
	}
	return fmt.Errorf("its changelogs have %s rows, but the group %q has no offsets, so records would count twice. "+
		"The group was deleted, or was not used for offsets.retention.minutes. Reset the application with %s. "+
		"Or, if it had no lag at its stop, %s", rows, p.App, p.ResetCommand(), offsets)
}

// ForgottenRepartitions returns a task's partitions of repartition topics that have no offset, if its other offsets
// were set from outside. The task will read them from their start.
func (l *Layout) ForgottenRepartitions(task int32, committed Offsets) (list []client.TopicPartition) {
	hasCommitted := committed[l.Partitions(task)[0]].Metadata != ""
	if hasCommitted || len(committed) == 0 {
		return nil
	}
	for _, o := range committed {
		if _, isTakeover := JavaMetadata(o.Metadata); isTakeover { // the repartition topic is new
			return nil
		}
	}
	for _, topic := range l.Plan.Repartitions() {
		tp := client.TopicPartition{Topic: topic, Partition: task}
		if _, has := committed[tp]; !has && task < l.Topics[topic].Partitions {
			list = append(list, tp)
		}
	}
	return list
}
