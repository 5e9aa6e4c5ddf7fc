package request

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Request is one decoded request on its way through a handler.
//
// Request and Body are reused by the connection, and Body's bytes alias its read buffer: a handler may keep them only
// until it has responded.
type Request struct {
	Key           wire.Key
	Version       int16
	CorrelationID int32
	ClientID      *string
	Body          message.Request

	Listener   string    // listener name, such as PLAINTEXT
	Principal  string    // such as User:ANONYMOUS
	RemoteAddr net.Addr  // peer
	Received   time.Time // when the last byte had come: limits of the request (max.wait, timeout) start here

	x           *network.Exchange
	session     *session
	profileView *profileView           // nil unless the client sees a profile
	outcome     fault.Outcome          // what a fault rule wants done with it
	late        *lateRequests          // to be told of the answer; nil while no request is to come late
	authorizer  *Authorizer            // whom to ask what the client may do; nil: it may do everything
	quotas      *quotaMeters           // where to count what it uses; nil without quotas
	throttle    time.Duration          // for how long the client has used too much
	amend       func(message.Response) // what the API's gate has to say about the answer
	response    messageResponse

	envelope *envelope // what this one came in; nil unless a broker has passed it on
}

// Respond answers the request. Exactly one Respond, RespondRaw, NoResponse or Close per request, from any goroutine, now
// or later; it never blocks.
func (r *Request) Respond(resp message.Response) {
	if r.amend != nil {
		r.amend(resp)
	}
	if r.profileView != nil {
		r.profileView.amend(resp)
	}
	controller.Unquoted(resp)
	if r.envelope != nil {
		r.envelope.respond(r, resp)
		return
	}
	r.response = messageResponse{key: r.Key, version: r.Version, correlationID: r.CorrelationID, body: resp}
	r.finish(&r.response)
}

// RespondRaw answers with an Answer that writes header and body itself: fetch, whose records are not copied.
func (r *Request) RespondRaw(a network.Answer) { r.finish(a) }

// NoResponse ends a request that gets no answer: Produce with acks=0.
func (r *Request) NoResponse() {
	if hook := r.outcome.Answered; hook != nil {
		r.outcome.Answered = nil
		go func() { hook(); r.NoResponse() }() // as in finish
		return
	}
	if r.outcome.Lose {
		r.Close(fmt.Errorf("fault rule: %s applied, connection dropped", r.Key))
		return
	}
	if r.quotas != nil {
		r.consumeTime()
		r.x.Silence = r.throttle
	}
	r.x.Skip()
}

// Close ends the request by closing its connection, which is how Apache Kafka answers what it cannot read.
func (r *Request) Close(reason error) {
	if r.envelope != nil { // the connection is a broker's
		r.envelope.fail(r, reason)
		return
	}
	r.x.Fail(reason)
}

// NeverRespond leaves a request without answer, as Apache Kafka does where its handler fails without one; the connection
// is closed when it has been idle for too long.
func (srv *Server) NeverRespond(r *Request, reason error) {
	srv.log.Warn("request is never answered", "api", r.Key, "peer", r.RemoteAddr, "reason", reason)
	idle := time.Duration(srv.meta.Config().Int("connections.max.idle.ms")) * time.Millisecond
	x := r.x
	time.AfterFunc(idle, func() { x.Fail(errors.New("idle: its last request was never answered")) })
}

// Reject answers a request that failed as a whole.
func (r *Request) Reject(code errcode.Code) {
	resp := errresp.ForController(r.Body, r.Version, code, errresp.AuthorizationText(code))
	if resp == nil {
		panic("server: " + r.Key.String() + " has no error code at the top; its gate has to answer itself")
	}
	r.Respond(resp)
}

// Amend has f change the response before it is sent. Functions run in the reverse order of their Amend calls.
func (r *Request) Amend(f func(message.Response)) {
	earlier := r.amend
	if earlier == nil {
		r.amend = f
		return
	}
	r.amend = func(resp message.Response) {
		f(resp)
		earlier(resp)
	}
}

// Resume runs f on the connection's goroutine with a handler slot, to continue a request that has waited.
func (r *Request) Resume(f func()) { r.x.Resume(f) }

// Size returns the size of the request in bytes, with its header.
func (r *Request) Size() int { return len(r.x.Frame) }
