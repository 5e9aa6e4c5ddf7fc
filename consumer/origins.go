package consumer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// origins finds the partitions that were created after the group subscribed to their topic.
//
// Config.From says where a group starts in a topic. A partition that was created later has only new records, so the
// group reads it from its first record. Kafka's consumer instead skips what was written before it noticed the partition
// (KAFKA-20539).
//
// Brokers do not report the age of a group or a partition. The consumer uses two clues:
//
//   - The partitions and ids of its topics when it subscribed. Anything new since then is younger than the group.
//   - The group's offsets when this consumer joined. A group commits its start offsets for all partitions of a topic.
//     So a partition without an offset, next to others with one, was created while the group had no members.
//
// It cannot detect a topic that was deleted and created again while the group had no members. The brokers have deleted
// the offsets then, so the group looks new, and From decides.
type origins struct {
	g *group

	// These are protected by group.mu.
	ready   chan struct{} // closed when the fields below are filled; nil before the first lookup
	topics  map[string]topicSnapshot
	listed  bool                      // topics has every topic that the cluster had
	offsets map[string]map[int32]bool // partitions for which the group had an offset, by topic
	next    *sharedLookup             // the request that is still gathering names, or nil
}

// sharedLookup is one metadata request for several callers.
type sharedLookup struct {
	names map[string]bool // protected by group.mu until it is sent
	done  chan struct{}   // closed when the fields below are set
	found map[string]topicSnapshot
	err   error
}

// topicSnapshot is a topic's id and partition count at one time. A topic that did not exist has no partitions.
type topicSnapshot struct {
	id         wire.UUID
	partitions int32
}

// snapshot records the current metadata of the named topics in the background; nil means all topics. On its first call, a
// member also fetches the group's offsets. group.mu is held.
func (o *origins) snapshot(names []string) {
	if !o.g.c.cfg.From.Relative() || o.g.closed {
		return // the start does not depend on when it is looked up
	}
	first := o.ready == nil
	before := o.ready
	done := make(chan struct{})
	o.ready = done
	o.g.work.Go(func() { // ends with g.ctx
		defer close(done)
		ctx, cl := o.g.ctx, o.g.c.cl
		if first && o.g.standalone == nil {
			offsets, _ := retryRequest(ctx, cl, func() (map[string]map[int32]bool, error) { return o.g.offsets(ctx) })
			o.g.mu.Lock()
			o.offsets = offsets
			o.g.mu.Unlock()
		}
		topics, err := retryRequest(ctx, cl, func() (map[string]topicSnapshot, error) { return o.lookUp(ctx, names) })
		if err != nil {
			return
		}
		if before != nil {
			<-before // the previous lookup also ends with g.ctx
		}
		o.g.mu.Lock()
		defer o.g.mu.Unlock()
		maps.Copy(topics, o.topics) // the oldest snapshot of a topic wins
		o.topics = topics
		o.listed = o.listed || names == nil
	})
}

// subscribing records the metadata of topics before the consumer subscribes to them; nil means all topics. Topics that
// it has read before keep their older snapshot.
func (g *group) subscribing(names []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.origins.snapshot(names)
}

// retryRequest retries a request with backoff until it succeeds or ctx ends.
func retryRequest[T any](ctx context.Context, cl *client.Client, request func() (T, error)) (T, error) {
	for failures := 1; ; failures++ {
		result, err := request()
		if err == nil {
			return result, nil
		}
		if ended := wait.Sleep(ctx, startBackoff(cl, failures)); ended != nil {
			return result, ended
		}
	}
}

// younger reports which of the partitions were created after the group subscribed. None of them has a committed offset.
func (o *origins) younger(ctx context.Context, parts []TopicPartition) (map[TopicPartition]bool, error) {
	o.g.mu.Lock()
	ready := o.ready
	o.g.mu.Unlock()
	if ready == nil {
		return nil, nil
	}
	select {
	case <-ready:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	var names []string
	for _, tp := range parts {
		names = append(names, tp.Topic)
	}
	slices.Sort(names)
	now, err := o.lookUp(ctx, slices.Compact(names))
	if err != nil {
		return nil, err
	}
	out := map[TopicPartition]bool{}
	o.g.mu.Lock()
	defer o.g.mu.Unlock()
	for _, tp := range parts {
		then, known := o.topics[tp.Topic]
		id, had := now[tp.Topic].id, o.offsets[tp.Topic]
		switch {
		case !known:
			out[tp] = o.listed
		case tp.Partition >= then.partitions, !id.IsZero() && id != then.id:
			out[tp] = true
		}
		out[tp] = out[tp] || (len(had) > 0 && !had[tp.Partition])
	}
	return out, nil
}

// lookUp is topicsNow. A response lists all partitions of a topic, so with many of them, calls in quick succession
// share a request. It is always sent after the call has begun.
func (o *origins) lookUp(ctx context.Context, names []string) (map[string]topicSnapshot, error) {
	g := o.g
	g.mu.Lock()
	gather := fetch.GatherFor(len(g.claims))
	if gather == 0 || names == nil || g.closed {
		g.mu.Unlock()
		return g.c.topicsNow(ctx, names)
	}
	if o.next == nil {
		o.next = &sharedLookup{names: map[string]bool{}, done: make(chan struct{})}
		g.work.Go(func() { o.sendNext(gather) }) // ends with one request, or with g.ctx
	}
	l := o.next
	for _, name := range names {
		l.names[name] = true
	}
	g.mu.Unlock()
	select {
	case <-l.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	found := map[string]topicSnapshot{}
	for _, name := range names {
		if t, ok := l.found[name]; ok {
			found[name] = t
		}
	}
	return found, l.err
}

// sendNext sends the shared request after it has gathered names for so long.
func (o *origins) sendNext(gather time.Duration) {
	g := o.g
	_ = wait.Sleep(g.ctx, gather) // if ctx has ended, the request fails at once
	g.mu.Lock()
	l := o.next
	o.next = nil
	g.mu.Unlock()
	l.found, l.err = g.c.topicsNow(g.ctx, slices.Sorted(maps.Keys(l.names)))
	close(l.done)
}

// topicsNow requests the metadata of topics; nil means all. It leaves out topics with errors such as a failed
// authorization.
func (c *Consumer) topicsNow(ctx context.Context, names []string) (map[string]topicSnapshot, error) {
	req := message.NewMetadataRequest()
	req.AllowAutoTopicCreation = false
	req.Topics = nil
	if names != nil {
		req.Topics = []message.MetadataRequestTopic{}
	}
	for _, name := range names {
		req.Topics = append(req.Topics, message.MetadataRequestTopic{Name: &name})
	}
	resp, err := c.cl.Request(ctx, client.AnyBroker().Versions(4, 0), req)
	if err != nil {
		return nil, err
	}
	out := map[string]topicSnapshot{}
	for _, t := range resp.(*message.MetadataResponse).Topics {
		switch code := errcode.Code(t.ErrorCode); {
		case t.Name == nil:
		case code == errcode.None, code == errcode.UnknownTopicOrPartition, code == errcode.LeaderNotAvailable:
			out[*t.Name] = topicSnapshot{t.TopicId, int32(len(t.Partitions))}
		}
	}
	return out, nil
}

// offsets returns the partitions for which the group has a committed offset.
func (g *group) offsets(ctx context.Context) (map[string]map[int32]bool, error) {
	found, err := offsets.Fetch(ctx, g.c.cl, offsets.Query{Group: g.cfg.ID})
	if err != nil {
		return nil, err
	}
	out := map[string]map[int32]bool{}
	for tp, o := range found {
		if o.Err != nil {
			return nil, o.Err
		}
		if o.At >= 0 {
			if out[tp.Topic] == nil {
				out[tp.Topic] = map[int32]bool{}
			}
			out[tp.Topic][tp.Partition] = true
		}
	}
	return out, nil
}
