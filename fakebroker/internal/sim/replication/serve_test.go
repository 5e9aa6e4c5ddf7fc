package replication

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// fetchSession is the leader's side of a fetch session.
type fetchSession struct {
	id, epoch int32
	parts     []*fetchPart
}

// fetchPart is one partition of a session, with its last request and response.
type fetchPart struct {
	r           *replica
	q           message.FetchRequestFetchPartition
	high, start int64
}

// fetchWait is a delayed fetch.
type fetchWait struct {
	s    *fetchSession
	over func()
	done bool
}

// serve handles a request from another broker.
func (n *node) serve(req message.Request, reply func(message.Response)) {
	switch req := req.(type) {
	case *message.FetchRequest:
		n.serveFetch(req, reply)
	case *message.ListOffsetsRequest:
		reply(n.listOffsets(req))
	}
}

func (n *node) replica(k machine.Key) *replica {
	return n.replicas[slices.IndexFunc(n.replicas, func(r *replica) bool { return r.key == k })]
}

func (n *node) serveFetch(req *message.FetchRequest, reply func(message.Response)) {
	s, code := n.session(req)
	if code != errcode.None {
		n.w.Sometimes("fetch: " + code.Name())
		resp := message.NewFetchResponse()
		resp.ErrorCode = int16(code)
		reply(resp)
		return
	}
	full := req.SessionEpoch == 0
	if read, changed := n.readAll(s, req); changed {
		reply(s.response(read, full))
		return
	}
	wait := &fetchWait{s: s}
	wait.over = func() {
		if !wait.done {
			wait.done = true
			read, _ := n.readAll(s, nil)
			reply(s.response(read, full))
		}
	}
	n.waits = append(n.waits, wait)
	n.schedule(time.Duration(req.MaxWaitMs)*time.Millisecond, func() { n.do(wait.over) })
}

// completeFetches responds to the delayed fetches whose wait is over.
func (n *node) completeFetches() {
	waits := n.waits
	n.waits = nil
	for _, wait := range waits {
		if !wait.done && slices.ContainsFunc(wait.s.parts, func(p *fetchPart) bool {
			return p.r.m == nil || p.r.m.MayRead(p.q.CurrentLeaderEpoch, true) != errcode.None || p.r.log.end > p.q.FetchOffset
		}) {
			wait.over()
		}
		if !wait.done {
			n.waits = append(n.waits, wait)
		}
	}
}

// session finds the session of a request and brings it up to date.
func (n *node) session(req *message.FetchRequest) (*fetchSession, errcode.Code) {
	s := n.sessions[req.SessionId]
	switch {
	case req.SessionEpoch == 0:
		delete(n.sessions, req.SessionId)
		s = &fetchSession{epoch: 1}
		if !clockwork.Chance(n.w.net.Rand, 10) { // else the session cache is full
			s.id = 1 + n.w.net.Rand.Int32N(1<<30)
			n.sessions[s.id] = s
		}
	case s == nil:
		return nil, errcode.FetchSessionIdNotFound
	case s.epoch != req.SessionEpoch:
		return nil, errcode.InvalidFetchSessionEpoch
	default:
		s.epoch++
	}
	for _, t := range req.ForgottenTopicsData {
		for _, i := range t.Partitions {
			s.parts = slices.DeleteFunc(s.parts, func(p *fetchPart) bool { return p.r.key == machine.Key{Topic: t.TopicId, Index: i} })
		}
	}
	for _, t := range req.Topics {
		for _, q := range t.Partitions {
			r := n.replica(machine.Key{Topic: t.TopicId, Index: q.Partition})
			if i := slices.IndexFunc(s.parts, func(p *fetchPart) bool { return p.r == r }); i >= 0 {
				s.parts[i].q = q
			} else {
				s.parts = append(s.parts, &fetchPart{r: r, q: q, high: -1, start: -1})
			}
		}
	}
	return s, errcode.None
}

// readAll reads the partitions of a session. req is nil for a fetch that has waited: the followers' progress is noted once.
func (n *node) readAll(s *fetchSession, req *message.FetchRequest) (read []message.FetchResponsePartitionData, changed bool) {
	left := int(n.o.FetchResponseMaxBytes)
	for _, p := range s.parts {
		d, worth := n.readPart(p, req, left, left == int(n.o.FetchResponseMaxBytes))
		left = max(left-len(d.Records), 0)
		read, changed = append(read, d), changed || worth
	}
	return read, changed
}

// response builds a response from what was read for each partition. An incremental one omits what the follower knows.
func (s *fetchSession) response(read []message.FetchResponsePartitionData, full bool) *message.FetchResponse {
	resp := message.NewFetchResponse()
	resp.SessionId = s.id
	var first, last []*fetchPart
	for i, p := range s.parts {
		d := &read[i]
		if len(d.Records) > 0 {
			last = append(last, p) // its turn comes after that of all others
		} else {
			first = append(first, p)
		}
		if !full && len(d.Records) == 0 && d.ErrorCode == 0 && d.DivergingEpoch.Epoch < 0 && d.HighWatermark == p.high && d.LogStartOffset == p.start {
			continue
		}
		p.high, p.start = d.HighWatermark, d.LogStartOffset
		if n := len(resp.Responses); n == 0 || resp.Responses[n-1].TopicId != p.r.key.Topic {
			resp.Responses = append(resp.Responses, message.FetchableTopicResponse{TopicId: p.r.key.Topic})
		}
		t := &resp.Responses[len(resp.Responses)-1]
		t.Partitions = append(t.Partitions, *d)
	}
	s.parts = append(first, last...)
	return resp
}

// readPart reads one partition. worth is true if the response must not be delayed.
func (n *node) readPart(p *fetchPart, req *message.FetchRequest, left int, first bool) (d message.FetchResponsePartitionData, worth bool) {
	w, r := n.w, p.r
	d.SetDefaults()
	d.PartitionIndex = r.key.Index
	code, withheld := errcode.UnknownTopicId, false
	switch {
	case r.m == nil:
	case req == nil:
		if code = r.m.MayRead(p.q.CurrentLeaderEpoch, true); code == errcode.None && p.q.FetchOffset < r.log.start {
			code = errcode.OffsetOutOfRange // deleted since
		}
	default:
		a, e := r.m.Fetched(n.clock(), &machine.Fetch{Replica: req.ReplicaState.ReplicaId, BrokerEpoch: req.ReplicaState.ReplicaEpoch,
			LeaderEpoch: p.q.CurrentLeaderEpoch, Offset: p.q.FetchOffset, LastEpoch: p.q.LastFetchedEpoch, LogStart: p.q.LogStartOffset,
			Throttled: w.faulty && w.menu.throttle && clockwork.Chance(w.disk, 3)})
		r.carryOut(e)
		if code, withheld = a.Code, a.Withheld; a.Diverging.Epoch >= 0 {
			w.Sometimes("fetch: diverging epoch")
			d.DivergingEpoch.Epoch, d.DivergingEpoch.EndOffset = a.Diverging.Epoch, a.Diverging.EndOffset
			d.HighWatermark, d.LogStartOffset = r.log.high, r.log.start
			return d, true
		}
	}
	if code != errcode.None {
		w.Sometimes("fetch: " + code.Name())
		d.ErrorCode, d.HighWatermark = int16(code), -1
		return d, true
	}
	d.HighWatermark, d.LogStartOffset = r.log.high, r.log.start
	if withheld {
		w.Sometimes("fetch: throttled")
		return d, false
	}
	d.Records = append(d.Records, r.log.read(p.q.FetchOffset, min(left, int(p.q.PartitionMaxBytes)), first)...)
	return d, len(d.Records) > 0
}

func (n *node) listOffsets(req *message.ListOffsetsRequest) message.Response {
	resp := message.NewListOffsetsResponse()
	for _, t := range req.Topics {
		out := message.ListOffsetsTopicResponse{Name: t.Name}
		for _, q := range t.Partitions {
			var p message.ListOffsetsPartitionResponse
			p.SetDefaults()
			p.PartitionIndex, p.ErrorCode = q.PartitionIndex, int16(errcode.UnknownTopicOrPartition)
			i := slices.IndexFunc(n.replicas, func(r *replica) bool { return topicName(r.key) == t.Name && r.key.Index == q.PartitionIndex })
			if r := n.replicas[i]; r.m != nil {
				p.ErrorCode = int16(r.m.MayRead(q.CurrentLeaderEpoch, true))
				if p.Offset = r.log.end; q.Timestamp == -2 {
					p.Offset = r.log.start
				}
			}
			out.Partitions = append(out.Partitions, p)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
