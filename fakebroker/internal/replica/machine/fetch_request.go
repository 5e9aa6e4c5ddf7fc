package machine

import (
	"cmp"
	"math"
	"slices"

	"github.com/ottla-kafka/ottla/wire/message"
)

// session is the follower's side of a fetch session (KIP-227). Requests and responses contain only the partitions that
// have changed. If the leader evicts the session, that costs one full request.
type session struct {
	id     int32
	epoch  int32 // of the next request; 0 requests a new session
	forget []Key // partitions to remove from the session
}

// reset makes the next request start a new session. That is also needed after part of a response was discarded, because
// the leader does not send an unchanged high watermark again.
func (s *session) reset() { s.epoch, s.forget = 0, nil }

// opened records the session id from the response to a full request.
func (s *session) opened(id int32) {
	s.id = id
	if id != 0 {
		s.epoch = 1
	}
}

func (s *session) next() {
	if s.epoch == math.MaxInt32 {
		s.epoch = 0
	}
	s.epoch++
}

// fetch sends a Fetch for all partitions that are ready, if there are any. An incremental request examines only the
// pending ones.
func (f *Fetcher) fetch() {
	full := f.session.epoch == 0
	if full {
		for _, c := range f.byKey {
			c.inSession = false
			f.touch(c)
		}
	}
	slices.SortFunc(f.pending, func(a, b *fetchState) int { return cmp.Compare(a.turn, b.turn) })
	req := message.NewFetchRequest()
	req.ReplicaState.ReplicaId, req.ReplicaState.ReplicaEpoch = f.o.ID, f.o.BrokerEpoch()
	req.MaxWaitMs = int32(f.o.FetchWaitMax.Milliseconds())
	req.MinBytes = f.o.FetchMinBytes
	req.MaxBytes = f.o.FetchResponseMaxBytes
	req.SessionId, req.SessionEpoch = f.session.id, f.session.epoch
	left := make(map[Key]bool, len(f.session.forget))
	for _, k := range f.session.forget {
		left[k] = true
	}
	ready, throttled := len(f.byKey)-len(f.pending), false
	for _, c := range f.pending {
		// An in-sync replica is never throttled, or it would drop out of the ISR.
		slow := c.lagging && f.o.Throttled != nil && f.o.Throttled(c.Key)
		throttled = throttled || slow
		if slow || c.phase != fetching || !f.due(c.retryAt) {
			if c.inSession {
				c.inSession, f.session.forget = false, append(f.session.forget, c.Key)
			}
			continue
		}
		ready++
		if !c.inSession && left[c.Key] {
			// The partition was removed and added again without the leader noticing. The leader would not resend what
			// it sent before.
			f.session.reset()
			f.fetch()
			return
		}
		if q := f.partitionRequest(c); !c.inSession || !same(&q, &c.requested) {
			c.inSession, c.requested = true, q
			addPartition(req, c.Topic, q)
		}
	}
	if ready == 0 {
		if throttled {
			f.due(f.now.Add(f.o.FetchBackoff))
		}
		return
	}
	f.pending = slices.DeleteFunc(f.pending, func(c *fetchState) bool {
		c.pending = !c.inSession || c.lagging
		return !c.pending
	})
	if !full {
		for _, k := range f.session.forget {
			addForgotten(req, k)
		}
	}
	f.session.forget = nil
	f.send(req)
}

func (f *Fetcher) partitionRequest(c *fetchState) message.FetchRequestFetchPartition {
	var q message.FetchRequestFetchPartition
	q.SetDefaults()
	q.Partition = c.Index
	q.CurrentLeaderEpoch = c.LeaderEpoch
	q.PartitionMaxBytes = f.o.FetchMaxBytes
	q.FetchOffset = c.end
	q.LastFetchedEpoch = c.lastEpoch
	q.LogStartOffset = c.Log.LogStartOffset()
	return q
}

func same(a, b *message.FetchRequestFetchPartition) bool {
	return a.CurrentLeaderEpoch == b.CurrentLeaderEpoch && a.FetchOffset == b.FetchOffset && a.LastFetchedEpoch == b.LastFetchedEpoch &&
		a.LogStartOffset == b.LogStartOffset && a.PartitionMaxBytes == b.PartitionMaxBytes
}

// addPartition appends a partition to the request. It keeps the order, because the leader reads partitions in that
// order.
func addPartition(req *message.FetchRequest, topic [16]byte, q message.FetchRequestFetchPartition) {
	n := len(req.Topics)
	if n == 0 || req.Topics[n-1].TopicId != topic {
		req.Topics = append(req.Topics, message.FetchRequestFetchTopic{TopicId: topic})
		n++
	}
	t := &req.Topics[n-1]
	t.Partitions = append(t.Partitions, q)
}

func addForgotten(req *message.FetchRequest, k Key) {
	n := len(req.ForgottenTopicsData)
	if n == 0 || req.ForgottenTopicsData[n-1].TopicId != k.Topic {
		req.ForgottenTopicsData = append(req.ForgottenTopicsData, message.FetchRequestForgottenTopic{TopicId: k.Topic})
		n++
	}
	t := &req.ForgottenTopicsData[n-1]
	t.Partitions = append(t.Partitions, k.Index)
}
