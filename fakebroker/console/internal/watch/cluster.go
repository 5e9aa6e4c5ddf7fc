package watch

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The requests in this file go to specific brokers and have short timeouts. Package admin would wait for each
// partition's leader, so pages would freeze just when a broker fails.

// pause returns the time between two polls of the cluster.
func (s *State) pause() time.Duration {
	partitions := 0
	for _, b := range s.Brokers {
		partitions += b.Leads
	}
	return pace(partitions, 3000)
}

func request[R message.Response](ctx context.Context, cl *client.Client, to client.Target, timeout time.Duration, req message.Request) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := cl.Request(ctx, to, req)
	typed, _ := resp.(R)
	return typed, err
}

// metadataTarget returns the broker to request metadata from. It stays the same while it responds. Two brokers may
// disagree for a moment, and leaders would then seem to move back and forth.
func (w *Watcher) metadataTarget(s *State) (_ client.Target, chosen bool) {
	if id := w.prefer(); id > 0 {
		return client.Broker(id), true
	} else if s.source != nil {
		return client.Broker(*s.source), true
	}
	return client.AnyBroker(), false
}

func (w *Watcher) metadata(ctx context.Context, s *State) (*message.MetadataResponse, error) {
	req := message.NewMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = nil, false
	if to, chosen := w.metadataTarget(s); chosen {
		if resp, err := request[*message.MetadataResponse](ctx, w.source.Client, to, 2*s.pause(), req); err == nil {
			return resp, nil
		}
	}
	timeout := 4 * s.pause()
	if s.Problem != "" {
		timeout = 20 * time.Second // the cluster may be far away, or very large
	}
	return request[*message.MetadataResponse](ctx, w.source.Client, client.AnyBroker(), timeout, req)
}

func (w *Watcher) pollCluster(ctx context.Context) time.Duration {
	old := w.known()
	meta, err := w.metadata(ctx, old)
	if err != nil {
		w.fence.follow(nil) // a broker that had left may be the only one running now
		w.update(func(s *State) { s.Problem, s.source = problem(err), nil })
		return time.Second
	}
	publish := func(next *State, events ...Event) {
		w.update(func(s *State) {
			s.Layout = next.Layout
			s.Problem, s.Events = "", remember(s.Events, events...)
		})
	}
	next := layout(old, meta, time.Now())
	w.fence.follow(next.Brokers)
	if next.Since != old.Since {
		publish(layout(old, meta, next.At)) // the first page need not wait for offsets
	}
	w.listOffsets(ctx, next)
	events := clusterEvents(old, next)
	if len(events) > 0 {
		w.source.Client.RefreshMetadata() // so that the next page goes to the new leaders at once
	}
	publish(next, events...)
	return next.pause()
}

// layout builds the brokers and topics from a Metadata response, with the offsets of the previous poll.
func layout(old *State, meta *message.MetadataResponse, now time.Time) *State {
	text := func(s *string) string { return *cmp.Or(s, new(string)) }
	s := &State{Layout: Layout{Since: old.Since, At: now, ClusterID: text(meta.ClusterId), source: old.source}}
	if now.Sub(old.At) > Window {
		s.Since = now
	}
	broker := func(id int32) *Broker {
		if s.Broker(id) == nil {
			s.Brokers = append(s.Brokers, Broker{ID: id, State: Absent})
		}
		return s.Broker(id)
	}
	for _, b := range old.Brokers {
		*broker(b.ID) = Broker{ID: b.ID, Addr: b.Addr, Rack: b.Rack, State: Absent}
	}
	for _, b := range meta.Brokers {
		*broker(b.NodeId) = Broker{ID: b.NodeId, Addr: admin.Broker{Host: b.Host, Port: b.Port}.Addr(), Rack: text(b.Rack), State: Running}
	}
	for _, entry := range meta.Topics {
		t := topicOf(text(entry.Name), entry, old.Topic(text(entry.Name)))
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				broker(id).Replicas++
			}
			for _, id := range p.ISR {
				broker(id).InSync++
			}
			if p.Leader >= 0 {
				broker(p.Leader).Leads++
			}
		}
		s.Topics = append(s.Topics, t)
	}
	slices.SortFunc(s.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(s.Topics, func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
	return s
}

func topicOf(name string, entry message.MetadataResponseTopic, old *Topic) *Topic {
	t := &Topic{Name: name, ID: entry.TopicId.String(), Partitions: make([]Partition, len(entry.Partitions)), Records: -1}
	for _, a := range entry.Partitions {
		p := t.Partition(a.PartitionIndex)
		if p == nil {
			continue
		}
		if before := old.Partition(a.PartitionIndex); before != nil && old.ID == t.ID {
			*p = *before
		}
		p.ID = a.PartitionIndex
		p.Leader = a.LeaderId
		p.Epoch = a.LeaderEpoch
		p.Replicas = a.ReplicaNodes
		p.ISR = a.IsrNodes
		t.Replicas = max(t.Replicas, len(p.Replicas))
	}
	t.countHealth()
	return t
}

// listOffsets requests the start and end offsets of all partitions from their leaders.
func (w *Watcher) listOffsets(ctx context.Context, s *State) {
	led := map[int32][]offsets.Place{}
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			led[p.Leader] = append(led[p.Leader], offsets.Place{TopicPartition: client.TopicPartition{Topic: t.Name, Partition: p.ID}, LeaderEpoch: -1})
		}
	}
	var wg sync.WaitGroup
	timeout := 2 * s.pause()
	for i := range s.Brokers {
		if b := &s.Brokers[i]; b.State == Running {
			wg.Go(func() { // ends with its requests
				if w.listLeaderOffsets(ctx, s, b.ID, led[b.ID], timeout) != nil {
					b.State = Silent
				}
			})
		}
	}
	wg.Wait()
	for _, b := range s.Brokers {
		if b.State == Running && (s.source == nil || s.Broker(*s.source).State != Running) {
			s.source = &b.ID
		}
	}
	for _, t := range s.Topics {
		t.Records = 0
		for _, p := range t.Partitions {
			t.Records, t.Rate = t.Records+max(0, p.End-p.Start), t.Rate+p.Flow.rate(s.At, s.Since, 5*time.Second)
		}
	}
}

func (w *Watcher) listLeaderOffsets(ctx context.Context, s *State, broker int32, places []offsets.Place, timeout time.Duration) error {
	for _, where := range []int64{offsets.Latest, offsets.Earliest} {
		for i := range places {
			places[i].Timestamp = where
		}
		resp, err := request[*message.ListOffsetsResponse](ctx, w.source.Client, client.Broker(broker), timeout, offsets.ListRequest(false, places...))
		if resp == nil {
			return err
		}
		for tp, entry := range offsets.ListedFor(resp, places) {
			switch p := s.Topic(tp.Topic).Partition(tp.Partition); {
			case p == nil || p.Leader != broker || entry.ErrorCode != 0: // the leader has changed; the next poll finds the new one
			case where == offsets.Latest:
				p.End, p.Flow = entry.Offset, p.Flow.at(s.At, entry.Offset)
			default:
				p.Start = entry.Offset
			}
		}
	}
	return nil
}
