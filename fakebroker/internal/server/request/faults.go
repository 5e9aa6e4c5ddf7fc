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

// inject lets a fault rule have its way with a request; false means that no rule wants it.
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
		next = func() { go func() { arrived(); applyFault() }() } // ends with the hook, which may well stop this broker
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

// pointOf is a request as fault rules see it. Its names belong to it alone, so that a hook may ask for them while the
// connection, or the broker, ends.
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
		srv.handler(r) // late, or to lose its answer
	case failsByTopic(r.Body), (r.Key == wire.KeyShareFetch || r.Key == wire.KeyShareAcknowledge) && !aboutShareSession(o.Code):
		srv.handler(r) // the handler asks the outcome topic by topic
	default:
		if resp := errresp.For(r.Body, r.Version, o.Code); resp != nil {
			r.Respond(resp)
			return
		}
		r.Close(fmt.Errorf("fault rule for %s: error %s has no place in this API's answer", r.Key, o.Code.Name()))
	}
}

// failsByTopic lists the APIs whose handlers ask Outcome.For.
func failsByTopic(req message.Request) bool {
	switch req.(type) {
	case *message.ProduceRequest, *message.FetchRequest, *message.ListOffsetsRequest, *message.DeleteRecordsRequest,
		*message.OffsetForLeaderEpochRequest:
		return true
	}
	return false
}

// aboutShareSession reports whether brokers give a code for a whole ShareFetch or ShareAcknowledge. Other codes are about partitions.
func aboutShareSession(code errcode.Code) bool {
	return code == errcode.ShareSessionNotFound || code == errcode.InvalidShareSessionEpoch || code == errcode.ShareSessionLimitReached ||
		code == errcode.GroupAuthorizationFailed
}

// Faulted reports whether a fault rule injects an error code into this request, for all topics or for some.
func (r *Request) Faulted() bool { return r.outcome.Code != errcode.None }

// InjectedError returns the error code that a fault rule injects for a topic, or errcode.None.
func (r *Request) InjectedError(topic string) errcode.Code { return r.outcome.For(topic) }
