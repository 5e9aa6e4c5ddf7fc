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

// Forwarder is where handlers send what changes metadata: the active controller, on this node or another. A channel.Controller is one.
type Forwarder interface {
	// Submit takes a request of the node itself there (CreateTopics, AllocateProducerIds, ...), at its newest version. done runs
	// exactly once, on a goroutine that it must not block. When the active controller is this node, that is after the resulting
	// records are committed, applied to the image and published to this broker: its partitions exist when done runs. When it is
	// another one, this broker learns of the records a moment later. An error that is, or wraps, an errcode.Code is for the
	// client. req belongs to the controller until done.
	Submit(req message.Request, done func(resp message.Response, err error))
	// Forward is Submit for a client's request. Another node judges it as the client's.
	Forward(from channel.Client, req message.Request, done func(resp message.Response, err error))
}

// propose hands the body of r to the controller and its answer to respond. Nothing of r is touched while it waits. Without an
// answer the client gets an error; if there is no code for that (the node is closing, or its log failed), the connection ends,
// and the client asks another broker or later.
func (b *Node) forward(r *request.Request, respond func(message.Response)) {
	req, version := r.Body, r.Version
	b.Controller.Forward(forwardedClient(r), req, func(resp message.Response, err error) {
		if err != nil {
			var code errcode.Code
			if errors.As(err, &code) {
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

// markClosing marks an error that comes from the end of this node, which is no reason for a warning.
func markClosing(err error) error {
	if errors.Is(err, driver.ErrClosed) || errors.Is(err, channel.ErrClosed) || errors.Is(err, raft.ErrClosed) {
		return fmt.Errorf("%w: %w", net.ErrClosed, err)
	}
	return err
}

// forwardedClient is who has sent the request, for the active controller.
func forwardedClient(r *request.Request) channel.Client {
	return channel.Client{Principal: r.Principal, Address: addressBytes(r.RemoteAddr), ClientID: r.ClientID, CorrelationID: r.CorrelationID, Version: r.Version}
}

// addressBytes is an address as an Envelope has it. Connections within the process come from 127.0.0.1, as for ACLs.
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

// A controllerError is an error that a client reads in Apache Kafka's words.
type controllerError struct {
	errcode.Code
	text string
}

func (e *controllerError) Error() string { return e.text }

func (e *controllerError) Unwrap() error { return e.Code }

// textOf is what the client reads of an error; nil where Apache Kafka has no text.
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

// ownController is this node's controller for handlers that brokers have, too. It looks for no other one: whoever asks a controller
// listener wants to know that this is not the active controller.
type ownController struct {
	channel.Local
	quorum Quorum
}

// Forward implements Controller.
func (o ownController) Forward(_ channel.Client, req message.Request, done func(message.Response, error)) {
	o.Submit(req, done)
}

// Submit implements Controller.
func (o ownController) Submit(req message.Request, done func(message.Response, error)) {
	o.Local.Submit(req, func(resp message.Response, err error) {
		if errors.Is(err, errcode.NotController) {
			err = notController(o.quorum)
		}
		done(resp, err)
	})
}
