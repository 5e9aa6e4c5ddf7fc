package journal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// An open transaction blocks the read_committed readers of its partitions, also for the records of other writers. So a
// session waits for its topics before it begins one, and ends it if a topic turns out to be missing.

// missingTopic is the error of a send whose topic the brokers do not know.
type missingTopic struct{ name string }

func (m missingTopic) Error() string {
	return fmt.Sprintf("%v %q: %v; create the topic, or park the row as in client/docs/outbox.md",
		client.ErrUnknownTopic, m.name, errcode.UnknownTopicOrPartition)
}

func (missingTopic) Unwrap() []error {
	return []error{client.ErrUnknownTopic, errcode.UnknownTopicOrPartition}
}

const (
	// topicPatience is the time for a new topic to reach the metadata of all brokers.
	topicPatience = 2 * time.Second
	topicPoll     = 100 * time.Millisecond
)

// absences has the time of the first Metadata response that lacked each topic.
type absences map[string]time.Time

// missing returns a topic that two responses have lacked, topicPatience apart. One response proves nothing: its request
// may have created the topic, and a slow broker takes long for the next.
func (a absences) missing(top *client.Topology, topics []string) (name string, found bool) {
	for _, name := range topics {
		if t := top.Topic(name); t == nil || t.Err != errcode.UnknownTopicOrPartition {
			delete(a, name)
			continue
		}
		if a[name].IsZero() {
			a[name] = top.At
		}
		if top.At.Sub(a[name]) >= topicPatience {
			return name, true
		}
	}
	return "", false
}

// watchTopics returns a context that ends with a missingTopic if one of the topics does not exist, or is deleted.
func (l session) watchTopics(ctx context.Context, topics []string) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(topicPoll, func() { // most transactions end sooner
		seen := absences{}
		for wait.Sleep(ctx, topicPoll) == nil {
			if name, found := seen.missing(l.k.cl.Topology(), topics); found {
				cancel(missingTopic{name})
			}
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// awaitTopics waits until the producer knows the topics, and each has a partition with a leader.
func (l session) awaitTopics(ctx context.Context, topics []string) error {
	if err := l.s.Warm(ctx, topics...); err != nil {
		return err
	}
	led := func(p client.Partition) bool { return p.Leader >= 0 }
	for _, name := range topics {
		if t := l.k.cl.Topology().Topic(name); t == nil || slices.ContainsFunc(t.Partitions, led) {
			continue
		}
		if _, err := l.k.cl.AwaitTopics(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// topicNames returns the topics of the records, each once.
func topicNames(records []producer.Record) []string {
	topics := make([]string, len(records))
	for i, r := range records {
		topics[i] = r.Topic
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// firstWith returns the index of the first row that has a record for the topic.
func firstWith(rows []row, topic string) int {
	return slices.IndexFunc(rows, func(r row) bool {
		topics, _ := topicsOf([]row{r})
		return slices.Contains(topics, topic)
	})
}
