package topics

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// Follower assigns all partitions of the subscribed topics to a consumer without a group. It adds new partitions, and
// discovers topics that match a pattern.
type Follower struct {
	o      Options
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	stop   func()         // stops the callbacks for metadata changes
	work   sync.WaitGroup // the goroutine that looks for topics
	look   chan struct{}  // capacity 1: triggers topic discovery

	changing sync.Mutex // held through a whole change of the topics, so that two cannot interleave; taken before mu
	listed   bool       // discovery has succeeded at least once; protected by changing

	mu      sync.Mutex
	pattern *Subscription // nil if the subscription lists its topics
	topics  map[string]*followed
	deleted map[string]wire.UUID // ids of matching topics that were deleted, to notice their replacement
}

// maxDeleted limits Follower.deleted, which is cleared when it is full.
const maxDeleted = 10_000

// followed is the state of one subscribed topic.
type followed struct {
	id         wire.UUID
	before     wire.UUID // id of the deleted topic of the same name; zero if none
	partitions int32     // how many of them are read
	late       bool      // it was created after the subscription, so it is read from its start
}

// Options are the settings of a Follower.
type Options struct {
	Client        *client.Client
	Driver        *fetch.Driver // gets the partitions
	Start         machine.Where // of the partitions that exist at the beginning
	Adopt         bool          // a topic that replaces a deleted one is read
	DiscoverEvery time.Duration
}

// Follow starts a Follower.
func Follow(o Options, s *Subscription) *Follower {
	f := &Follower{o: o, topics: map[string]*followed{}, deleted: map[string]wire.UUID{}, look: make(chan struct{}, 1)}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	if s.Pattern == nil {
		f.Subscribe(s)
	} else {
		f.pattern = s
	}
	f.work.Go(f.discover) // ends with f.ctx
	f.stop = seam.OnTopology(o.Client, f.onMetadata)
	return f
}

// set replaces the subscribed topics. late means that the added ones are newly created, and are read from their first
// record. f.changing is held.
func (f *Follower) set(names []string, late bool) {
	if f.ctx.Err() != nil {
		return // after close, the client would track the topics for ever
	}
	var add, remove []string
	var gone []topicPartition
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
				gone = append(gone, topicPartition{Topic: name, Partition: p})
			}
		}
	}
	f.mu.Unlock()
	seam.AddTopics(f.o.Client, add...)
	seam.RemoveTopics(f.o.Client, remove...)
	for _, tp := range gone {
		f.o.Driver.Step(machine.Removed{TopicPartition: tp})
	}
	if len(add) > 0 {
		f.onMetadata(f.o.Client.Topology())
	}
}

// onMetadata starts reading the partitions that are new in a metadata snapshot.
func (f *Follower) onMetadata(top *client.Topology) {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.o.Driver.AddTogether()()
	for name, t := range f.topics {
		now := top.Topic(name)
		if now == nil {
			continue // no metadata for it yet
		}
		if len(now.Partitions) == 0 {
			t.late = t.late || isMissing(now.Err)
			continue
		}
		if n := int32(len(now.Partitions)); n < t.partitions && now.ID != t.id && f.o.Adopt {
			for p := n; p < t.partitions; p++ {
				f.o.Driver.Step(machine.Removed{TopicPartition: topicPartition{Topic: name, Partition: p}})
			}
			t.partitions = n
		}
		from := f.o.Start
		if t.late || t.partitions > 0 {
			from = machine.Earliest // the partition is newer than the consumer, so none of its records may be skipped
		}
		for ; t.partitions < int32(len(now.Partitions)); t.partitions++ {
			tp := topicPartition{Topic: name, Partition: t.partitions}
			f.o.Driver.Step(machine.Added{TopicPartition: tp, Start: from, TopicID: t.before})
		}
		t.id = now.ID
		t.before = wire.UUID{}
	}
}

// discover looks for topics that match the pattern, while there is one.
func (f *Follower) discover() {
	for {
		f.mu.Lock()
		pattern := f.pattern
		f.mu.Unlock()
		if pattern != nil {
			if found, err := Describe(f.ctx, f.o.Client, pattern); err == nil {
				f.discovered(pattern, slices.Collect(maps.Keys(found)))
			} else if f.ctx.Err() == nil {
				seam.Warn(f.o.Client, 0, "kafka consumer: topics cannot be listed",
					"pattern", pattern.Pattern.String(), "error", err)
			}
		}
		select {
		case <-f.ctx.Done():
			return
		case <-f.look:
		case <-time.After(f.o.DiscoverEvery):
		}
	}
}

// discovered reads the topics that match a pattern, unless the subscription has changed during the search.
func (f *Follower) discovered(pattern *Subscription, names []string) {
	f.changing.Lock()
	defer f.changing.Unlock()
	if f.pattern != pattern {
		return
	}
	f.set(names, f.listed)
	f.listed = true
}

// Subscribe changes the topics.
func (f *Follower) Subscribe(s *Subscription) {
	pattern := s
	if s.Pattern == nil {
		pattern = nil
	}
	f.changing.Lock()
	defer f.changing.Unlock()
	f.mu.Lock()
	f.pattern, f.listed = pattern, false
	clear(f.deleted)
	f.mu.Unlock()
	if pattern == nil {
		f.set(s.Topics, false)
		return
	}
	f.DiscoverNow()
}

// DiscoverNow triggers topic discovery without waiting for DiscoverEvery.
func (f *Follower) DiscoverNow() {
	select {
	case f.look <- struct{}{}:
	default:
	}
}

// Close stops the Follower. The fetch driver drops the partitions when it closes.
func (f *Follower) Close() {
	f.cancel()
	f.stop()
	f.work.Wait()
	f.changing.Lock()
	defer f.changing.Unlock()
	f.mu.Lock()
	names := slices.Collect(maps.Keys(f.topics))
	clear(f.topics)
	f.mu.Unlock()
	seam.RemoveTopics(f.o.Client, names...)
}
