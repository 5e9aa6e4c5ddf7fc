package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// dialError is a failed attempt to connect, with the stage that failed and a hint for the user.
type dialError struct {
	stage string // "connect", "TLS handshake", "handshake", "login", firstRequest
	addr  string
	hint  string
	err   error
}

func (e *dialError) Error() string {
	text := e.err.Error()
	if text == io.EOF.Error() {
		text = "the other side closed the connection"
	}
	if e.stage == "login" {
		return fmt.Sprintf("login to %s failed: %s", e.addr, text)
	}
	return fmt.Sprintf("%s to %s: %s", e.stage, e.addr, text)
}
func (e *dialError) Unwrap() error { return e.err }

// The client reports this name and version in ApiVersions. Brokers use them in their connection metrics (KIP-511).
// SoftwareVersion is the version of this module, so its value changes with each release.
const (
	SoftwareName    = "ottla-go"
	SoftwareVersion = "0.9.0"
)

// addrOf returns the current address of a broker. A negative id is a bootstrap server.
func (c *Client) addrOf(broker int32) (string, error) {
	if broker < 0 {
		if i := int(-1 - broker); i < len(c.cfg.Seeds) {
			return c.cfg.Seeds[i], nil
		}
		return "", fmt.Errorf("%w: no such bootstrap server", ErrUnknownBroker)
	}
	n, ok := c.Topology().Brokers[broker]
	if !ok {
		return "", fmt.Errorf("%w: %d", ErrUnknownBroker, broker)
	}
	return n.Addr(), nil
}

// BrokerName returns the name that error messages use for a broker, such as "broker 1 (10.0.0.7:9092)". Negative ids
// are bootstrap servers: -1 is the first of [Config.Seeds].
func (c *Client) BrokerName(id int32) string {
	addr, err := c.addrOf(id)
	switch {
	case err != nil:
		return fmt.Sprintf("broker %d", id)
	case id < 0:
		return "seed " + addr
	}
	return fmt.Sprintf("broker %d (%s)", id, addr)
}

// dial connects, negotiates versions and authenticates, within ctx. It runs on its own goroutine.
func (l *link) dial(ctx context.Context) (*conn, error) {
	id := l.id()
	addr, err := l.c.addrOf(id)
	if err != nil {
		return nil, err
	}
	var c *conn
	drop := func() {
		if c != nil {
			c.nc.Close()
		}
	}
	stage, err := l.c.withVersionFallback(addr, func(version int16) (*machine.Handshake, string, error) {
		drop()
		nc, stage, err := l.c.open(ctx, addr, id < 0)
		if err != nil {
			return nil, stage, err
		}
		c = newConn(l, nc, addr)
		return c.handshake(ctx, id, version)
	})
	if err != nil {
		drop()
		err = l.c.explain(ctx, stage, addr, id, err)
		if failed, ok := err.(*dialError); ok {
			l.judge(failed)
			l.c.meta.blameCluster(failed)
		}
		return nil, err
	}
	c.nc.SetDeadline(time.Time{})
	return c, nil
}

// explain wraps err in a dialError with a hint. If ctx has ended, its cause replaces the I/O error that it provoked.
func (c *Client) explain(ctx context.Context, stage, addr string, broker int32, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		if errors.Is(cause, context.Canceled) {
			return ErrClosed
		}
		if missing := new(credentialsError); !errors.As(err, &missing) { // a credentialsError already includes the cause
			err = cause
		}
	}
	var alert *net.OpError
	alerted := errors.As(err, &alert) && alert.Op == "remote error"
	if c.cfg.Security.UsesTLS() && !errors.Is(err, ErrTLS) && alerted {
		err = fmt.Errorf("%w: %w", ErrTLS, err) // in TLS 1.3 a client certificate is refused after the handshake
	}
	e := &dialError{stage: stage, addr: addr, err: err}
	e.hint = c.dialHint(ctx, e, broker)
	return e
}

// open connects, and does the TLS handshake if TLS is configured. stage names the step that failed.
func (c *Client) open(ctx context.Context, addr string, seed bool) (nc net.Conn, stage string, err error) {
	nc, addr, err = c.openPlain(ctx, addr, seed)
	if err != nil {
		return nil, "connect", err
	}
	if !c.cfg.Security.UsesTLS() {
		return nc, "", nil
	}
	secure, err := c.encrypt(ctx, nc, addr)
	if err != nil {
		nc.Close()
		return nil, "TLS handshake", err
	}
	return secure, "", nil
}

func (c *Client) encrypt(ctx context.Context, nc net.Conn, addr string) (*tls.Conn, error) {
	host, _, _ := net.SplitHostPort(addr)
	conf := c.tls().Clone()
	if conf.ServerName == "" {
		conf.ServerName = host
	}
	socket := &watchedConn{Conn: nc}
	secure := tls.Client(socket, conf)
	err := secure.HandshakeContext(ctx)
	switch {
	case err == nil || hangUp(err) || ctx.Err() != nil:
	case socket.caused(err): // the network has failed, which is temporary
		err = fmt.Errorf("%w: %w", ErrDisconnected, err)
	default:
		err = fmt.Errorf("%w: %w", ErrTLS, err)
	}
	return secure, err
}

// openPlain opens a TCP connection. It also returns the address that worked, which may be a canonical name of addr.
func (c *Client) openPlain(ctx context.Context, addr string, seed bool) (net.Conn, string, error) {
	dial := c.cfg.Dialer
	if dial == nil {
		dial = (&net.Dialer{}).DialContext // tries every address of a name in turn
	}
	names := []string{addr}
	if seed && c.cfg.DNSLookup == ResolveCanonical {
		if canonical, err := canonicalNames(ctx, addr); err == nil && len(canonical) > 0 {
			names = canonical
		}
	}
	var errs []error
	for _, name := range names {
		nc, err := dial(ctx, "tcp", name)
		if err == nil {
			c.process.Dialed(nc)
			c.setBuffers(nc)
			return nc, name, nil
		}
		errs = append(errs, err)
	}
	return nil, addr, errors.Join(errs...)
}

// interruptAfter makes the reads and writes of nc fail when ctx ends, unless stop is called first.
func interruptAfter(ctx context.Context, nc net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { nc.SetDeadline(time.Unix(1, 0)) })
}

// setBuffers sets the socket buffer sizes on a best-effort basis. The system may cap them, and in-memory connections
// have none.
func (c *Client) setBuffers(nc net.Conn) {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return
	}
	if c.cfg.SendBuffer > 0 {
		tcp.SetWriteBuffer(c.cfg.SendBuffer)
	}
	if c.cfg.ReceiveBuffer > 0 {
		tcp.SetReadBuffer(c.cfg.ReceiveBuffer)
	}
}

// canonicalNames resolves a bootstrap server to IP addresses and those back to names, as Kerberos principals need them.
func canonicalNames(ctx context.Context, addr string) ([]string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, ip := range ips {
		name := ip
		if names, err := net.DefaultResolver.LookupAddr(ctx, ip); err == nil && len(names) > 0 {
			name = strings.TrimSuffix(names[0], ".")
		}
		out = append(out, net.JoinHostPort(name, port))
	}
	return out, nil
}

// hello returns what the client sends about itself in ApiVersions and SaslHandshake.
func (c *Client) hello(broker int32) machine.Hello {
	hello := machine.Hello{ClientID: c.cfg.ClientID, SoftwareName: SoftwareName, SoftwareVersion: SoftwareVersion, NodeID: broker}
	if c.cfg.CheckCluster && broker >= 0 {
		hello.ClusterID = c.Topology().ClusterID
	}
	if c.cfg.Security.UsesSASL() {
		hello.Mechanism = c.cfg.SASL.Name()
	}
	return hello
}

// handshake negotiates API versions and authenticates a new connection. version is the version of ApiVersions to try.
func (c *conn) handshake(ctx context.Context, broker int32, version int16) (h *machine.Handshake, stage string, err error) {
	cl := c.l.c
	if d, ok := ctx.Deadline(); ok {
		c.nc.SetDeadline(d)
	}
	stop := interruptAfter(ctx, c.nc)
	defer stop()
	hello := cl.hello(broker)
	if limit, ok := cl.cfg.MaxVersions[wire.KeyApiVersions]; ok {
		version = min(version, limit)
	}
	hello.APIVersionsBelow = version + 1
	h = machine.NewHandshake(hello)
	stopDetect := c.detectHTTP(ctx, broker < 0)
	defer stopDetect()
	c.login = newLogin(cl.cfg.SASL, c.addr, broker)
	stage, sent, err := c.runHandshake(ctx, h, c.login, func(frame []byte) ([]byte, error) {
		began := time.Now()
		response, err := c.exchange(frame)
		c.roundTrip = min(c.roundTrip, time.Since(began))
		if stranger := stopDetect(); stranger != nil {
			err = stranger
		}
		return response, err
	})
	if err != nil {
		return h, stage, err
	}
	c.versions, c.nextCorr = limitVersions(h.Versions(), cl.cfg.MaxVersions), h.NextCorrelation()
	c.session = machine.NewSession(sent, time.Now(), h.SessionLifetime(), false, cl.randomFraction())
	if broker >= 0 { // a bootstrap server gets only Metadata requests, until its response has been checked
		if err := c.checkCluster(version); err != nil {
			return h, "handshake", err
		}
	}
	cl.learnFeatures(h.Features())
	if hello.Mechanism != "" {
		cl.loggedIn.Store(true)
	}
	return h, "", nil
}

// runHandshake carries out the effects of h until it succeeds or fails. exchange writes a frame and returns the
// response. sent is when the last frame was written.
func (c *conn) runHandshake(ctx context.Context, h *machine.Handshake, login *login,
	exchange func(frame []byte) ([]byte, error)) (stage string, sent time.Time, err error) {
	stage = "handshake"
	effects := h.Start()
	for effects.Err == nil && !effects.Up {
		switch {
		case effects.Send != nil:
			sent = time.Now()
			frame, err := exchange(effects.Send)
			if err != nil {
				return stage, sent, err
			}
			effects = h.Received(frame)
		case effects.NeedToken:
			stage = "login"
			token, done, err := login.next(ctx, effects.Challenge)
			if err != nil {
				return stage, sent, err
			}
			if done {
				effects = h.LoggedIn()
			} else {
				effects = h.Token(token)
			}
		}
	}
	var refusal *machine.LoginError
	if errors.As(effects.Err, &refusal) {
		return "login", sent, login.refused(refusal, c.l.c.cfg.Security.UsesTLS(), c.l.c.loggedIn.Load())
	}
	if effects.Err != nil {
		return stage, sent, handshakeError(effects.Err)
	}
	return "", sent, nil
}

func handshakeError(err error) error {
	var corr *machine.CorrelationError
	var version *machine.VersionError
	switch {
	case errors.As(err, &version):
		return fmt.Errorf("%w: %w", ErrUnsupportedVersion, err)
	case errors.As(err, &corr):
		return protocolError(err)
	}
	return err
}

// maxHandshakeBytes limits a response before the broker is authenticated. Those of Apache Kafka have a few hundred
// bytes.
const maxHandshakeBytes = 1 << 20

// exchange writes a frame and reads the response. The reader goroutine must not be running.
func (c *conn) exchange(frame []byte) ([]byte, error) {
	c.l.c.traffic.bytesOut.Add(int64(len(frame)))
	if _, err := c.nc.Write(frame); err != nil {
		return nil, err
	}
	var head [4]byte
	if _, err := io.ReadFull(c.br, head[:]); err != nil {
		return nil, err
	}
	n, err := machine.FrameLength(head[:], c.l.c.cfg.MaxResponseBytes)
	if err != nil {
		return nil, protocolError(err)
	}
	if n > maxHandshakeBytes {
		return nil, fmt.Errorf("%w: a response of %d bytes before authentication, the limit is %d", ErrProtocol, n, maxHandshakeBytes)
	}
	c.l.c.traffic.bytesIn.Add(int64(4 + n))
	return c.readFrame(n)
}
