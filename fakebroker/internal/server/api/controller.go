package api

import (
	"errors"
	"fmt"
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Forwarder sends requests that change metadata to the active controller, on this node or another. channel.Controller
// implements it.
type Forwarder interface {
	// Submit sends a request of the node itself, at its newest version. The caller must not touch req until done runs.
	// done runs exactly once and must not block. An error that wraps an errcode.Code is meant for the client.
	//
	// If this node is the active controller, done runs after this broker has applied the resulting records: new
	// partitions exist by then. Otherwise this broker applies them a moment later.
	Submit(req message.Request, done func(resp message.Response, err error))
	// Forward is Submit for a client's request. Another node authorizes it as that client.
	Forward(from channel.Client, req message.Request, done func(resp message.Response, err error))
}

// forward sends the body of r to the active controller and passes the response to respond. An error with a code becomes
// an error response. Any other error (the node is closing, or its log has failed) closes the connection, and the client
// retries.
func (b *Node) forward(r *request.Request, respond func(message.Response)) {
	req, version := r.Body, r.Version
	b.Controller.Forward(forwardedClient(r), req, func(resp message.Response, err error) {
		if err != nil {
			if code, ok := errors.AsType[errcode.Code](err); ok {
				resp = errresp.ForController(req, version, code, textOf(err))
			}
			if resp == nil {
				r.Close(markClosing(err))
				return
			}
		}
		respond(resp)
	})
}

// markClosing wraps net.ErrClosed around an error that comes from this node's shutdown, so that it is not logged as a
// warning.
func markClosing(err error) error {
	if errors.Is(err, driver.ErrClosed) || errors.Is(err, channel.ErrClosed) || errors.Is(err, raft.ErrClosed) {
		return fmt.Errorf("%w: %w", net.ErrClosed, err)
	}
	return err
}

// forwardedClient describes the sender of a request for an Envelope.
func forwardedClient(r *request.Request) channel.Client {
	return channel.Client{Principal: r.Principal, Address: addressBytes(r.RemoteAddr), ClientID: r.ClientID,
		CorrelationID: r.CorrelationID, Version: r.Version}
}

// addressBytes encodes an address for an Envelope. In-memory connections count as 127.0.0.1, as they do for ACLs.
func addressBytes(a net.Addr) []byte {
	if t, ok := a.(*net.TCPAddr); ok {
		if ip := t.IP.To4(); ip != nil {
			return ip
		}
		if len(t.IP) == net.IPv6len {
			return t.IP
		}
	}
	return []byte{127, 0, 0, 1}
}

// A controllerError is an error code with Kafka's message for the client.
type controllerError struct {
	errcode.Code
	text string
}

func (e *controllerError) Error() string { return e.text }

func (e *controllerError) Unwrap() error { return e.Code }

// textOf returns the error message for the client, or nil where Kafka sends none.
func textOf(err error) *string {
	var e *controllerError
	if errors.As(err, &e) {
		return &e.text
	}
	if errors.Is(err, errcode.UnknownServerError) {
		return new(errcode.UnknownServerError.Text())
	}
	return nil
}

// ownController is the Forwarder of a controller listener. It never forwards to another node: the sender needs
// NOT_CONTROLLER to find the active controller itself.
type ownController struct {
	channel.Local
	quorum Quorum
}

// Forward implements Forwarder.
func (o ownController) Forward(_ channel.Client, req message.Request, done func(message.Response, error)) {
	o.Submit(req, done)
}

// Submit implements Forwarder.
func (o ownController) Submit(req message.Request, done func(message.Response, error)) {
	o.Local.Submit(req, func(resp message.Response, err error) {
		if errors.Is(err, errcode.NotController) {
			err = notController(o.quorum)
		}
		done(resp, err)
	})
}
