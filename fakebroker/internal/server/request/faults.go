package request

import (
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// inject applies the fault rules to a request. It returns false if none matches, and the caller then handles the
// request.
func (srv *Server) inject(r *Request) bool {
	r.outcome = srv.opts.Faults.Match(srv.pointOf(r))
	if srv.late.waiting.Load() > 0 {
		r.late = &srv.late
	}
	if r.outcome.IsZero() {
		return false
	}
	x, arrived := r.x, r.outcome.Arrived
	next := func() { x.Resume(func() { srv.applyFault(r) }) }
	if arrived != nil {
		applyFault := next
		next = func() { go func() { arrived(); applyFault() }() } // ends with the hook, which may stop this broker
	}
	switch {
	case r.outcome.Delay > 0:
		time.AfterFunc(r.outcome.Delay, next)
	case arrived != nil:
		next()
	default:
		srv.applyFault(r)
	}
	return true
}

// pointOf describes a request for fault rules. The names are computed on demand, and a hook may read them while the
// connection or the broker closes.
func (srv *Server) pointOf(r *Request) fault.Point {
	p := fault.Point{Key: r.Key, Broker: srv.meta.NodeID}
	if r.ClientID != nil {
		p.ClientID = *r.ClientID
	}
	names := sync.OnceValue(func() requestNames { return namesOf(srv.meta.Image(), r.Body) })
	p.Topics = func() []string { return names().topics }
	p.Groups = func() []string { return names().groups }
	p.TransactionalIDs = func() []string { return names().transactionalIDs }
	return p
}

func (srv *Server) applyFault(r *Request) {
	o := &r.outcome
	switch {
	case o.Late:
		srv.late.detach(srv, r)
		r.Close(fmt.Errorf("fault rule for %s: connection dropped, the request comes later", r.Key))
	case o.Hang:
		srv.NeverRespond(r, fmt.Errorf("fault rule for %s: hang", r.Key))
	case o.Drop:
		r.Close(fmt.Errorf("fault rule for %s: connection dropped", r.Key))
	case o.Code == errcode.None:
		srv.handler(r) // the rule only delays the request or affects its response
	case failsByTopic(r.Body), (r.Key == wire.KeyShareFetch || r.Key == wire.KeyShareAcknowledge) &&
		!aboutShareSession(o.Code):
		srv.handler(r) // the handler calls InjectedError for each topic
	default:
		if resp := errresp.For(r.Body, r.Version, o.Code); resp != nil {
			r.Respond(resp)
			return
		}
		r.Close(fmt.Errorf("fault rule for %s: error %s has no place in this API's response", r.Key, o.Code.Name()))
	}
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

// InjectedError returns the error code that a fault rule injects for a topic, or errcode.None.
func (r *Request) InjectedError(topic string) errcode.Code { return r.outcome.For(topic) }
