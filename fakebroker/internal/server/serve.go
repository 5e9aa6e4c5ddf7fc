package server

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Handle implements network.Handler: one frame becomes one request in its handler's hands. What cannot be read, or is
// not served, closes the connection, as with Apache Kafka; only ApiVersions has an answer for every version.
func (b *base) Handle(x *network.Exchange) {
	s := b.sessionOf(x.Conn)
	if b.expired(s, x.Conn) {
		x.Fail(errExpired)
		return
	}
	if s.auth == awaitRawToken {
		b.rawToken(x, s)
		return
	}
	var rd wire.Reader
	rd.Reset(x.Frame)
	head, err := wire.ReadRequestHeader(&rd)
	if err != nil {
		x.Fail(fmt.Errorf("request header: %w", err))
		return
	}
	if s.imitation != nil && isNode(head.Key, head.Version, rd) {
		s.imitation = nil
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
		imitation:     s.imitation,
		guard:         b.guard,
		quotas:        b.quotas.Load(),
	}
	if s.peer {
		r.guard, r.quotas = nil, nil
	}
	x.Tag = r
	if err := b.unserved(r); err != nil {
		r.Close(err)
		return
	}
	if !s.peer {
		x.Answered = &b.metrics.apis[r.Key].answered
	}
	early := s.permits(head.Key, r.Received)
	if early != nil && s.auth != awaitAuthenticate {
		r.Close(early)
		return
	}
	if !b.apisFor(r).serve(head.Key, head.Version) {
		if head.Key == wire.KeyApiVersions {
			b.answerUnknownApiVersions(r)
			return
		}
		low, high := b.apis.versions(head.Key)
		r.Close(fmt.Errorf("%s request of version %d: versions %d to %d are served", head.Key, head.Version, low, high))
		return
	}
	r.Body = s.body(head.Key)
	if err := r.Body.ReadFrom(&rd, head.Version); err != nil {
		r.Close(fmt.Errorf("request body: %w", err))
		return
	}
	if early != nil { // between handshake and login there is an answer, as far as the API has a form for it
		b.refuseEarly(r, early)
		return
	}
	if !s.peer && (b.faults.Active() || b.late.waiting.Load() > 0) && b.inject(r) {
		return
	}
	b.admit(r)
}

// unserved returns why a request is not read at all; nil if it is read.
func (b *base) unserved(r *Request) error {
	switch {
	case !b.apis.has(r.Key):
		return notServed(r.Key)
	case r.imitation != nil:
		return r.imitation.hangUp(r)
	}
	return nil
}

// apisFor returns what is served to the sender of a request.
func (b *base) apisFor(r *Request) *apis {
	if r.imitation != nil {
		return &r.imitation.apis
	}
	return b.apis
}

func notServed(k wire.Key) error {
	if k.Valid() {
		return fmt.Errorf("%s requests are not served by this broker (ApiVersions lists those that are)", k)
	}
	return fmt.Errorf("unknown API key %d", int16(k))
}

// Sent implements network.Handler: it files the timing of an answered request, and lets go of its frame.
func (b *base) Sent(x *network.Exchange) {
	r, ok := x.Tag.(*Request)
	if !ok {
		return
	}
	b.metrics.handling.Add(int64(x.Timing.Local))
	b.metrics.sending.Add(int64(x.Timing.Send))
	if !r.session.peer {
		b.metrics.record(r.Key, &x.Timing)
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

// finish hands the answer to the connection, unless a fault rule wants it lost.
func (r *Request) finish(a network.Answer) {
	if hook := r.outcome.Answered; hook != nil {
		r.outcome.Answered = nil
		go func() { hook(); r.finish(a) }() // ends with the hook, which may well stop this broker
		return
	}
	if r.late != nil {
		r.late.served(r)
	}
	if r.outcome.Lose {
		if held, ok := a.(network.Releaser); ok {
			held.Release()
		}
		r.x.Fail(fmt.Errorf("fault rule: %s applied, response lost", r.Key))
		return
	}
	if r.quotas != nil {
		a = &meteredAnswer{a, r}
	}
	r.x.Complete(a)
}

// body returns a request message to read into. Produce and Fetch requests, the hot ones, are reused: a connection has
// one request at a time, and handlers let go of Body when they have responded.
func (s *session) body(k wire.Key) message.Request {
	switch k {
	case wire.KeyProduce:
		return &s.produce
	case wire.KeyFetch:
		return &s.fetch
	}
	return message.NewRequest(k)
}

// answerUnknownApiVersions tells a client from the future which versions of ApiVersions there are: version 0 of the
// body, in any case with response header 0, and that one range alone.
func (b *base) answerUnknownApiVersions(r *Request) {
	low, high := b.apisFor(r).versions(wire.KeyApiVersions)
	resp := message.NewApiVersionsResponse()
	resp.ErrorCode = int16(errcode.UnsupportedVersion)
	if high >= 3 { // a profile before 2.4 names none (KIP-511)
		resp.ApiKeys = []message.ApiVersion{{ApiKey: int16(wire.KeyApiVersions), MinVersion: low, MaxVersion: high}}
	}
	r.Version = 0
	r.Respond(resp)
}
