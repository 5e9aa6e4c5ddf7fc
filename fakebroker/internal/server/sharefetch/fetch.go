package sharefetch

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// HandleFetch serves ShareFetch. It applies the member's acknowledgements, and then acquires records for it.
//
//	session ──► acknowledge ──► load share partitions ──► acquire ──records──► response
//	                                                        ▲ └──none──► purgatory ──append, release, deadline──┐
//	                                                        └───────────────────────────────────────────────────┘
func (s *Manager) HandleFetch(r *request.Request) {
	req := r.Body.(*message.ShareFetchRequest)
	f := &shareFetch{all: s, r: r, req: req, maxWait: time.Duration(req.MaxWaitMs) * time.Millisecond,
		results: make(map[sharedKey]*message.ShareFetchResponsePartitionData)}
	if code := f.begin(); code != errcode.None {
		r.RespondErrorText(code)
		return
	}
	f.acknowledge(func() {
		if req.ShareSessionEpoch == finalShareEpoch {
			s.finish(f.x, f.respond)
			return
		}
		if req.IsRenewAck { // a renewal gets no records: all its limits are zero
			f.respond()
			return
		}
		f.load(func() { r.Resume(f.acquire) })
	})
}

// A shareFetch is the state of one ShareFetch request.
type shareFetch struct {
	all     *Manager
	r       *request.Request
	req     *message.ShareFetchRequest
	x       *shareSession
	parts   []*sharedPart // the session's partitions when the request arrived
	named   map[sharedKey]bool
	maxWait time.Duration
	results map[sharedKey]*message.ShareFetchResponsePartitionData
	order   []sharedKey
	// storage.Log.Readable at the last read; leaders has shareLeader.changes likewise.
	seen    map[*replicas.Partition]int64
	leaders map[*shareLeader]int64
	found   bool
	lost    bool // a partition has moved
}

// begin validates the request, finds or opens its session, and updates the session's partitions.
func (f *shareFetch) begin() errcode.Code {
	req, s := f.req, f.all
	if isEmpty(req.GroupId) || isEmpty(req.MemberId) {
		return errcode.InvalidRequest
	}
	if f.all.meta.Image().Feature(cluster.ShareFeature) < 1 {
		return errcode.UnsupportedVersion
	}
	acks := 0
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			acks += len(req.Topics[i].Partitions[j].AcknowledgementBatches)
		}
	}
	acksTooEarly := req.ShareSessionEpoch == firstShareEpoch && acks > 0
	wantsRecords := req.MaxWaitMs != 0 || req.MinBytes != 0 || req.MaxBytes != 0 || req.MaxRecords != 0
	if acksTooEarly || (req.IsRenewAck && wantsRecords) {
		return errcode.InvalidRequest
	}
	who := shareMember{*req.GroupId, *req.MemberId}
	var code errcode.Code
	if req.ShareSessionEpoch == firstShareEpoch {
		f.x, code = s.open(who, f.r)
	} else {
		f.x, code = s.next(who, req.ShareSessionEpoch)
	}
	if code != errcode.None {
		return code
	}
	if req.ShareAcquireMode < 0 || req.ShareAcquireMode > 1 {
		return errcode.UnknownServerError
	}
	f.named = make(map[sharedKey]bool)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range req.Topics {
		for _, p := range req.Topics[i].Partitions {
			key := sharedKey{req.Topics[i].TopicId, p.PartitionIndex}
			if !slices.ContainsFunc(f.x.parts, func(p *sharedPart) bool { return p.sharedKey == key }) {
				f.x.parts = append(f.x.parts, &sharedPart{sharedKey: key})
			}
			f.named[key] = true
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, index := range t.Partitions {
			f.x.parts = slices.DeleteFunc(slices.Clone(f.x.parts), func(p *sharedPart) bool {
				return p.sharedKey == sharedKey{t.TopicId, index}
			})
		}
	}
	// Start with a different partition each time, so that none starves.
	if n := len(f.x.parts); n > 0 {
		first := int(f.x.epoch) % n
		f.parts = slices.Concat(f.x.parts[first:], f.x.parts[:first])
	}
	return errcode.None
}

// result returns the response entry of a partition, and creates it if necessary.
func (f *shareFetch) result(key sharedKey) *message.ShareFetchResponsePartitionData {
	p := f.results[key]
	if p == nil {
		p = &message.ShareFetchResponsePartitionData{PartitionIndex: key.index, Records: []byte{}}
		f.results[key] = p
		f.order = append(f.order, key)
	}
	return p
}

// acknowledge applies the acknowledgements in the request, and calls then when all are stored or rejected.
func (f *shareFetch) acknowledge(then func()) {
	type place struct {
		sharedKey
		p *message.ShareFetchRequestFetchPartition
	}
	var all []place
	for i := range f.req.Topics {
		for j := range f.req.Topics[i].Partitions {
			if p := &f.req.Topics[i].Partitions[j]; len(p.AcknowledgementBatches) > 0 {
				at := place{sharedKey{f.req.Topics[i].TopicId, p.PartitionIndex}, p}
				f.result(at.sharedKey)
				all = append(all, at)
			}
		}
	}
	async.Gather(len(all), func(i int, done func()) {
		acks := acknowledgementsOf(all[i].p.AcknowledgementBatches)
		out := f.result(all[i].sharedKey)
		f.all.acknowledge(f.r, f.x.who, &sharedPart{sharedKey: all[i].sharedKey}, acks, f.req.IsRenewAck, func(code errcode.Code) {
			out.AcknowledgeErrorCode = int16(code)
			if code != errcode.None {
				out.AcknowledgeErrorMessage = new(code.Text())
			}
			done()
		})
	}, then)
}

// find returns the share partition for a session's partition, or the error code for the response.
func (s *Manager) find(r *request.Request, who shareMember, part *sharedPart) (*shareLeader, errcode.Code) {
	t := s.replicas.TopicByID(part.id)
	switch {
	case t == nil && part.known.Load():
		return nil, errcode.UnknownTopicOrPartition
	case t == nil:
		return nil, errcode.UnknownTopicId
	case !r.May(acl.Read, acl.TopicType, t.Name):
		return nil, errcode.TopicAuthorizationFailed
	}
	part.known.Store(true)
	if code := r.InjectedError(t.Name, part.index); code != errcode.None {
		return nil, code
	}
	p, code := s.replicas.Leader(t, part.index, -1)
	if code != errcode.None {
		return nil, code
	}
	return s.leaderFor(share.Key{Group: who.group, Topic: part.id, Partition: part.index}, p), errcode.None
}

// load loads the session's share partitions that are not loaded yet, and then calls then.
func (f *shareFetch) load(then func()) {
	var leaders []*shareLeader
	for _, part := range f.parts {
		if l, code := f.all.find(f.r, f.x.who, part); code == errcode.None {
			leaders = append(leaders, l)
		}
	}
	async.Gather(len(leaders), func(i int, done func()) { leaders[i].load(done) }, then)
}

// acquire acquires records in all partitions. It responds unless there were none and the request may still wait.
func (f *shareFetch) acquire() {
	f.seen, f.leaders = make(map[*replicas.Partition]int64), make(map[*shareLeader]int64)
	maxBytes, maxRecords := int(min(f.req.MaxBytes, int32(f.all.meta.Config().Int("fetch.max.bytes")))),
		int64(f.req.MaxRecords)
	maxBytes = f.r.MaxFetchBytes(maxBytes)
	for _, part := range f.parts {
		l, code := f.all.find(f.r, f.x.who, part)
		if code == errcode.None {
			var records []byte
			var got []sharepartition.Acquisition
			records, got, code = f.read(l, maxBytes, maxRecords)
			if len(got) > 0 {
				f.found = true
				out := f.result(part.sharedKey)
				out.Records = records
				for _, a := range got {
					out.AcquiredRecords = append(out.AcquiredRecords,
						message.AcquiredRecords{FirstOffset: a.First, LastOffset: a.Last, DeliveryCount: a.Count})
					maxRecords -= a.Last - a.First + 1
				}
				maxBytes = max(0, maxBytes-len(records))
			}
		}
		if code != errcode.None {
			out := f.result(part.sharedKey)
			out.ErrorCode, out.ErrorMessage = int16(code), new(code.Text())
			if code == errcode.NotLeaderOrFollower || code == errcode.FencedLeaderEpoch {
				f.lost = true
				out.CurrentLeader.LeaderId, out.CurrentLeader.LeaderEpoch, _ = f.all.replicas.CurrentLeader(f.r.Listener,
					f.all.replicas.TopicByID(part.id), part.index)
			}
		}
	}
	left := f.maxWait - time.Since(f.r.Received)
	nothingToReport := !f.found && !f.lost
	if nothingToReport && left > 0 && f.req.MaxRecords > 0 {
		f.wait(left)
		return
	}
	f.respond()
}

// wait acquires again when a log has grown, records were released, or the time is up.
func (f *shareFetch) wait(left time.Duration) {
	keys := make([]*replica.Partition, 0, len(f.seen))
	for p := range f.seen {
		keys = append(keys, p.Replica)
	}
	bound := f.all.shareSettings(f.x.who.group).bound
	op := &purgatory.Operation{Try: func() bool {
		for p, seen := range f.seen {
			if p.MayRead(-1, true) != errcode.None || p.Log.Readable(bound) != seen {
				return true
			}
		}
		for l, seen := range f.leaders {
			l.mu.Lock()
			changed := l.changes != seen
			l.mu.Unlock()
			if changed {
				return true
			}
		}
		return false
	}, Done: func(o purgatory.Outcome) {
		if o != purgatory.Satisfied {
			f.maxWait = 0
		}
		if f.x.ended.Load() { // the session is closed, so acquired records would stay locked in vain
			f.r.Resume(f.respond)
			return
		}
		f.load(func() { f.r.Resume(f.acquire) }) // the start offset may have been reset meanwhile
	}}
	f.all.replicas.Watch(op, left, keys...)
}

// respond sends the partitions that the request named, and those with records, errors or acknowledgement results.
func (f *shareFetch) respond() {
	resp := message.NewShareFetchResponse()
	resp.AcquisitionLockTimeoutMs = int32(f.all.shareSettings(f.x.who.group).Lock.Milliseconds())
	if f.req.ShareSessionEpoch != finalShareEpoch {
		for _, part := range f.parts {
			if f.named[part.sharedKey] {
				f.result(part.sharedKey)
			}
		}
	}
	for _, key := range f.order {
		t := request.Entry(&resp.Responses, func(t message.ShareFetchableTopicResponse) bool {
			return t.TopicId == key.id
		}, message.ShareFetchableTopicResponse{TopicId: key.id})
		p := f.results[key]
		t.Partitions = append(t.Partitions, *p)
		if p.CurrentLeader.LeaderId > 0 || p.ErrorCode == int16(errcode.NotLeaderOrFollower) {
			if id, _, node := f.all.replicas.CurrentLeader(f.r.Listener, f.all.replicas.TopicByID(key.id),
				key.index); node != nil {
				resp.NodeEndpoints = append(resp.NodeEndpoints, message.ShareFetchResponseNodeEndpoint{NodeId: id,
					Host: f.r.AdvertisedHost(node.Host), Port: node.Port, Rack: node.Rack})
			}
		}
	}
	f.r.Respond(resp)
}
