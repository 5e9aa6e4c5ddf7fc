package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// hintOf returns the hint that err contains or implies, or "".
func hintOf(err error) string {
	var d *dialError
	if errors.As(err, &d) && d.hint != "" {
		return d.hint
	}
	var op *OpError
	if errors.As(err, &op) && op.Hint != "" {
		return op.Hint
	}
	var f *machine.FrameError
	if errors.As(err, &f) {
		return strangerHint(f)
	}
	return ""
}

func strangerHint(f *machine.FrameError) string {
	switch f.Stranger {
	case machine.TLSAlert, machine.TLSHandshake:
		return "this port speaks TLS: use client.TLS (security.protocol=SSL or SASL_SSL), or the broker's plaintext port"
	case machine.HTTP:
		return "this port speaks HTTP, not Kafka: check host and port (a REST proxy, a schema registry or a metrics port?)"
	case machine.SSH:
		return "this port speaks SSH, not Kafka: check host and port"
	}
	if f.Length >= 4 {
		return "either this port does not speak Kafka, or the response is really that large: then raise Config.MaxResponseBytes"
	}
	return "this port does not speak Kafka: check host and port"
}

// wrongProtocol reports whether a failure looks like TLS to a plaintext port, or plaintext to a TLS port.
func (c *Client) wrongProtocol(e *dialError) bool {
	var record tls.RecordHeaderError
	var frame *machine.FrameError
	switch {
	case c.cfg.Security.UsesTLS():
		return e.stage == "TLS handshake" && (errors.As(e.err, &record) || hangUp(e.err) || errors.Is(e.err, os.ErrDeadlineExceeded))
	case errors.As(e.err, &frame):
		return frame.Stranger == machine.TLSAlert || frame.Stranger == machine.TLSHandshake
	}
	return e.stage == "handshake" && hangUp(e.err)
}

// dialHint explains a failed attempt to connect. It may open more connections to find out what the port speaks.
func (c *Client) dialHint(ctx context.Context, e *dialError, broker int32) string {
	if c.wrongProtocol(e) {
		if s, mechanisms := c.portSpeaks(ctx, e.addr, broker < 0); s != "" && s.UsesTLS() != c.cfg.Security.UsesTLS() {
			return protocolHint(s, mechanisms)
		}
	}
	if hint := hintOf(e.err); hint != "" {
		return hint
	}
	var dns *net.DNSError
	var login *loginError
	switch {
	case errors.As(e.err, &dns):
		return c.reached.hint(e.addr, broker, "the name does not resolve here")
	case isErrno(e.err, syscall.ECONNREFUSED):
		return c.reached.hint(e.addr, broker, "nothing listens on that port: the broker is not running, or the address is wrong")
	case isErrno(e.err, syscall.EHOSTUNREACH), isErrno(e.err, syscall.ENETUNREACH):
		return c.reached.hint(e.addr, broker, "there is no route to that host from here")
	case errors.As(e.err, &login):
		return login.hint
	case e.stage == "TLS handshake", errors.Is(e.err, ErrTLS):
		return c.tlsHint(e.err, time.Now())
	case e.stage == "handshake" && hangUp(e.err) && !c.cfg.Security.UsesTLS():
		return "the broker hung up at the first request: " +
			"this port may not speak Kafka, or the broker is older than 0.10, shutting down or at its connection limit"
	case e.stage == firstRequest && hangUp(e.err):
		_, mechanisms := c.portSpeaks(ctx, e.addr, broker < 0)
		return c.hungUpHint(mechanisms)
	case isAny(e.err, ErrTimeout, os.ErrDeadlineExceeded):
		return c.reached.hint(e.addr, broker, timeoutHint(e.stage))
	case errors.Is(e.err, errcode.RebootstrapRequired):
		return "the broker at that address is not the one metadata named; the client starts over from its bootstrap servers"
	}
	return ""
}

// largeRequest is a size that every known service accepts, in bytes.
const largeRequest = 1_000_000

// sizeHint explains a connection that closed while a large request was in flight. Brokers close the connection without
// an error if a request is too large.
func sizeHint(calls []*core.Call, cause error) string {
	size := 0
	for _, call := range calls {
		size = max(size, call.State.Size)
	}
	if size <= largeRequest || !hangUp(cause) {
		return ""
	}
	return fmt.Sprintf("the broker hung up at a request of %d bytes; if that repeats, the request is above its limit "+
		"(socket.request.max.bytes; 1,046,528 at Azure Event Hubs): set producer.MaxRequestSize(1_000_000)", size)
}

// reachedAddresses has each address at which a broker has responded. It is no sync.Map, because each package that can
// reach one compiles 128 functions for it.
type reachedAddresses struct {
	mu  sync.Mutex
	all map[string]bool
}

func (r *reachedAddresses) add(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[string]bool{}
	}
	r.all[addr] = true
}

// hint completes the hint for an address that cannot be reached, with the setting that has the address. One
// that has worked is not misconfigured.
func (r *reachedAddresses) hint(addr string, broker int32, hint string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all[addr] {
		return "this address has worked before, so its broker is down or cut off"
	}
	if broker < 0 {
		return hint + "; check bootstrap.servers (client.Seeds)"
	}
	return fmt.Sprintf("%s; broker %d tells clients to use this address: set advertised.listeners in its configuration "+
		"to one that can be reached from here", hint, broker)
}

func timeoutHint(stage string) string {
	switch stage {
	case "connect":
		return "the host does not respond: a firewall, a wrong address, or a machine that is down"
	case "TLS handshake":
		return "the port took the connection but does not speak TLS: a plaintext Kafka port does that; " +
			"leave out client.TLS (security.protocol=PLAINTEXT or SASL_PLAINTEXT), or use the broker's TLS port"
	}
	return "the port took the connection but does not respond as Kafka does: a stopped broker, a proxy without a broker, or another protocol"
}

// slowResponse is how long the first response may take before detectHTTP has a look.
const slowResponse = 3 * time.Second

// detectHTTP checks whether the port is an HTTP server, if the first response is slow. Such a server waits for a
// newline, which Kafka requests lack. If it is one, reads on c fail. stopDetect ends the check and returns its result;
// it may be called repeatedly.
func (c *conn) detectHTTP(ctx context.Context, seed bool) (stopDetect func() error) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan error, 1)
	search := func() {
		defer close(result)
		if wait.Sleep(ctx, slowResponse) != nil {
			return
		}
		if err := c.l.c.speaksHTTP(ctx, c.addr, seed); err != nil {
			result <- protocolError(err)
			c.nc.SetDeadline(time.Unix(1, 0))
		}
	}
	if !c.l.c.life.Go(search) {
		close(result)
	}
	return func() error { cancel(); return <-result }
}

// speaksHTTP sends an HTTP request on a new connection. It returns an error if the response is HTTP.
func (c *Client) speaksHTTP(ctx context.Context, addr string, seed bool) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	nc, _, err := c.open(ctx, addr, seed)
	if err != nil {
		return nil
	}
	defer nc.Close()
	defer interruptAfter(ctx, nc)()
	var head [4]byte
	if _, err := io.WriteString(nc, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		return nil
	}
	if _, err := io.ReadFull(nc, head[:]); err != nil || string(head[:]) != "HTTP" {
		return nil
	}
	_, err = machine.FrameLength(head[:], c.cfg.MaxResponseBytes)
	return err
}
