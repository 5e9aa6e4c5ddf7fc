package channel

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Login holds the settings with which a node authenticates to other nodes. Package security builds it from the server
// properties.
type Login struct {
	// TLS returns the configuration for the next connection. Nil: no TLS.
	TLS func() *tls.Config
	// Mechanism is PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. Empty: no SASL.
	Mechanism      string
	User, Password string
	// Principal is this node's principal on other nodes, such as User:admin.
	Principal string
	// Protocol is the security protocol. The other fields name the configs that error messages point to.
	Protocol, ProtocolKey, MechanismKey, PasswordKey string
}

// maxLoginBytes limits a response during authentication. Apache Kafka's have a few hundred bytes.
const maxLoginBytes = 64 << 10

// mismatch returns advice for when the peer seems to use another security protocol.
func (o *Login) mismatch() string {
	if o.Protocol == "" {
		return "its listener may want a login or TLS"
	}
	return fmt.Sprintf("this node speaks %s there (%s), and its listener may want something else", o.Protocol, o.ProtocolKey)
}

// denied returns an error with advice if resp has CLUSTER_AUTHORIZATION_FAILED, and nil otherwise.
func (o *Login) denied(resp response, by Node) error {
	code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode")
	if !code.IsValid() || errcode.Code(code.Int()) != errcode.ClusterAuthorizationFailed {
		return nil
	}
	who := cmp.Or(o.Principal, "User:ANONYMOUS")
	return fmt.Errorf("%w at %s: this node is %s there, which may not do CLUSTER_ACTION on the cluster: add it to super.users of that node. "+
		"If that cluster is one process, it takes no other node: see its log", ErrLogin, by, who)
}

// authenticate performs the TLS handshake and then SASL. ends is the time until which requests may be sent, or zero for
// no limit. After an error the connection is closed.
func (o *Login) authenticate(ctx context.Context, conn net.Conn, addr string) (_ net.Conn, ends time.Time, err error) {
	if o.TLS == nil && o.Mechanism == "" {
		return conn, ends, nil
	}
	socket := conn // conn changes while the function below may run
	stop := context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })
	if o.TLS != nil {
		conf := o.TLS().Clone()
		if conf.ServerName == "" {
			conf.ServerName, _, _ = net.SplitHostPort(addr)
		}
		secure := tls.Client(conn, conf)
		if err = secure.HandshakeContext(ctx); err != nil {
			err = fmt.Errorf("TLS handshake: %w (%s)", err, o.mismatch())
		}
		conn = secure
	}
	if err == nil && o.Mechanism != "" {
		ends, err = o.logIn(conn)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		go conn.Close() // TLS first writes close_notify, which may block for up to 5 s
	}
	return conn, ends, err
}

// logIn performs the SASL exchange, with request versions that every supported Apache Kafka has.
func (o *Login) logIn(conn net.Conn) (ends time.Time, err error) {
	resp, err := saslRoundTrip(conn, &message.SaslHandshakeRequest{Mechanism: o.Mechanism})
	if errors.Is(err, ErrLost) {
		return ends, errors.New(o.mismatch())
	} else if err != nil {
		return ends, err
	}
	hello := resp.(*message.SaslHandshakeResponse)
	switch code := errcode.Code(hello.ErrorCode); code {
	case errcode.None:
	case errcode.UnsupportedSaslMechanism:
		return ends, fmt.Errorf("%s is %s, and its listener has %s", o.MechanismKey, o.Mechanism, strings.Join(hello.Mechanisms, ","))
	default:
		return ends, code
	}
	say := func(token string) (string, error) {
		resp, err := saslRoundTrip(conn, &message.SaslAuthenticateRequest{AuthBytes: []byte(token)})
		if err != nil {
			return "", err
		}
		a := resp.(*message.SaslAuthenticateResponse)
		if code := errcode.Code(a.ErrorCode); code != errcode.None {
			text := code.Text()
			if a.ErrorMessage != nil {
				text = *a.ErrorMessage
			}
			return "", fmt.Errorf("it refuses the user %s: %q: see %s", o.User, text, o.PasswordKey)
		}
		if a.SessionLifetimeMs > 0 { // leave a fifth of the session for requests in flight
			ends = time.Now().Add(time.Duration(a.SessionLifetimeMs) * time.Millisecond / 5 * 4)
		}
		return string(a.AuthBytes), nil
	}
	if o.Mechanism == "PLAIN" {
		_, err := say("\x00" + o.User + "\x00" + o.Password)
		return ends, err
	}
	c := scram.Client{User: o.User, Password: o.Password, Nonce: rand.Text()}
	for _, m := range scram.Mechanisms {
		if m.String() == o.Mechanism {
			c.Mechanism = m
		}
	}
	reply, err := say(c.First())
	if err != nil {
		return ends, err
	}
	final, err := c.Final(reply)
	if err != nil {
		return ends, err
	}
	reply, err = say(final)
	if err != nil {
		return ends, err
	}
	return ends, c.Verify(reply)
}

// saslRoundTrip sends one request in version 1, before versions are negotiated, and returns its response.
func saslRoundTrip(conn net.Conn, req request) (response, error) {
	const version, id = 1, 1
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, id, nil), version)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if _, err := conn.Write(frame); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	frame, err = readFrame(conn, maxLoginBytes, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	return decode(frame, req, version, id)
}
