package request

import (
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// HandleEnvelope serves a client's request that a broker has forwarded. Authorization and quotas use the principal,
// address and client id inside the Envelope.
func (srv *Server) HandleEnvelope(r *Request) {
	f, err := channel.Unwrap(r.Body.(*message.EnvelopeRequest))
	if err == nil && (!srv.apis.Has(f.Key) || !srv.apis.Serves(f.Key, f.Version)) {
		err = fmt.Errorf("%w: %s version %d", errcode.UnsupportedVersion, f.Key, f.Version)
	}
	if err != nil {
		srv.log.Warn("an envelope is refused", "peer", r.RemoteAddr, "err", err)
		code := errcode.UnknownServerError
		errors.As(err, &code)
		r.Respond(&message.EnvelopeResponse{ErrorCode: int16(code)})
		return
	}
	srv.handler(&Request{
		Key:           f.Key,
		Version:       f.Version,
		CorrelationID: f.CorrelationID,
		ClientID:      f.ClientID,
		Body:          f.Body,
		Listener:      r.Listener,
		Principal:     f.Principal,
		RemoteAddr:    &net.TCPAddr{IP: f.Address},
		Received:      r.Received,
		x:             r.x,
		session:       &session{principal: f.Principal},
		authorizer:    srv.opts.Authorizer,
		quotas:        srv.quotas.Load(),
		envelope:      &envelope{r, srv.log},
	})
}

// An envelope is a broker's Envelope request, which wraps a client's request.
type envelope struct {
	*Request
	log *slog.Logger
}

// respond wraps the response to r in the Envelope response. NOT_CONTROLLER becomes the error of the Envelope itself,
// which makes the broker look for the active controller.
func (e *envelope) respond(r *Request, resp message.Response) {
	if channel.Refused(resp) {
		e.Respond(&message.EnvelopeResponse{ErrorCode: int16(errcode.NotController)})
		return
	}
	if r.throttle > 0 {
		setThrottle(resp, int32(r.throttle.Milliseconds()))
	}
	data, err := resp.AppendTo(wire.AppendResponseHeader(nil, r.Key, r.Version, r.CorrelationID), r.Version)
	if err != nil {
		e.fail(r, err)
		return
	}
	e.Respond(&message.EnvelopeResponse{ResponseData: data})
}

// fail returns an error where a client's own connection would be closed. The broker's connection also serves other
// clients.
func (e *envelope) fail(r *Request, reason error) {
	e.log.Warn("a forwarded request failed", "api", r.Key, "version", r.Version, "err", reason)
	e.Respond(&message.EnvelopeResponse{ErrorCode: int16(errcode.UnknownServerError)})
}
