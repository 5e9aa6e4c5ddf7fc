package days

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// Output is the busiest partition of a topic that a service writes to while all is well.
type Output = fakebroker.TopicPartition

// OutputTopics returns the topics of Outputs.
func (r *Run) OutputTopics() (names []string) {
	for _, o := range r.Outputs {
		names = append(names, o.Topic)
	}
	return names
}

// written returns the partitions that the troubles of writing hit. Without an output, they hit the input.
func (r *Run) written() []Output {
	if len(r.Outputs) > 0 {
		return r.Outputs
	}
	return []Output{{Topic: cmp.Or(r.Service.Output, r.Service.Topics[0])}}
}

func lacksOutput(r *Run) string {
	if len(r.Outputs) > 0 {
		return ""
	}
	return "the service has written to no topic"
}

// otherTopics returns the topics that are neither Kafka's own nor an input. The service may have created some.
func (r *Run) otherTopics() []admin.Topic {
	topics, err := r.admin.ListTopics(r.ctx)
	r.must(err)
	return slices.DeleteFunc(topics, func(t admin.Topic) bool {
		return t.Internal || slices.Contains(r.Service.Topics, t.Name)
	})
}

func (r *Run) findOutputs() (all []Output) {
	for _, topic := range r.otherTopics() {
		busiest := Output{Topic: topic.Name}
		var most int64
		for partition := range int32(len(topic.Partitions)) {
			offsets, err := r.Cluster.Offsets(topic.Name, partition)
			if err == nil && offsets.LogEnd > most {
				busiest.Partition, most = partition, offsets.LogEnd
			}
		}
		if most > 0 {
			all = append(all, busiest)
		}
	}
	return all
}

// Parked is a record that a foreign service has written because of the trouble: a dead letter, or a retry that waits.
type Parked struct {
	Topic      string
	key, value []byte
}

// FindParked returns the records that no group has consumed, of the topics that were empty before the trouble. Call it
// when Live has returned.
func (r *Run) FindParked() (all []Parked) {
	if r.Day.AtStart { // outputs would look the same
		return nil
	}
	consumed := r.groupProgress(r.ctx, r.must)
	for _, topic := range r.otherTopics() {
		if slices.Contains(r.OutputTopics(), topic.Name) {
			continue
		}
		for partition := range int32(len(topic.Partitions)) {
			records, err := r.Cluster.Records(topic.Name, partition, 0)
			r.must(err)
			for _, rec := range records {
				if !consumed.passed(topic.Name, partition, rec.Offset) {
					all = append(all, Parked{topic.Name, rec.Key, rec.Value})
				}
			}
		}
	}
	return all
}

// CopyOf returns the topic in which a copy of a record is parked, or "". A copy has the part that carries the id.
func (r *Run) CopyOf(rec *Record, parked []Parked) string {
	other := r.Service.Message(&Record{ID: AbortedID})
	idInValue := !bytes.Equal(other.Value, rec.Message.Value)
	for _, p := range parked {
		if bytes.Equal(p.value, rec.Message.Value) && (idInValue || bytes.Equal(p.key, rec.Message.Key)) {
			return p.Topic
		}
	}
	return ""
}

// findRetries returns the records of other topics that a group reads, and has not passed yet.
func (r *Run) findRetries(groups progress) (all []Parked) {
	for at := range groups {
		if slices.Contains(r.Service.Topics, at.Topic) {
			continue
		}
		records, err := r.Cluster.Records(at.Topic, at.Partition, 0)
		r.must(err)
		for _, rec := range records {
			if !groups.passed(at.Topic, at.Partition, rec.Offset) {
				all = append(all, Parked{at.Topic, rec.Key, rec.Value})
			}
		}
	}
	return all
}
