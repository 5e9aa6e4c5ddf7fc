package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const (
	// probeTime limits how long portSpeaks takes.
	probeTime = 2 * time.Second
	// probeAge is how long a result is cached, since attempts to connect repeat quickly.
	probeAge = time.Minute
	// maxProbes is how many results are cached.
	maxProbes = 100
)

// probes caches the results of portSpeaks by address.
type probes struct {
	mu    sync.Mutex
	found map[string]probed
}

type probed struct {
	at         time.Time
	speaks     Security
	mechanisms []string
}

func (p *probes) get(addr string) (probed, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, ok := p.found[addr]
	return r, ok && time.Since(r.at) < probeAge
}

func (p *probes) put(addr string, r probed) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found == nil || len(p.found) >= maxProbes {
		p.found = map[string]probed{}
	}
	p.found[addr] = r
}

// portSpeaks detects the security protocol and the SASL mechanisms of a port, for the hint after a failed connection.
// It opens at most two connections, and sends no credentials. It requests a SASL mechanism that no broker has, and the
// rejection shows what the port offers. s is empty if the port does not speak Kafka.
func (c *Client) portSpeaks(ctx context.Context, addr string, seed bool) (s Security, mechanisms []string) {
	if r, ok := c.probes.get(addr); ok {
		return r.speaks, r.mechanisms
	}
	defer func() { c.probes.put(addr, probed{time.Now(), s, mechanisms}) }()
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	for _, encrypted := range []bool{!c.cfg.Security.UsesTLS(), c.cfg.Security.UsesTLS()} { // the other one is more likely
		nc, _, err := c.openPlain(ctx, addr, seed)
		if err != nil {
			return "", nil
		}
		stop := interruptAfter(ctx, nc)
		speaks, wantsLogin, offered := c.probe(ctx, nc, encrypted)
		stop()
		nc.Close()
		if speaks {
			return security(encrypted, wantsLogin), offered
		}
	}
	return "", nil
}

// probe tries one connection, with TLS or without.
func (c *Client) probe(ctx context.Context, nc net.Conn, encrypted bool) (speaks, wantsLogin bool, mechanisms []string) {
	if encrypted {
		secure := tls.Client(nc, &tls.Config{InsecureSkipVerify: true}) // safe: no secret is sent, and the result is only a hint
		if err := secure.HandshakeContext(ctx); err != nil {
			var alert tls.AlertError
			return errors.As(err, &alert) || strings.Contains(err.Error(), "remote error: tls"), false, nil
		}
		speaks, nc = true, secure
	}
	known := machine.NewVersions([]message.ApiVersion{{ApiKey: int16(wire.KeySaslHandshake), MaxVersion: 1}})
	h := machine.NewLogin(machine.Hello{ClientID: c.cfg.ClientID, Mechanism: "none"}, known, 0)
	conn := &conn{l: &link{c: c}, nc: nc, br: bufio.NewReader(nc)}
	response, err := conn.exchange(h.Start().Send)
	if err != nil {
		return speaks, false, nil
	}
	var refusal *machine.LoginError
	if !errors.As(h.Received(response).Err, &refusal) {
		return speaks, false, nil
	}
	return true, errors.Is(refusal.Code, errcode.UnsupportedSaslMechanism), refusal.Offered
}

// protocolHint says what a port speaks and what to set.
func protocolHint(s Security, mechanisms []string) string {
	login := "a SASL login"
	if len(mechanisms) > 0 {
		login += " (" + oneLine(strings.Join(mechanisms, ", "), 200) + ")"
	}
	text := map[Security][2]string{
		SecurityPlaintext:     {"plaintext without a login", "neither client.TLS nor client.SASL"},
		SecuritySSL:           {"TLS without a login", "client.TLS without client.SASL"},
		SecuritySASLPlaintext: {"plaintext and wants " + login, "client.SASL without client.TLS"},
		SecuritySASLSSL:       {"TLS and wants " + login, "client.TLS and client.SASL"},
	}[s]
	return fmt.Sprintf("this port speaks %s: set security.protocol=%s (in Go: %s)", text[0], s, text[1])
}
