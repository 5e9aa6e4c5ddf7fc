package request

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authState is the SASL state of a connection:
//
//	awaitHandshake ──SaslHandshake v0──> awaitRawToken ──token──> authenticated
//	      │  ^ ApiVersions stays
//	      └──SaslHandshake v1──> awaitAuthenticate ──SaslAuthenticate──> authenticated
//
// Every failure closes the connection. On a listener without SASL a connection starts as authenticated, with the
// principal of its certificate or as User:ANONYMOUS. See login for re-authentication.
type authState uint8

const (
	authenticated authState = iota
	awaitHandshake
	awaitRawToken
	awaitAuthenticate
)

// A session is the state of one connection. The connection's goroutine owns it.
type session struct {
	id          uint64 // unique at this server
	auth        authState
	members     *memberConnections // of the server
	peer        bool               // the listener is for other nodes only
	loginEpoch  int64              // Server.loginEpoch at the time of the login
	profileView *profileView       // nil without a profile, and for another node
	admitted    bool               // its first login has passed the profile's rate limit
	principal   string
	hosts       hostMapping // never changes
	refused     error       // set if the client's certificate yields no principal; every request then fails
	login
	address           string        // of the client, as ACLs name hosts
	software, version string        // from the client's ApiVersions request (KIP-511)
	allowed           [2]permission // cache of authorization results
	state             any           // see Request.ConnState

	// Reused for every request of the connection.
	request  Request
	produce  message.ProduceRequest
	produced message.ProduceResponse
	fetch    message.FetchRequest
}

// host returns the client's address as ACLs name it.
func (s *session) host(a net.Addr) string {
	if s.address == "" {
		s.address = clientAddress(a)
	}
	return s.address
}

func (srv *Server) sessionOf(c *network.Conn) *session {
	if s, ok := c.State.(*session); ok {
		return s
	}
	s := &session{id: srv.lastSession.Add(1), peer: slices.Contains(srv.peers, c.Listener), hosts: srv.hostMappingOf(c)}
	s.members = &srv.members
	if !s.peer {
		s.profileView = srv.profileView
	}
	if c.Auth {
		s.auth = awaitHandshake
	} else {
		s.principal, s.refused = srv.authenticators.Of(c.Listener).Certified(c.TLS())
	}
	c.State = s
	return s
}

// Peer returns the client's end of the connection. It tells connections apart; RemoteAddr does not, in memory.
func (r *Request) Peer() *network.Peer { return r.x.Conn.Peer }

// checkAuthState returns an error if the connection's SASL state does not allow a request of this API.
func (s *session) checkAuthState(k wire.Key, now time.Time) error {
	switch s.auth {
	case authenticated:
		if s.refused == nil {
			return s.expired(k, now)
		}
		return s.refused
	case awaitHandshake:
		if k == wire.KeyApiVersions || k == wire.KeySaslHandshake {
			return nil
		}
	case awaitAuthenticate:
		if k == wire.KeySaslAuthenticate {
			return nil
		}
	}
	return fmt.Errorf("unexpected %s request before SASL authentication was finished", k)
}

// Host returns the client's address as ACLs name it.
func (r *Request) Host() string { return r.session.host(r.RemoteAddr) }

// ByToken reports whether the client logged in with a delegation token.
func (r *Request) ByToken() bool { return r.session.byToken }

// Software returns the client's name and version from its ApiVersions request (KIP-511). They may be empty.
func (r *Request) Software() (name, version string) { return r.session.software, r.session.version }

// SetSoftware stores what Software returns for this connection.
func (r *Request) SetSoftware(name, version string) {
	r.session.software, r.session.version = name, version
}

// ProduceResponse returns the connection's reusable response. It still holds the values of the last request.
func (r *Request) ProduceResponse() *message.ProduceResponse { return &r.session.produced }

// ConnState returns what SetConnState has stored for this connection, or nil. Share sessions use it.
func (r *Request) ConnState() any { return r.session.state }

// SetConnState stores a value with the connection. closed is called once when the connection ends, and must not block.
func (r *Request) SetConnState(state any, closed func()) {
	r.session.state, r.x.Conn.Ended = state, closed
}
