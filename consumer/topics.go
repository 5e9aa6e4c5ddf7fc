package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// follower assigns all partitions of the subscribed topics to a consumer without a group. It adds new partitions, and
// discovers topics that match a pattern.
type follower struct {
	c      *Consumer
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	stop   func()         // stops the callbacks for metadata changes
	work   sync.WaitGroup // the goroutine that looks for topics
	look   chan struct{}  // capacity 1: triggers topic discovery

	changing sync.Mutex // held through a whole change of the topics, so that two cannot interleave; taken before mu

	mu      sync.Mutex
	pattern *regexp.Regexp // nil if the subscription lists its topics
	listed  bool           // discovery has succeeded at least once
	topics  map[string]*followed
	deleted map[string]wire.UUID // ids of matching topics that were deleted, to notice their replacement
}

// maxDeleted limits follower.deleted, which is cleared when it is full.
const maxDeleted = 10_000

// followed is the state of one subscribed topic.
type followed struct {
	id         wire.UUID
	before     wire.UUID // id of the deleted topic of the same name; zero if none
	partitions int32     // how many of them are read
	known      bool      // metadata has said whether it exists
	late       bool      // it was created after the subscription, so it is read from its start
}

// follow starts a follower for the consumer's subscription.
func follow(c *Consumer) *follower {
	f := &follower{c: c, topics: map[string]*followed{}, deleted: map[string]wire.UUID{}, look: make(chan struct{}, 1)}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	if c.cfg.Pattern == "" {
		f.subscribe(c.cfg.Topics, nil)
	} else {
		f.pattern = regexp.MustCompile("^(?:" + c.cfg.Pattern + ")$")
	}
	f.work.Go(f.discover) // ends with f.ctx
	f.stop = seam.OnTopology(c.cl, f.onMetadata)
	return f
}

// set replaces the subscribed topics. late means that the added ones are newly created, and are read from their first
// record. f.changing is held.
func (f *follower) set(names []string, late bool) {
	if f.ctx.Err() != nil {
		return // after close, the client would track the topics for ever
	}
	var add, remove []string
	var gone []TopicPartition
	stay := make(map[string]bool, len(names))
	f.mu.Lock()
	for _, name := range names {
		stay[name] = true
		if f.topics[name] == nil {
			f.topics[name] = &followed{late: late, before: f.deleted[name]}
			delete(f.deleted, name)
			add = append(add, name)
		}
	}
	for name, t := range f.topics {
		if !stay[name] {
			if len(f.deleted) >= maxDeleted {
				clear(f.deleted)
			}
			if late && !t.id.IsZero() {
				f.deleted[name] = t.id
			}
			delete(f.topics, name)
			remove = append(remove, name)
			for p := range t.partitions {
				gone = append(gone, TopicPartition{Topic: name, Partition: p})
			}
		}
	}
	f.mu.Unlock()
	seam.AddTopics(f.c.cl, add...)
	seam.RemoveTopics(f.c.cl, remove...)
	for _, tp := range gone {
		f.c.driver.Step(machine.Removed{TopicPartition: tp})
	}
	if len(add) > 0 {
		f.onMetadata(f.c.cl.Topology())
	}
}

// onMetadata starts reading the partitions that are new in a metadata snapshot.
func (f *follower) onMetadata(top *client.Topology) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, t := range f.topics {
		now := top.Topic(name)
		if now == nil {
			continue // no metadata for it yet
		}
		if len(now.Partitions) == 0 {
			t.late = t.late || now.Err == errcode.UnknownTopicOrPartition || now.Err == errcode.LeaderNotAvailable
			t.known = true
			continue
		}
		if n := int32(len(now.Partitions)); n < t.partitions && now.ID != t.id && f.c.cfg.OnTopicReplaced == ReplacedAdopt {
			for p := n; p < t.partitions; p++ {
				f.c.driver.Step(machine.Removed{TopicPartition: TopicPartition{Topic: name, Partition: p}})
			}
			t.partitions = n
		}
		from := f.c.cfg.start()
		if t.late || t.partitions > 0 {
			from = machine.Earliest // the partition is newer than the consumer, so none of its records may be skipped
		}
		for ; t.partitions < int32(len(now.Partitions)); t.partitions++ {
			f.c.driver.Step(machine.Added{TopicPartition: TopicPartition{Topic: name, Partition: t.partitions}, Start: from, TopicID: t.before})
		}
		t.id = now.ID
		t.before = wire.UUID{}
		t.known = true
	}
}

// discover looks for topics that match the pattern, while there is one.
func (f *follower) discover() {
	timer := time.NewTimer(f.c.cfg.DiscoverEvery)
	defer timer.Stop()
	for {
		f.mu.Lock()
		pattern := f.pattern
		f.mu.Unlock()
		if pattern != nil {
			if found, err := f.c.describe(f.ctx, &subscription{pattern: pattern}); err == nil {
				f.discovered(pattern, slices.Collect(maps.Keys(found)))
			} else if f.ctx.Err() == nil {
				f.c.cl.Logger().Warn("kafka consumer: topics cannot be listed", "pattern", pattern.String(), "error", err)
			}
		}
		timer.Reset(f.c.cfg.DiscoverEvery)
		select {
		case <-f.ctx.Done():
			return
		case <-f.look:
		case <-timer.C:
		}
	}
}

// discovered reads the topics that match a pattern, unless the subscription has changed during the search.
func (f *follower) discovered(pattern *regexp.Regexp, names []string) {
	f.changing.Lock()
	defer f.changing.Unlock()
	if f.pattern != pattern {
		return
	}
	f.set(names, f.listed)
	f.mu.Lock()
	f.listed = true
	f.mu.Unlock()
}

// subscribe changes the topics.
func (f *follower) subscribe(names []string, pattern *regexp.Regexp) {
	f.changing.Lock()
	defer f.changing.Unlock()
	f.mu.Lock()
	f.pattern, f.listed = pattern, false
	clear(f.deleted)
	f.mu.Unlock()
	if pattern == nil {
		f.set(names, false)
		return
	}
	f.discoverNow()
}

// discoverNow triggers topic discovery without waiting for DiscoverEvery.
func (f *follower) discoverNow() {
	select {
	case f.look <- struct{}{}:
	default:
	}
}

// subscription is a list of topics or a pattern.
type subscription struct {
	topics  []string
	pattern *regexp.Regexp // in place of topics
	re2     string         // pattern as it was given
}

// newTopicGrace is how long a topic may be unknown to brokers when it has just been created.
const newTopicGrace = 3 * time.Second

// describe returns the id and partition count of each subscribed topic. It waits up to newTopicGrace for topics that do not
// exist.
func (c *Consumer) describe(ctx context.Context, s *subscription) (map[string]topicSnapshot, error) {
	if len(s.topics) == 0 && s.pattern == nil {
		return nil, nil
	}
	for began := time.Now(); ; {
		all, err := c.listTopics(ctx, s.topics)
		if err != nil {
			return nil, fmt.Errorf("consumer: finding the partitions to read: %w", err)
		}
		found, missing := map[string]topicSnapshot{}, ""
		for _, t := range all {
			switch code := errcode.Code(t.ErrorCode); {
			case t.Name == nil || (s.pattern != nil && (code != errcode.None || (t.IsInternal && c.cfg.ExcludeInternal) || !s.pattern.MatchString(*t.Name))):
			case code == errcode.None:
				found[*t.Name] = topicSnapshot{t.TopicId, int32(len(t.Partitions))}
			case code == errcode.UnknownTopicOrPartition || code == errcode.LeaderNotAvailable:
				missing = *t.Name
			default:
				return nil, &client.OpError{Op: "Metadata", Topic: *t.Name, Partition: -1, Err: code}
			}
		}
		if missing == "" {
			return found, nil
		}
		if time.Since(began) >= newTopicGrace {
			return nil, &client.OpError{Op: "Metadata", Topic: missing, Partition: -1, Err: client.ErrUnknownTopic}
		}
		if err := wait.Sleep(ctx, c.cl.Config().RetryBackoff); err != nil {
			return nil, err
		}
	}
}

// listTopics requests the metadata of topics; nil means all.
func (c *Consumer) listTopics(ctx context.Context, names []string) ([]message.MetadataResponseTopic, error) {
	req := message.NewMetadataRequest()
	req.AllowAutoTopicCreation, req.Topics = false, nil
	for _, name := range names {
		req.Topics = append(req.Topics, message.MetadataRequestTopic{Name: &name})
	}
	resp, err := c.cl.Request(ctx, client.AnyBroker().Versions(1, 0), req)
	if err != nil {
		return nil, err
	}
	return resp.(*message.MetadataResponse).Topics, nil
}

// close stops the follower. The fetch driver drops the partitions when it closes.
func (f *follower) close() {
	f.cancel()
	f.stop()
	f.work.Wait()
	f.changing.Lock()
	defer f.changing.Unlock()
	f.mu.Lock()
	names := make([]string, 0, len(f.topics))
	for name := range f.topics {
		names = append(names, name)
	}
	clear(f.topics)
	f.mu.Unlock()
	seam.RemoveTopics(f.c.cl, names...)
}

var errWholeTopics = errors.New("consumer: this consumer reads whole topics: change them with Subscribe, or use Assign in place of Topics to name partitions")
