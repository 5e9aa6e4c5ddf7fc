package request

import (
	"fmt"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// inject applies the fault rules to a request. It returns false if none matches, and the caller then handles the
// request.
func (srv *Server) inject(r *Request) bool {
	var frame []byte
	r.outcome = srv.opts.Faults.Match(srv.pointOf(r, &frame))
	if srv.late.waiting.Load() > 0 {
		r.late = &srv.late
	}
	if r.outcome.IsZero() {
		return false
	}
	o := &r.outcome
	seesRequest := o.Decide != nil || o.Respond != nil
	if seesRequest || o.Arrived != nil || o.Answered != nil {
		frame = slices.Clone(r.x.Frame) // handlers change it, and the connection reuses it
	}
	if decide := o.Decide; decide != nil {
		srv.callTest(r, func() (next func()) {
			outcome := decide()
			return func() {
				r.outcome = outcome
				srv.beginFault(r)
			}
		})
		return true
	}
	srv.beginFault(r)
	return true
}

// beginFault waits for the delay and the OnArrival function of a rule, and then applies its action.
func (srv *Server) beginFault(r *Request) {
	x, arrived := r.x, r.outcome.Arrived
	next := func() { x.Resume(func() { srv.applyFault(r) }) }
	if arrived != nil {
		applyFault := next
		next = func() { go func() { arrived(); applyFault() }() } // ends with the hook, which may stop this broker
	}
	switch {
	case r.outcome.Delay > 0:
		srv.delay(r, next)
	case arrived != nil:
		next()
	default:
		srv.applyFault(r)
	}
}

// pointOf describes a request for fault rules. The names are computed on demand, and a hook may read them while the
// connection or the broker closes. The caller fills frame before any hook runs.
func (srv *Server) pointOf(r *Request, frame *[]byte) fault.Point {
	p := fault.Point{Key: r.Key, Version: r.Version, Broker: srv.meta.NodeID, ClientID: r.Client()}
	names := sync.OnceValue(func() requestNames { return namesOf(srv.meta.Image().TopicByID, r.Body) })
	p.Topics = func() []string { return names().topics }
	p.Groups = func() []string { return names().groups }
	p.TransactionalIDs = func() []string { return names().transactionalIDs }
	p.Partitions = func(topic string) []int32 { return names().partitions[topic] }
	p.Request = func() message.Request {
		rd, req := wire.NewReader(slices.Clone(*frame)), message.NewRequest(p.Key)
		_, _ = wire.ReadRequestHeader(rd) // the same bytes were decoded before
		_ = req.ReadFrom(rd, p.Version)
		return req
	}
	return p
}

func (srv *Server) applyFault(r *Request) {
	o := &r.outcome
	r.injected = o.Code
	switch {
	case o.Late:
		srv.late.detach(srv, r)
		r.Close(byRule("fault rule for %s: connection dropped, the request comes later", r.Key))
	case o.Hang:
		srv.NeverRespond(r, fmt.Errorf("fault rule for %s: hang", r.Key))
	case o.Drop:
		r.Close(byRule("fault rule for %s: connection dropped", r.Key))
	case o.Respond != nil:
		srv.respondAsTest(r)
	case o.Code == errcode.None:
		srv.handler(r) // the rule only delays the request or affects its response
	case o.Applies && r.Key == wire.KeyProduce:
		srv.produceThenFail(r)
	case failsByTopic(r.Body), (r.Key == wire.KeyShareFetch || r.Key == wire.KeyShareAcknowledge) &&
		!aboutShareSession(o.Code):
		srv.handler(r) // the handler calls InjectedError for each topic
	default:
		srv.failWhole(r)
	}
}

// failWhole responds with the rule's error code for the whole request.
func (srv *Server) failWhole(r *Request) {
	o := &r.outcome
	resp := errresp.For(r.Body, r.Version, o.Code)
	switch {
	case resp == nil:
		r.Close(fmt.Errorf("fault rule for %s: error %s has no place in this API's response", r.Key, o.Code.Name()))
	case o.Applies:
		o.Code = errcode.None
		r.substitute = resp
		srv.handler(r)
	default:
		r.Respond(resp)
	}
}

// produceThenFail appends the records, and reports the rule's error code for the partitions that it selects.
func (srv *Server) produceThenFail(r *Request) {
	failure := r.outcome
	r.outcome.Code = errcode.None
	r.Amend(func(resp message.Response) {
		for _, t := range resp.(*message.ProduceResponse).Responses {
			if known := srv.meta.Image().TopicByID(t.TopicId); known != nil {
				t.Name = known.Name
			}
			for i := range t.PartitionResponses {
				p := &t.PartitionResponses[i]
				if p.ErrorCode == 0 {
					p.ErrorCode = int16(failure.ForPartition(t.Name, p.Index))
				}
			}
		}
	})
	srv.handler(r)
}

// failsByTopic reports whether an API's handler applies injected errors itself, with InjectedError.
func failsByTopic(req message.Request) bool {
	switch req.(type) {
	case *message.ProduceRequest, *message.FetchRequest, *message.ListOffsetsRequest, *message.DeleteRecordsRequest,
		*message.OffsetForLeaderEpochRequest:
		return true
	}
	return false
}

// aboutShareSession reports whether a code applies to a whole ShareFetch or ShareAcknowledge request. Other codes apply
// to partitions.
func aboutShareSession(code errcode.Code) bool {
	return code == errcode.ShareSessionNotFound || code == errcode.InvalidShareSessionEpoch ||
		code == errcode.ShareSessionLimitReached ||
		code == errcode.GroupAuthorizationFailed
}

// Faulted reports whether a fault rule injects an error code into this request, for all topics or for some.
func (r *Request) Faulted() bool { return r.outcome.Code != errcode.None }

// InjectedError returns the error code that a fault rule injects for a partition, or errcode.None.
func (r *Request) InjectedError(topic string, partition int32) errcode.Code {
	return r.outcome.ForPartition(topic, partition)
}
