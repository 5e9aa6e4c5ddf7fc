package request

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/wire"
)

// openAuthenticators reads the authentication configs of each listener.
func (srv *Server) openAuthenticators(listeners []Listener, now time.Time) error {
	srv.authenticators = security.NewAuthenticators(&security.Accounts{
		Users: srv.opts.Users,
		Scram: func(m scram.Mechanism, user string) *scram.Credential {
			return srv.meta.Image().Scram(image.ScramKey{User: user, Mechanism: m})
		},
		Token: srv.token,
		Seed:  func() string { return srv.meta.ClusterID },
	}, srv.log)
	var errs []error
	for i := range listeners {
		l := &listeners[i]
		errs = append(errs, srv.authenticators.Add(cmp.Or(l.SecuredAs, l.Name), srv.meta.Config(), l.SASL, now))
		if l.SecuredAs != "" {
			srv.authenticators.Share(l.SecuredAs, l.Name)
		}
		srv.warnOfWeakLogins(l)
		if l.Keys != nil {
			srv.keys = append(srv.keys, l.Keys)
		}
	}
	return errors.Join(errs...)
}

// warnOfWeakLogins logs a warning if a listener that other machines can reach accepts passwords in clear text, or
// unsigned tokens.
func (srv *Server) warnOfWeakLogins(l *Listener) {
	if !l.SASL || l.Listener == nil {
		return
	}
	addr, tcp := l.Listener.Addr().(*net.TCPAddr)
	if !tcp || addr.IP.IsLoopback() {
		return
	}
	a := srv.authenticators.Of(l.Name)
	if l.TLS == nil && slices.Contains(a.Mechanisms, security.Plain) {
		srv.log.Warn("PLAIN without TLS sends passwords unencrypted: use SASL_SSL, or remove PLAIN from sasl.enabled.mechanisms",
			"listener", l.Name, "address", addr)
	}
	if a.UnsignedTokens {
		srv.log.Warn("OAUTHBEARER accepts tokens without a signature, so anybody can log in: set sasl.oauthbearer.jwks.endpoint.url",
			"listener", l.Name, "address", addr)
	}
}

// ReloadKeys applies the current TLS configs to the listeners.
func (srv *Server) ReloadKeys() {
	for _, k := range srv.keys {
		k.Follow(srv.meta.Config())
	}
}

// CheckKeys returns an error if the listeners could not load their TLS keys under these dynamic broker configs.
func (srv *Server) CheckKeys(props map[string]string) error {
	all := srv.meta.Config().With(props, srv.meta.Image().Configs(config.Resource{Type: config.BrokerResource}))
	for _, k := range srv.keys {
		if err := k.Check(all); err != nil {
			return err
		}
	}
	return nil
}

// login is the SASL state of a session. A login with a limited lifetime can be repeated (KIP-368):
//
//	authenticated ──SaslHandshake──> awaitAuthenticate ──SaslAuthenticate──> authenticated, with a new lifetime
//	      └──any other request after expiry: the connection closes without a response
//
// The principal and the mechanism must stay the same. An expired session may re-authenticate too, if no other request
// came first.
type login struct {
	authenticator *security.Authenticator
	current       security.Login // the exchange in progress; nil once it has succeeded
	mechanism     string         // of the current login, or the last one
	previous      string         // during a re-authentication: the mechanism of the earlier login

	byToken    bool          // the client logged in with a delegation token
	limited    bool          // the login expires at ends
	life       time.Duration // the session lifetime that was sent to the client
	ends       time.Time
	lastReauth time.Time // when the last re-authentication began
}

// minReauthInterval is the minimum time between two re-authentications on one connection.
const minReauthInterval = time.Second

// beginReauth starts a re-authentication. It returns false if the login never expires, or the last one was too recent.
func (s *session) beginReauth(now time.Time) bool {
	if !s.limited || now.Sub(s.lastReauth) < minReauthInterval {
		return false
	}
	s.lastReauth, s.previous = now, s.mechanism
	return true
}

// begin starts the SASL exchange of a mechanism.
func (s *session) begin(mechanism string, authenticator *security.Authenticator) {
	s.authenticator = authenticator
	s.mechanism = mechanism
	s.current = authenticator.Begin(mechanism)
}

// step processes a SASL token of the client and returns the server's token. Only the text of a security.Refusal is sent
// to the client.
func (s *session) step(c *network.Conn, token []byte, now time.Time) (challenge []byte, err error) {
	if s.previous != "" && s.previous != s.mechanism {
		return nil, fmt.Errorf("the client logs in again by %s, and was logged in by %s: the mechanism cannot change",
			s.mechanism, s.previous)
	}
	s.life = 0
	challenge, who, err := s.current.Step(token, now)
	if err != nil || who == nil {
		return challenge, err
	}
	if s.previous != "" && s.principal != who.Principal {
		dotted := func(p string) string { return strings.Replace(p, ":", ".", 1) }
		return nil, security.Refusal{Text: fmt.Sprintf("Cannot change principals during re-authentication from %s: %s",
			dotted(s.principal), dotted(who.Principal))}
	}
	s.auth = authenticated
	s.principal = who.Principal
	s.current = nil
	s.previous = ""
	s.byToken = who.ByToken
	s.life, s.limited = s.authenticator.SessionLife(s.mechanism, who, now)
	if s.limited {
		s.ends = now.Add(s.life)
	}
	c.Authenticated()
	return challenge, nil
}

// expired returns an error if the login has expired, unless the request starts a re-authentication.
func (s *session) expired(k wire.Key, now time.Time) error {
	logsInAgain := k == wire.KeySaslHandshake && now.Sub(s.lastReauth) >= minReauthInterval
	if !s.limited || now.Before(s.ends) || logsInAgain {
		return nil
	}
	return fmt.Errorf("the login of %s ended at %s, and the client has not logged in again (connections.max.reauth.ms, or the end of its token)",
		s.principal, s.ends.Format(time.TimeOnly))
}

var errExpired = errors.New("the login has expired (ExpireLogins)")

// ExpireLogins ends all SASL sessions, as if connections.max.reauth.ms had passed. The next request on such a
// connection closes it.
func (srv *Server) ExpireLogins() { srv.loginEpoch.Add(1) }

// expired reports whether ExpireLogins was called after a connection completed its login.
func (srv *Server) expired(s *session, c *network.Conn) bool {
	loginEpoch := srv.loginEpoch.Load()
	if !c.Auth || s.auth != authenticated {
		s.loginEpoch = loginEpoch
	}
	return s.loginEpoch != loginEpoch
}

// token looks up a delegation token for a login. It returns nil if there is none.
func (srv *Server) token(id string) *security.Token {
	t, key := srv.meta.Image().Token(id), srv.meta.TokenKey()
	if t == nil || key == "" {
		return nil
	}
	return &security.Token{Owner: t.Owner, Password: base64.StdEncoding.EncodeToString(controller.TokenSecret(key, id)),
		Ends: time.UnixMilli(min(t.ExpirationTimestamp, t.MaxTimestamp))}
}
