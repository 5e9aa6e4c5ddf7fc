package producer

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// request sends a machine.Request over a connection. Both are reused together, so sending does not allocate.
type request struct {
	p     *Producer
	m     *machine.Request
	call  seam.Call
	reply seam.Reply
	// broker and parts are for moved, which may run while the batches of a revoked request are reused.
	broker int32
	parts  []*part
	// written is issued, begun or revoked. A request can be revoked until the connection begins to write it.
	written atomic.Int32
}

const (
	issued  = iota // queued on the connection
	begun          // the connection has begun to read the batches
	revoked        // cancelled: it will not be written, and its Done is ignored
)

// errRevoked is the error of a request that was cancelled before it was written.
var errRevoked = errors.New("no connection to the broker in time")

// The versions of Produce this package writes: 3 is the first with magic 2 batches, 7 the first that takes zstd, 13
// the first with topic ids instead of names.
const (
	minVersion  = 3
	zstdVersion = 7
	idVersion   = 13
	// implicitVersion is the first whose leaders add their partitions to the transaction themselves (KIP-890).
	implicitVersion = 12
)

// send issues a Produce request. It first groups the batches by topic; the machine does not depend on their order.
func (l *loop) send(mr *machine.Request) {
	r, _ := mr.Owner.(*request)
	if r == nil {
		r = &request{p: l.p, m: mr}
		mr.Owner = r
		r.call.AppendVec = r.appendTo
		r.call.Done = r.done
		r.call.Moved = r.moved
	}
	p := l.p
	r.call.Key = wire.KeyProduce
	r.call.MinVersion, r.call.MaxVersion = minVersion, idVersion
	if p.cfg.Compression == Zstd {
		r.call.MinVersion = zstdVersion
	}
	if p.txnID != nil {
		l.boundVersions(&r.call)
		r.call.TransactionalID = *p.txnID
	}
	r.broker, r.parts = mr.Broker, r.parts[:0]
	mixed := false
	first := topicOf(mr.Batches[0])
	for _, mb := range mr.Batches {
		t := topicOf(mb)
		mixed = mixed || t != first
		b := batchOf(mb)
		r.parts = append(r.parts, b.part)
		l.rebuild(b)
		b.topicID = *t.id.Load()
		if b.topicID.IsZero() {
			r.call.MaxVersion = min(r.call.MaxVersion, idVersion-1)
		}
		if mb.Attempts > 1 {
			p.meter.SendRetries.Add(int64(mb.Count))
		}
		b.part.blocked.Store(0)
	}
	if mixed {
		slices.SortStableFunc(mr.Batches, func(a, b *machine.Batch) int { return topicOf(a).number - topicOf(b).number })
	}
	r.written.Store(issued)
	l.inFlight = append(l.inFlight, r)
	r.call.Timeout = p.cfg.RequestTimeout
	r.call.NoResponse = p.cfg.Acks == AcksNone
	seam.Issue(p.cl, mr.Broker, seam.Produce, &r.call)
}

func batchOf(mb *machine.Batch) *batch { return mb.Owner.(*batch) }

func topicOf(mb *machine.Batch) *topic { return batchOf(mb).part.topic }

// appendTo encodes the body of a Produce request. It refers to the batches instead of copying them. It runs on the
// connection's goroutine, and computes their checksums there.
//
//	transactional id, acks, timeout, [ name or id, [ partition, records ] ]
//
// From version 9 on, lengths are compact and each struct ends with an empty list of tagged fields.
func (r *request) appendTo(v *seam.Vec, version int16) error {
	if !r.written.CompareAndSwap(issued, begun) {
		return errRevoked
	}
	flexible := version >= 9
	batches := r.m.Batches
	if flexible {
		v.B = wire.AppendCompactNullableString(v.B, r.p.txnID)
	} else {
		v.B = wire.AppendNullableString(v.B, r.p.txnID)
	}
	v.B = wire.AppendInt16(v.B, int16(r.p.cfg.Acks))
	v.B = wire.AppendInt32(v.B, int32(r.p.cfg.RequestTimeout/time.Millisecond))
	topics := 0
	for i := range batches {
		if i == 0 || topicOf(batches[i]) != topicOf(batches[i-1]) {
			topics++
		}
	}
	v.B = appendLen(v.B, flexible, topics)
	for i := 0; i < len(batches); {
		t := topicOf(batches[i])
		end := i + 1
		for end < len(batches) && topicOf(batches[end]) == t {
			end++
		}
		switch {
		case version >= idVersion:
			v.B = wire.AppendUUID(v.B, batchOf(batches[i]).topicID)
		case flexible:
			v.B = wire.AppendCompactString(v.B, t.name)
		default:
			v.B = wire.AppendString(v.B, t.name)
		}
		v.B = appendLen(v.B, flexible, end-i)
		for ; i < end; i++ {
			b := batchOf(batches[i])
			bytes := b.bytes(r.p.txnID != nil)
			v.B = wire.AppendInt32(v.B, b.part.index)
			if flexible {
				v.B = wire.AppendUvarint(v.B, uint32(len(bytes)+1))
				v.Ref(bytes)
				v.B = append(v.B, 0)
			} else {
				v.B = wire.AppendInt32(v.B, int32(len(bytes)))
				v.Ref(bytes)
			}
		}
		if flexible {
			v.B = append(v.B, 0)
		}
	}
	if flexible {
		v.B = append(v.B, 0)
	}
	return nil
}

func appendLen(b []byte, flexible bool, n int) []byte {
	if flexible {
		return wire.AppendCompactArrayLen(b, n)
	}
	return wire.AppendArrayLen(b, n)
}

// done is the request's seam.Call.Done.
func (r *request) done(reply seam.Reply) {
	if r.written.Load() == revoked {
		return // revoke has already reported it to the machine, and r is not reused
	}
	r.reply = reply
	r.p.loop.replied(r)
}

// moved is the request's seam.Call.Moved. Without idempotence a retry can duplicate records, and some services move
// leaders while writes succeed. So the broker must then have left the cluster, and each partition needs a new leader.
func (r *request) moved() bool {
	top, idempotent := r.p.cl.Topology(), r.p.cfg.Idempotence
	if _, listed := top.Brokers[r.broker]; listed && !idempotent {
		return false
	}
	for _, pt := range r.parts {
		now := top.Topic(pt.topic.name).Partition(pt.index)
		if now == nil || now.Leader == r.broker {
			return false
		}
		if now.Leader < 0 && !idempotent {
			return false
		}
	}
	return true
}

// revoke cancels a request, unless the connection has begun to write it. The machine is told in the next step. The
// batches are free at once, because the connection does not read those of a revoked request.
func (l *loop) revoke(r *request) bool {
	if !r.written.CompareAndSwap(issued, revoked) {
		return false
	}
	m := r.m
	m.Owner = nil // r cannot be reused: the client holds it until its call ends
	m.Err, m.Recalled = errRevoked, true
	l.inFlight.remove(r)
	l.cancelled = append(l.cancelled, m)
	l.event(machine.Event{Kind: machine.Replied, Request: m})
	return true
}

// revokeExpired cancels unwritten requests that contain an expired batch. Those batches then fail with ErrNotWritten
// instead of ErrOutcomeUnknown.
func (l *loop) revokeExpired(now time.Time) {
	for _, r := range slices.Clone(l.inFlight) {
		for _, mb := range r.m.Batches {
			if !now.Before(mb.Created.Add(l.p.cfg.DeliveryTimeout)) {
				l.revoke(r)
				break
			}
		}
	}
}

// requests are in the order in which they were issued.
type requests []*request

// containing returns the request that has a batch, or nil.
func (list requests) containing(mb *machine.Batch) *request {
	for _, r := range list {
		if slices.Contains(r.m.Batches, mb) {
			return r
		}
	}
	return nil
}

func (list *requests) remove(r *request) {
	if i := slices.Index(*list, r); i >= 0 {
		*list = slices.Delete(*list, i, i+1)
	}
}

// response is reusable memory for decoding Produce responses.
type response struct {
	msg    message.ProduceResponse
	reader wire.Reader
	hints  []seam.LeaderHint
}

// decode stores the results of the response in the machine's request. It passes new leaders (KIP-951) and the throttle
// time on to the client.
func (r *request) decode(s *response) {
	m := r.m
	m.Results = slices.Grow(m.Results[:0], len(m.Batches))[:len(m.Batches)]
	if r.reply.Err != nil {
		m.Err, m.Written = r.reply.Err, r.reply.Written
		m.Fatal = !client.Retriable(m.Err)
		return
	}
	r.p.meter.SendLatency.Add(r.reply.Latency)
	if r.call.NoResponse {
		return
	}
	s.reader.Reset(r.reply.Body)
	err := s.msg.ReadFrom(&s.reader, r.reply.Version)
	r.reply.Body = nil
	if err != nil {
		m.Err, m.Written = err, true
		return
	}
	for i, mb := range m.Batches {
		m.Results[i] = machine.Result{Missing: true, BaseOffset: -1, AppendTime: -1}
		batchOf(mb).part.slot = i
	}
	s.hints = s.hints[:0]
	for i := range s.msg.Responses {
		tr := &s.msg.Responses[i]
		t := r.topic(tr)
		if t == nil {
			continue // the request did not have this topic
		}
		parts := *t.parts.Load()
		for j := range tr.PartitionResponses {
			pr := &tr.PartitionResponses[j]
			if pr.Index < 0 || int(pr.Index) >= len(parts) {
				continue
			}
			at := parts[pr.Index].slot
			if at >= len(m.Batches) || batchOf(m.Batches[at]).part != parts[pr.Index] {
				continue // the request did not have this partition
			}
			b := batchOf(m.Batches[at])
			m.Results[at] = resultOf(pr)
			if tooLarge(m.Results[at].Code) && b.m.Count > 1 {
				r.p.sizes.Refused(&t.limit, b.plainSize, time.Now())
			}
			if now := pr.CurrentLeader; now.LeaderId >= 0 {
				s.hints = append(s.hints,
					seam.LeaderHint{TopicID: b.topicID, Partition: pr.Index, Leader: now.LeaderId, Epoch: now.LeaderEpoch})
			}
		}
	}
	if len(s.hints) > 0 {
		seam.LearnLeaders(r.p.cl, s.hints, nodesOf(s.msg.NodeEndpoints))
	}
	if wait := time.Duration(s.msg.ThrottleTimeMs)*time.Millisecond - r.reply.Held; s.msg.ThrottleTimeMs > 0 && wait > 0 {
		seam.Throttle(r.p.cl, m.Broker, seam.Produce, wire.KeyProduce, wait)
		r.p.throttle.Store(max(r.p.throttle.Load(), int64(wait)))
	}
}

// topic finds the request's topic that tr refers to, or returns nil. Brokers do not keep the order of the request.
func (r *request) topic(tr *message.TopicProduceResponse) *topic {
	var last *topic
	for _, mb := range r.m.Batches {
		t := topicOf(mb)
		if t == last {
			continue
		}
		last = t
		matches := t.name == tr.Name
		if r.reply.Version >= idVersion {
			matches = batchOf(mb).topicID == tr.TopicId
		}
		if matches {
			return t
		}
	}
	return nil
}

// tooLarge reports whether a batch exceeds the topic's max.message.bytes or segment.bytes.
func tooLarge(c errcode.Code) bool {
	return c == errcode.MessageTooLarge || c == errcode.RecordListTooLarge
}

func resultOf(pr *message.PartitionProduceResponse) machine.Result {
	res := machine.Result{
		Code: errcode.Code(pr.ErrorCode), BaseOffset: pr.BaseOffset, AppendTime: pr.LogAppendTimeMs,
	}
	if pr.ErrorCode == 0 {
		return res
	}
	c := &machine.Complaint{Message: text(pr.ErrorMessage)}
	res.Complaint = c
	for _, e := range pr.RecordErrors {
		c.Records = append(c.Records, machine.RecordError{Index: e.BatchIndex, Message: text(e.BatchIndexErrorMessage)})
	}
	return res
}

func nodesOf(endpoints []message.ProduceResponseNodeEndpoint) []client.Node {
	nodes := make([]client.Node, 0, len(endpoints))
	for _, e := range endpoints {
		nodes = append(nodes, client.Node{ID: e.NodeId, Host: e.Host, Port: e.Port, Rack: text(e.Rack)})
	}
	return nodes
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
