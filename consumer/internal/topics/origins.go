package topics

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// Origins finds the partitions that were created after the group subscribed to their topic.
//
// Config.From says where a group starts in a topic. A partition that was created later has only new records, so the
// group reads it from its first record. Kafka's consumer instead skips what was written before it noticed the partition
// (KAFKA-20539).
//
// Brokers do not report the age of a group or a partition. The consumer uses two clues:
//
//   - The partitions and ids of its topics when it subscribed. Anything new since then is younger than the group.
//   - The group's offsets when this consumer joined. A member commits a start offset, or Pending, for each
//     partition. So one without an offset, next to others with one, was created while the group had no members, unless
//     another client has run the group; see CountDoubtful.
//
// It cannot detect a topic that was deleted and created again while the group had no members. The brokers have deleted
// the offsets then, so the group looks new, and From decides. Nor does a member know that another one's subscription
// has just auto-created a topic.
type Origins struct {
	Client *client.Client
	Ctx    context.Context   // ends all lookups
	Go     func(func()) bool // starts a goroutine, unless the consumer is closed
	Group  string            // whose offsets are a clue; empty if the consumer is no member
	Claims func() int        // how many partitions the consumer has; called without a lock

	mu      sync.Mutex
	ready   chan struct{} // closed when the fields below are filled; nil before the first lookup
	topics  map[string]Snapshot
	listed  bool // topics has every topic that the cluster had
	offsets groupOffsets
	next    *sharedLookup // the request that is still gathering names, or nil
}

// groupOffsets are the offsets of a group, by topic and partition.
type groupOffsets map[string]map[int32]offsets.Offset

// sharedLookup is one metadata request for several callers.
type sharedLookup struct {
	names map[string]bool // protected by Origins.mu until it is sent
	done  chan struct{}   // closed when the fields below are set
	found map[string]Snapshot
	err   error
}

// Record records the current metadata of the named topics in the background; nil means all topics. Topics keep their
// oldest snapshot. The first call also fetches the group's offsets.
func (o *Origins) Record(names []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := o.ready
	done := make(chan struct{})
	started := o.Go(func() { // ends with o.Ctx
		defer close(done)
		// Each clue gets worse while it waits: topics are created, and other members commit their starts.
		var offsets sync.WaitGroup
		if before == nil && o.Group != "" {
			offsets.Go(func() { _ = o.retry(o.recordOffsets) }) // it fails only with o.Ctx
		}
		var topics map[string]Snapshot
		err := o.retry(func() (err error) {
			topics, err = o.lookUp(o.Ctx, names)
			return err
		})
		offsets.Wait()
		if err != nil {
			return
		}
		if before != nil {
			<-before // the previous lookup also ends with o.Ctx
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		maps.Copy(topics, o.topics) // the oldest snapshot of a topic wins
		o.topics = topics
		o.listed = o.listed || names == nil
	})
	if started {
		o.ready = done
		o.watchCreation(names)
	}
}

// recordOffsets notes the partitions for which the group has a committed offset.
func (o *Origins) recordOffsets() error {
	found, err := offsets.Fetch(o.Ctx, o.Client, offsets.Query{Group: o.Group})
	if err != nil {
		return err
	}
	had := groupOffsets{}
	for tp, p := range found {
		if p.Err != nil {
			return p.Err
		}
		if p.At < 0 && PendingSince(p.Metadata) == 0 {
			continue
		}
		if had[tp.Topic] == nil {
			had[tp.Topic] = map[int32]offsets.Offset{}
		}
		had[tp.Topic][tp.Partition] = p.Offset
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.offsets = had
	return nil
}

// watchCreation records the topics that the client's own first request finds missing. That request may auto-create
// them before the lookup of Record arrives.
func (o *Origins) watchCreation(names []string) {
	known := o.Client.Topology()
	unseen := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return known.Topic(name) != nil })
	if len(unseen) == 0 {
		return
	}
	watching, done := context.WithCancel(o.Ctx)
	stop := seam.OnTopology(o.Client, func(now *client.Topology) {
		unseen = slices.DeleteFunc(unseen, func(name string) bool {
			t := now.Topic(name)
			if t != nil && len(t.Partitions) == 0 && t.Err.Retriable() {
				o.recordMissing(name)
			}
			return t != nil
		})
		if len(unseen) == 0 {
			done()
		}
	})
	context.AfterFunc(watching, func() {
		done()
		stop()
	})
}

func (o *Origins) recordMissing(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.topics == nil {
		o.topics = map[string]Snapshot{}
	}
	o.topics[name] = Snapshot{}
}

// Knows reports whether a topic has a snapshot.
func (o *Origins) Knows(topic string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, known := o.topics[topic]
	return known
}

// retry retries a request with backoff until it succeeds or o.Ctx ends.
func (o *Origins) retry(request func() error) error {
	for failures := 1; request() != nil; failures++ {
		if err := wait.Sleep(o.Ctx, StartBackoff(o.Client, true, failures)); err != nil {
			return err
		}
	}
	return nil
}

// Age is what is known of a partition without an offset. The zero value is one that was there before the group.
type Age struct {
	Young bool // it was created after the group subscribed, or may have been
	// others has the group's offsets in its topic, if only they say that it is young.
	others map[int32]offsets.Offset
	// since is a time at which the group ran without an offset for the partition, in milliseconds, or zero. Latest
	// skips no record from then on.
	since int64
}

// IsDoubtful reports whether a young partition may be as old as the others after all.
func (a Age) IsDoubtful() bool { return a.others != nil }

// Start returns the timestamp to start at, as ListOffsets takes it. from is that of Config.From.
func (a Age) Start(from int64) int64 {
	switch {
	case a.Young:
		return offsets.Earliest
	case a.since > 0 && from == offsets.Latest:
		return a.since
	}
	return from
}

// Ages returns the age of partitions without a committed offset. Their values are the results of PendingSince.
func (o *Origins) Ages(ctx context.Context, parts map[topicPartition]int64) (map[topicPartition]Age, error) {
	o.mu.Lock()
	ready := o.ready
	o.mu.Unlock()
	if ready == nil {
		return nil, nil
	}
	select {
	case <-ready:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	now, err := o.lookUp(ctx, Names(slices.Collect(maps.Keys(parts))))
	if err != nil {
		return nil, err
	}

	ages := map[topicPartition]Age{}
	o.mu.Lock()
	defer o.mu.Unlock()
	for tp, pending := range parts {
		then, known := o.topics[tp.Topic]
		id, others := now[tp.Topic].ID, o.offsets[tp.Topic]
		_, had := others[tp.Partition]
		switch replaced := !id.IsZero() && id != then.ID; {
		case pending > 0:
			ages[tp] = Age{since: pending + 1}
		case known && (tp.Partition >= then.Partitions || replaced):
			ages[tp] = Age{Young: true}
		case others != nil && !had:
			ages[tp] = Age{Young: true, others: others}
		case !known:
			ages[tp] = Age{Young: o.listed}
		}
	}
	return ages, nil
}

// lookUp is Now. A response lists all partitions of a topic, so with many of them, calls in quick succession
// share a request. It is always sent after the call has begun.
func (o *Origins) lookUp(ctx context.Context, names []string) (map[string]Snapshot, error) {
	gather := fetch.GatherFor(o.Claims())
	if gather == 0 || names == nil {
		return Now(ctx, o.Client, names)
	}
	o.mu.Lock()
	if o.next == nil {
		started := o.Go(func() { o.sendNext(gather) }) // ends with one request, or with o.Ctx
		if !started {
			o.mu.Unlock()
			return Now(ctx, o.Client, names)
		}
		o.next = &sharedLookup{names: map[string]bool{}, done: make(chan struct{})}
	}
	l := o.next
	for _, name := range names {
		l.names[name] = true
	}
	o.mu.Unlock()
	select {
	case <-l.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	found := map[string]Snapshot{}
	for _, name := range names {
		if t, ok := l.found[name]; ok {
			found[name] = t
		}
	}
	return found, l.err
}

// sendNext sends the shared request after it has gathered names for so long.
func (o *Origins) sendNext(gather time.Duration) {
	_ = wait.Sleep(o.Ctx, gather) // if ctx has ended, the request fails at once
	o.mu.Lock()
	l := o.next
	o.next = nil
	o.mu.Unlock()
	l.found, l.err = Now(o.Ctx, o.Client, slices.Sorted(maps.Keys(l.names)))
	close(l.done)
}

// StartBackoff returns the wait after failed lookups of where to start. They are retried without end, whatever the
// error. So even the shortest configured backoff grows to a second, or a missing ACL would cause a busy loop.
//
// relative means that the start depends on the time of the lookup, as Latest does. Records that are written during the
// wait are then skipped, so it lasts at most a second.
func StartBackoff(cl *client.Client, relative bool, failures int) time.Duration {
	cfg := cl.Config()
	delays := backoff.Exponential{
		First: cmp.Or(cfg.RetryBackoff, time.Millisecond),
		Most:  max(cfg.RetryBackoffMax, time.Second),
	}
	if relative {
		delays = backoff.Exponential{First: min(delays.First, time.Second), Most: time.Second}
	}
	return wait.Backoff(delays, failures, cfg.Seed)
}
