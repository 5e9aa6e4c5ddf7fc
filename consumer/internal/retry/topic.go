package retry

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// Topic is a retry topic.
type Topic struct {
	Name  string
	Delay time.Duration
}

// CheckTopics validates the retry topics of one Run.
func CheckTopics(topics []Topic, deadLetter string) error {
	for _, t := range topics {
		first := topics[slices.IndexFunc(topics, func(other Topic) bool { return other.Name == t.Name })]
		switch {
		case !wire.ValidTopicName(t.Name):
			return fmt.Errorf("RetryTopic %q is not a legal topic name: up to 249 of [a-zA-Z0-9._-]", t.Name)
		case t.Delay <= 0:
			return fmt.Errorf("RetryTopic %s has the delay %s, must be positive", t.Name, t.Delay)
		case t.Name == deadLetter:
			return fmt.Errorf("%s is both a RetryTopic and the DeadLetter topic: use two topics", t.Name)
		case t.Delay != first.Delay:
			return fmt.Errorf("RetryTopic %s has the delays %s and %s: use one topic for each delay, "+
				"or short waits queue behind long ones", t.Name, first.Delay, t.Delay)
		}
	}
	return nil
}

// SentAt returns about when a record has gone to its first retry topic, if it is due after that many of them.
func SentAt(topics []Topic, stage int, due time.Time) time.Time {
	for _, t := range topics[:min(stage, len(topics))] {
		due = due.Add(-t.Delay)
	}
	return due
}

// TopicFor returns the retry topic with the longest delay that fits into wait, or else the one with the shortest delay.
func TopicFor(topics []Topic, wait time.Duration) Topic {
	topics = slices.SortedFunc(slices.Values(topics), func(a, b Topic) int { return cmp.Compare(a.Delay, b.Delay) })
	best := topics[0]
	for _, t := range topics {
		if t.Delay <= wait {
			best = t
		}
	}
	return best
}
