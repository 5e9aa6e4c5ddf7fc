package request

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Handle implements network.Handler. It decodes a frame and passes the request to the Handler. As in Kafka, an
// unreadable or unsupported request closes the connection. Only ApiVersions gets a response in every version.
func (srv *Server) Handle(x *network.Exchange) {
	s := srv.sessionOf(x.Conn)
	if srv.expired(s, x.Conn) {
		x.Fail(errExpired)
		return
	}
	if s.auth == awaitRawToken {
		srv.rawToken(x, s)
		return
	}
	var rd wire.Reader
	rd.Reset(x.Frame)
	head, err := wire.ReadRequestHeader(&rd)
	if err != nil {
		x.Fail(fmt.Errorf("request header: %w", err))
		return
	}
	if s.profileView != nil && isNode(head.Key, head.Version, rd) {
		s.profileView = nil
	}
	r := &s.request
	*r = Request{
		Key:           head.Key,
		Version:       head.Version,
		CorrelationID: head.CorrelationID,
		ClientID:      head.ClientID,
		Listener:      x.Conn.Listener,
		Principal:     s.principal,
		RemoteAddr:    x.Conn.Remote,
		Received:      x.Timing.Received,
		x:             x,
		session:       s,
		profileView:   s.profileView,
		authorizer:    srv.opts.Authorizer,
		quotas:        srv.quotas.Load(),
	}
	if s.peer {
		r.authorizer, r.quotas = nil, nil
	} else if srv.opts.Refusals != nil {
		r.collector = srv
	}
	x.Tag = r
	if err := srv.checkServed(r); err != nil {
		r.Close(err)
		return
	}
	if !s.peer {
		x.Responded = &srv.metrics.apis[r.Key].responded
	}
	early := s.checkAuthState(head.Key, r.Received)
	if early != nil && s.auth != awaitAuthenticate {
		r.Close(early)
		return
	}
	if !srv.apisFor(r).Serves(head.Key, head.Version) {
		if head.Key == wire.KeyApiVersions {
			srv.respondUnsupportedApiVersions(r)
			return
		}
		low, high := srv.apis.versions(head.Key)
		r.Close(fmt.Errorf("%s request of version %d: versions %d to %d are served", head.Key, head.Version, low, high))
		return
	}
	r.Body = s.body(head.Key)
	if err := r.Body.ReadFrom(&rd, head.Version); err != nil {
		r.Close(fmt.Errorf("request body: %w", err))
		return
	}
	if early != nil { // between handshake and login, Kafka responds if the API has an error response
		srv.rejectBeforeLogin(r, early)
		return
	}
	srv.noteArrival(r)
	if !s.peer && (srv.opts.Faults.Active() || srv.late.waiting.Load() > 0) && srv.inject(r) {
		return
	}
	srv.handler(r)
}

// checkServed returns an error if the node or its profile does not accept a request at all.
func (srv *Server) checkServed(r *Request) error {
	switch {
	case !srv.apis.Has(r.Key):
		return notServed(r.Key)
	case r.profileView != nil:
		return r.profileView.closeReason(r)
	}
	return nil
}

// apisFor returns the APIs that are served to the sender of a request.
func (srv *Server) apisFor(r *Request) *APIs {
	if r.profileView != nil {
		return &r.profileView.apis
	}
	return srv.apis
}

func notServed(k wire.Key) error {
	if k.Valid() {
		return fmt.Errorf("%s requests are not served by this broker (ApiVersions lists those that are)", k)
	}
	return fmt.Errorf("unknown API key %d", int16(k))
}

// Sent implements network.Handler. It records the timing of a completed request, and drops the references to its frame.
func (srv *Server) Sent(x *network.Exchange) {
	r, ok := x.Tag.(*Request)
	if !ok {
		return
	}
	srv.metrics.handling.Add(int64(x.Timing.Local))
	srv.metrics.sending.Add(int64(x.Timing.Send))
	if !r.session.peer {
		srv.metrics.record(r.Key, &x.Timing)
	}
	if produce, ok := r.Body.(*message.ProduceRequest); ok {
		for i := range produce.TopicData {
			partitions := produce.TopicData[i].PartitionData
			for j := range partitions {
				partitions[j].Records = nil
			}
		}
	}
}

// finish passes the response to the connection, unless a fault rule drops it.
func (r *Request) finish(a network.Response) {
	if hook := r.outcome.Answered; hook != nil {
		r.outcome.Answered = nil
		go func() { hook(); r.finish(a) }() // ends with the hook, which may stop this broker
		return
	}
	if r.late != nil {
		r.late.served(r)
	}
	if r.outcome.Lose {
		if held, ok := a.(network.Releaser); ok {
			held.Release()
		}
		r.x.Fail(byRule("fault rule: %s applied, response lost", r.Key))
		return
	}
	if r.quotas != nil {
		a = &meteredResponse{a, r}
	}
	r.x.Complete(a)
}

// body returns a message to decode a request into. Produce and Fetch messages are reused: a connection has one request
// at a time, and handlers do not use Body after responding.
func (s *session) body(k wire.Key) message.Request {
	switch k {
	case wire.KeyProduce:
		return &s.produce
	case wire.KeyFetch:
		return &s.fetch
	}
	return message.NewRequest(k)
}

// respondUnsupportedApiVersions handles an ApiVersions request that is too new. The response has version 0, and lists
// only the supported versions of ApiVersions itself.
func (srv *Server) respondUnsupportedApiVersions(r *Request) {
	low, high := srv.apisFor(r).versions(wire.KeyApiVersions)
	resp := message.NewApiVersionsResponse()
	resp.ErrorCode = int16(errcode.UnsupportedVersion)
	if high >= 3 { // Kafka before 2.4 lists nothing (KIP-511)
		resp.ApiKeys = []message.ApiVersion{{ApiKey: int16(wire.KeyApiVersions), MinVersion: low, MaxVersion: high}}
	}
	r.Version = 0
	r.Respond(resp)
}
