package machine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Hello is what the client sends about itself in a handshake.
type Hello struct {
	ClientID        string
	SoftwareName    string // [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?, else the broker refuses
	SoftwareVersion string
	// ClusterID and NodeID identify the broker that the client expects (KIP-1242, ApiVersions version 5). Any other
	// broker responds with REBOOTSTRAP_REQUIRED. They are empty and negative while unknown.
	ClusterID string
	NodeID    int32
	// Mechanism is the SASL mechanism to authenticate with, or empty for none.
	Mechanism string
	// APIVersionsBelow makes the first request use a version of ApiVersions below this one. Zero: the latest.
	APIVersionsBelow int16
}

// handshakeState is the request whose response the handshake waits for:
//
//	awaitVersions   ApiVersions succeeded       -> awaitMechanism, or up without SASL
//	                UNSUPPORTED_VERSION         -> awaitVersions again, in a version that the broker names, else 0
//	                re-authentication           -> awaitMechanism at once
//	awaitMechanism  SaslHandshake succeeded     -> exchange
//	exchange        SaslAuthenticate succeeded  -> exchange; up when the mechanism is done
type handshakeState uint8

const (
	awaitVersions handshakeState = iota
	awaitMechanism
	exchange
	up
	failed
)

// Handshake sets up a new connection: it negotiates API versions, then authenticates. The driver writes Send, reads one
// frame and passes it to Received. At NeedToken it calls the SASL mechanism, and then Token, or LoggedIn if the
// mechanism is done.
type Handshake struct {
	hello         Hello
	state         handshakeState
	version       int16 // of the request in flight
	retried       bool
	corr          int32 // the next correlation id
	pending       int32 // correlation id of the request in flight
	versions      *Versions
	features      *Features
	offered       []string // the broker's SASL mechanisms
	tokenAccepted bool     // the broker has accepted a token
	lifetime      time.Duration
}

// HandshakeEffects are carried out in the order of the fields; at most one of them is set.
type HandshakeEffects struct {
	// Err ends the connection.
	Err error
	// Send is a whole frame to write; then a frame is to be read.
	Send []byte
	// NeedToken requests the next SASL token. Challenge is the broker's last token, or nil at first.
	NeedToken bool
	Challenge []byte
	// Up means that the connection may be used.
	Up bool
}

// NewHandshake makes the machine; Start begins.
func NewHandshake(hello Hello) *Handshake { return &Handshake{hello: hello} }

// NewLogin returns a Handshake that re-authenticates an established connection (KIP-368). No request may be in flight.
// It uses correlation ids from next on.
func NewLogin(hello Hello, versions *Versions, next int32) *Handshake {
	return &Handshake{hello: hello, versions: versions, corr: next}
}

// Start sends ApiVersions, or SaslHandshake if the versions are already known.
func (h *Handshake) Start() HandshakeEffects {
	if h.versions != nil {
		return h.sendMechanism()
	}
	h.version = wire.LatestStable(wire.KeyApiVersions)
	if below := h.hello.APIVersionsBelow; below > 0 {
		h.version = min(h.version, below-1)
	}
	return h.sendVersions()
}

// Versions are the broker's; nil before they are known.
func (h *Handshake) Versions() *Versions { return h.versions }

// Features are those of the cluster, as the broker knows them; nil before they are known.
func (h *Handshake) Features() *Features { return h.features }

// Mechanisms returns the SASL mechanisms that the broker offers. It is nil before the SaslHandshake response.
func (h *Handshake) Mechanisms() []string { return h.offered }

// NextCorrelation is the first correlation id the handshake has not used.
func (h *Handshake) NextCorrelation() int32 { return h.corr }

// SessionLifetime returns the time after which the client must re-authenticate (KIP-368), or zero for never.
func (h *Handshake) SessionLifetime() time.Duration { return h.lifetime }

func (h *Handshake) fail(format string, args ...any) HandshakeEffects {
	h.state = failed
	return HandshakeEffects{Err: fmt.Errorf(format, args...)}
}

func (h *Handshake) send(k wire.Key, version int16, body message.Message) HandshakeEffects {
	h.version, h.pending = version, h.corr
	frame := make([]byte, 4, 128)
	id := h.hello.ClientID
	frame = wire.AppendRequestHeader(frame, k, version, h.corr, &id)
	h.corr = (h.corr + 1) & 0x7fffffff
	frame, err := body.AppendTo(frame, version)
	if err != nil {
		return h.fail("encode %v version %d: %w", k, version, err)
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return HandshakeEffects{Send: frame}
}

func (h *Handshake) sendVersions() HandshakeEffects {
	req := message.NewApiVersionsRequest()
	if h.version >= 3 {
		req.ClientSoftwareName, req.ClientSoftwareVersion = h.hello.SoftwareName, h.hello.SoftwareVersion
	}
	if h.version >= 5 && h.hello.ClusterID != "" && h.hello.NodeID >= 0 {
		req.ClusterId, req.NodeId = &h.hello.ClusterID, h.hello.NodeID
	}
	return h.send(wire.KeyApiVersions, h.version, req)
}

// Received handles the response to the last Send. frame excludes the length prefix.
func (h *Handshake) Received(frame []byte) HandshakeEffects {
	if len(frame) < 4 {
		return h.fail("response of %d bytes during the handshake, the least possible is 4", len(frame))
	}
	if got := int32(binary.BigEndian.Uint32(frame)); got != h.pending {
		return HandshakeEffects{Err: &CorrelationError{Want: h.pending, Got: got, Key: h.key()}}
	}
	switch h.state {
	case awaitVersions:
		return h.onVersionsResponse(frame[4:])
	case awaitMechanism:
		return h.onMechanismResponse(frame)
	case exchange:
		return h.onTokenResponse(frame)
	}
	return h.fail("a response came when the handshake had ended")
}

func (h *Handshake) key() wire.Key {
	return [...]wire.Key{wire.KeyApiVersions, wire.KeySaslHandshake, wire.KeySaslAuthenticate, 0, 0}[h.state]
}

func (h *Handshake) onVersionsResponse(body []byte) HandshakeEffects {
	version := h.version
	unsupported := len(body) >= 2 && errcode.Code(binary.BigEndian.Uint16(body)) == errcode.UnsupportedVersion
	if unsupported {
		version = 0 // a broker that does not know the version responds in version 0 (KIP-511)
	}
	var resp message.ApiVersionsResponse
	err := resp.ReadFrom(wire.NewReader(body), version)
	switch {
	case unsupported && err != nil: // librdkafka's mock cluster uses another version for the rest
		return h.fallBack(&message.ApiVersionsResponse{})
	case unsupported:
		return h.fallBack(&resp)
	case err != nil:
		return h.fail("ApiVersions response in version %d: %w", version, err)
	}
	if code := errcode.Code(resp.ErrorCode); code != errcode.None {
		return h.fail("ApiVersions: %w", code)
	}
	h.versions, h.features = NewVersions(resp.ApiKeys), newFeatures(&resp)
	if h.hello.Mechanism == "" {
		h.state = up
		return HandshakeEffects{Up: true}
	}
	return h.sendMechanism()
}

func (h *Handshake) sendMechanism() HandshakeEffects {
	v, err := h.versions.Pick(wire.KeySaslHandshake, 1, 0)
	if err != nil {
		return h.fail("the broker offers no SASL login on this listener: %w", err)
	}
	h.state = awaitMechanism
	req := message.NewSaslHandshakeRequest()
	req.Mechanism = h.hello.Mechanism
	return h.send(wire.KeySaslHandshake, v, req)
}

// fallBack repeats ApiVersions in the latest version that the broker names. Brokers before 2.4 name none and get
// version 0.
func (h *Handshake) fallBack(resp *message.ApiVersionsResponse) HandshakeEffects {
	if h.retried {
		return h.fail("ApiVersions in version %d: %w", h.version, errcode.UnsupportedVersion)
	}
	h.retried = true
	next := int16(0)
	for _, k := range resp.ApiKeys {
		if wire.Key(k.ApiKey) == wire.KeyApiVersions && k.MaxVersion < h.version {
			next = max(k.MaxVersion, 0)
		}
	}
	h.version = next
	return h.sendVersions()
}

func (h *Handshake) onMechanismResponse(frame []byte) HandshakeEffects {
	var resp message.SaslHandshakeResponse
	if err := readResponse(&resp, frame, h.version); err != nil {
		return h.fail("SaslHandshake response: %w", err)
	}
	h.offered = resp.Mechanisms
	if code := errcode.Code(resp.ErrorCode); code != errcode.None {
		h.state = failed
		return HandshakeEffects{Err: &LoginError{Mechanism: h.hello.Mechanism, Code: code, Offered: resp.Mechanisms}}
	}
	h.state = exchange
	return HandshakeEffects{NeedToken: true}
}

// Token sends the client's next token.
func (h *Handshake) Token(token []byte) HandshakeEffects {
	if h.state != exchange {
		return h.fail("a SASL token was given outside of the exchange")
	}
	v, err := h.versions.Pick(wire.KeySaslAuthenticate, 0, 0)
	if err != nil {
		return h.fail("SaslAuthenticate: %w", err)
	}
	req := message.NewSaslAuthenticateRequest()
	req.AuthBytes = token
	return h.send(wire.KeySaslAuthenticate, v, req)
}

func (h *Handshake) onTokenResponse(frame []byte) HandshakeEffects {
	var resp message.SaslAuthenticateResponse
	if err := readResponse(&resp, frame, h.version); err != nil {
		return h.fail("SaslAuthenticate response: %w", err)
	}
	if code := errcode.Code(resp.ErrorCode); code != errcode.None {
		h.state = failed
		e := &LoginError{Mechanism: h.hello.Mechanism, Code: code}
		if resp.ErrorMessage != nil {
			e.Text = *resp.ErrorMessage
		}
		return HandshakeEffects{Err: e}
	}
	const longest = 1 << 40 // milliseconds, about 35 years; keeps an absurd value from overflowing
	h.lifetime = time.Duration(min(max(resp.SessionLifetimeMs, 0), longest)) * time.Millisecond
	h.tokenAccepted = true
	return HandshakeEffects{NeedToken: true, Challenge: resp.AuthBytes}
}

// LoggedIn ends the SASL exchange, after the mechanism has accepted the broker's last token.
func (h *Handshake) LoggedIn() HandshakeEffects {
	if h.state != exchange || !h.tokenAccepted {
		return h.fail("SASL %s: the mechanism ended the login before the broker had accepted a token", h.hello.Mechanism)
	}
	h.state = up
	return HandshakeEffects{Up: true}
}

func readResponse(m message.Response, frame []byte, version int16) error {
	r := wire.NewReader(frame)
	if _, err := wire.ReadResponseHeader(r, m.Key(), version); err != nil {
		return err
	}
	return m.ReadFrom(r, version)
}

// LoginError is an authentication that the broker rejected. Text is the broker's message. Offered lists its mechanisms
// if SaslHandshake failed.
type LoginError struct {
	Mechanism string
	Code      errcode.Code
	Text      string
	Offered   []string
}

// Error says what the broker said, or what it offers.
func (e *LoginError) Error() string {
	if errors.Is(e.Code, errcode.UnsupportedSaslMechanism) {
		return fmt.Sprintf("the broker does not offer SASL %s here; it offers %s", e.Mechanism, strings.Join(e.Offered, ", "))
	}
	if e.Text != "" {
		return fmt.Sprintf("SASL %s: %s (%s)", e.Mechanism, e.Text, e.Code.Name())
	}
	return fmt.Sprintf("SASL %s: %s", e.Mechanism, e.Code.Name())
}

// Unwrap is the broker's code.
func (e *LoginError) Unwrap() error { return e.Code }
