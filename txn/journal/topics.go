package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// An open transaction blocks the read_committed readers of its partitions, also for the records of other writers. So a
// session asks for its topics before it begins one, and ends it if a topic turns out to be missing. A false "missing"
// only holds the rows for a moment.

const topicPoll = 100 * time.Millisecond

var errNoPartition = errors.New("a record names a partition that the topic does not have")

// learn also waits while a topic has no leader at all.
func (l session) learn(ctx context.Context, units []sending.Unit, waiting func(error)) error {
	if len(units) == 0 {
		return nil
	}
	cl, topics := l.k.cl, topicNames(units)
	began := time.Now()
	l.track(began, topics)
	if units[0].Held != "" { // the metadata does not show by itself that a topic has more partitions
		cl.RefreshMetadata()
	}
	for round := 1; ; round++ {
		seam.NeedTopics(cl, topics...)
		top, err := cl.AwaitTopics(ctx) // without names, it only fails for a closed client
		if err != nil {
			return err
		}
		at := slices.IndexFunc(topics, func(name string) bool { return isUndecided(top.Topic(name)) })
		if at < 0 {
			return nil
		}
		if time.Since(began) > newTopicPatience {
			waiting(cmp.Or(l.k.trouble(), fmt.Errorf("topic %q: %w", topics[at], errcode.LeaderNotAvailable)))
		}
		if err := wait.Sleep(ctx, backoff.Exponential{First: time.Millisecond, Most: topicPoll}.Exact(round)); err != nil {
			return err
		}
	}
}

// idleTopic is how long the client keeps the metadata of a topic that no row names.
const idleTopic = 5 * time.Minute

func (l session) track(now time.Time, topics []string) {
	for _, name := range topics {
		if _, isTracked := l.topics[name]; !isTracked {
			seam.AddTopics(l.k.cl, name)
		}
		l.topics[name] = now
	}
	l.untrack(now.Add(-idleTopic))
}

// untrack forgets the topics that were last used up to a time.
func (l session) untrack(upTo time.Time) {
	for name, used := range l.topics {
		if !used.After(upTo) {
			seam.RemoveTopics(l.k.cl, name)
			delete(l.topics, name)
		}
	}
}

func isUndecided(t *client.Topic) bool {
	if t == nil {
		return true
	}
	return !isAbsent(t) && !slices.ContainsFunc(t.Partitions, func(p client.Partition) bool { return p.Leader >= 0 })
}

func isAbsent(t *client.Topic) bool {
	return slices.Contains([]errcode.Code{errcode.UnknownTopicOrPartition, errcode.TopicAuthorizationFailed, errcode.InvalidTopicException}, t.Err)
}

func (l session) absent() sending.Absent {
	top := l.k.cl.Topology()
	return func(r *producer.Record) string {
		t := top.Topic(r.Topic)
		p, isFixed := r.Partition()
		switch {
		case t == nil:
		case isAbsent(t):
			return reasonOf(r.Topic, t.Err)
		case isFixed && t.Err == errcode.None && int(p) >= len(t.Partitions):
			return reasonOf(r.Topic, errNoPartition)
		}
		return ""
	}
}

// watchTopics returns a context that ends if a topic of the transaction is deleted. The transaction would otherwise
// last until its timeout.
func (l session) watchTopics(ctx context.Context, units []sending.Unit) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(topicPoll, func() { // most transactions end sooner
		for began := time.Now(); wait.Sleep(ctx, topicPoll) == nil; {
			if err := l.findAbsent(units, time.Since(began) > newTopicPatience); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// newTopicPatience is the time for a new topic to reach the metadata of all brokers.
const newTopicPatience = 2 * time.Second

func (l session) findAbsent(units []sending.Unit, withReceipts bool) error {
	absent := l.absent()
	if reason := absent(&producer.Record{Topic: l.k.topic}); reason != "" && withReceipts {
		return fmt.Errorf("the topic of receipts is gone: %s", reason)
	}
	for _, u := range units {
		for i := range u.Records {
			if reason := absent(&u.Records[i]); reason != "" {
				return sending.Rejection{Reason: reason}
			}
		}
	}
	return nil
}

// topicNames returns the topics of the units, each once.
func topicNames(units []sending.Unit) (topics []string) {
	for i := range units {
		for _, r := range units[i].Records {
			if len(topics) == 0 || topics[len(topics)-1] != r.Topic {
				topics = append(topics, r.Topic)
			}
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
