package request

import (
	"errors"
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

// A Request is one decoded request.
//
// The connection reuses the Request and its Body, and byte slices in Body point into its read buffer. A handler must
// not use them after it has responded.
type Request struct {
	Key           wire.Key
	Version       int16
	CorrelationID int32
	ClientID      *string
	Body          message.Request

	Listener   string    // listener name, such as PLAINTEXT
	Principal  string    // such as User:ANONYMOUS
	RemoteAddr net.Addr  // the client's address
	Received   time.Time // when its last byte arrived; max.wait and timeouts count from here

	x           *network.Exchange
	session     *session
	profileView *profileView           // nil unless the client sees a profile
	outcome     fault.Outcome          // what a fault rule does to it
	late        *lateRequests          // counts its response; nil unless late requests are waiting
	authorizer  *Authorizer            // nil if the client may do everything
	quotas      *quotaMeters           // nil without quotas
	throttle    time.Duration          // how long the connection stays muted after the response (KIP-219)
	amend       func(message.Response) // see Amend
	substitute  message.Response       // what a fault rule sends in place of the response
	response    messageResponse

	collector *Server           // nil unless its errors count as refusals
	injected  errcode.Code      // by a fault rule
	reasons   map[string]string // see Explain

	envelope *envelope // nil unless a broker has forwarded it
}

// Client returns the client id, or "" if it is null.
func (r *Request) Client() string { return OrEmpty(r.ClientID) }

// Respond sends the response. Each request needs exactly one call of Respond, RespondRaw, NoResponse or Close. Any
// goroutine may make it, now or later. It never blocks.
func (r *Request) Respond(resp message.Response) {
	if r.amend != nil {
		r.amend(resp)
	}
	if r.substitute != nil {
		resp = r.substitute
	}
	if r.profileView != nil {
		r.profileView.amend(resp)
	}
	controller.Unquoted(resp)
	r.NoteRefusals(resp)
	if r.envelope != nil {
		r.envelope.respond(r, resp)
		return
	}
	r.response = messageResponse{key: r.Key, version: r.Version, correlationID: r.CorrelationID, body: resp}
	r.finish(&r.response)
}

// RespondRaw sends a response that encodes its own header and body. Fetch uses it to avoid copying records.
func (r *Request) RespondRaw(a network.Response) { r.finish(a) }

// NoResponse ends a request that has no response: Produce with acks=0.
func (r *Request) NoResponse() {
	if hook := r.outcome.Answered; hook != nil {
		r.outcome.Answered = nil
		go func() { hook(); r.NoResponse() }() // as in finish
		return
	}
	if r.outcome.Lose {
		r.Close(byRule("fault rule: %s applied, connection dropped", r.Key))
		return
	}
	if r.quotas != nil {
		r.consumeTime()
		r.x.Throttle = r.throttle
	}
	r.x.Skip()
}

// Close ends the request by closing its connection, as Kafka does with a request that it cannot read.
func (r *Request) Close(reason error) {
	if r.envelope != nil { // the connection belongs to the forwarding broker
		r.envelope.fail(r, reason)
		return
	}
	r.x.Fail(reason)
}

// NeverRespond leaves a request without a response, as Kafka does when a handler fails in certain ways. The connection
// is closed after connections.max.idle.ms.
func (srv *Server) NeverRespond(r *Request, reason error) {
	srv.log.Warn("request never gets a response", "api", r.Key, "peer", r.RemoteAddr, "reason", reason)
	x := r.x
	srv.hold(r, srv.maxIdle(), func() { x.Fail(errors.New("idle: its last request never got a response")) })
}

// Reject responds with one error code for the whole request. It panics for an API that errresp.ForController cannot
// serve.
func (r *Request) Reject(code errcode.Code) {
	resp := errresp.ForController(r.Body, r.Version, code, errresp.AuthorizationText(code))
	if resp == nil {
		panic("request: " + r.Key.String() + " has no top-level error code: add it to the table of errresp")
	}
	r.Respond(resp)
}

// RespondError responds with an error code and no message, to a request of a client that has failed as a whole. The API
// must be one that errresp.For knows.
func (r *Request) RespondError(code errcode.Code) { r.Respond(r.errorResponse(code)) }

func (r *Request) errorResponse(code errcode.Code) message.Response {
	// ForGroup comes first, because For has barer responses for streams groups.
	if resp := errresp.ForGroup(r.Body, r.Version, code); resp != nil {
		return resp
	}
	return errresp.For(r.Body, r.Version, code)
}

// RespondErrorText responds with a top-level error code and its standard message.
func (r *Request) RespondErrorText(code errcode.Code) {
	r.Respond(errresp.ForController(r.Body, r.Version, code, new(code.Text())))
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
