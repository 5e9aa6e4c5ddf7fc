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

// openAuthenticators reads how clients log in at each listener.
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

// warnOfWeakLogins warns of logins that are only safe on this machine, at a listener that other machines can reach.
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
		srv.log.Warn("PLAIN without TLS sends passwords unencrypted: use SASL_SSL, or remove PLAIN from sasl.enabled.mechanisms", "listener", l.Name, "address", addr)
	}
	if a.UnsignedTokens {
		srv.log.Warn("OAUTHBEARER accepts tokens without a signature, so anybody can log in: set sasl.oauthbearer.jwks.endpoint.url", "listener", l.Name, "address", addr)
	}
}

// ReloadKeys has the listeners follow the configs of their certificates.
func (srv *Server) ReloadKeys() {
	for _, k := range srv.keys {
		k.Follow(srv.meta.Config())
	}
}

// CheckKeys reports whether the listeners could go on with other dynamic configs of this broker. The text is Apache Kafka's, with the cause.
func (srv *Server) CheckKeys(props map[string]string) error {
	all := srv.meta.Config().With(props, srv.meta.Image().Configs(config.Resource{Type: config.BrokerResource}))
	for _, k := range srv.keys {
		if err := k.Check(all); err != nil {
			return err
		}
	}
	return nil
}

// login is the part of a session about its login and, when that counts for a limited time, the next ones (KIP-368):
//
//	authenticated ──SaslHandshake──> awaitAuthenticate ──SaslAuthenticate──> authenticated, for another session
//	      └──any other request after the end: closed without a word
//
// The principal and the mechanism stay the same. A session that ended may begin again, too, if no other request came first.
type login struct {
	authenticator *security.Authenticator
	current       security.Login // between handshake and principal
	mechanism     string         // of the current login, or the last one
	previous      string         // the mechanism of the login before this one, if the client logs in again

	byToken    bool          // a delegation token proved who the client is
	limited    bool          // the login counts until ends
	life       time.Duration // for which it counted, as the client was told
	ends       time.Time
	lastReauth time.Time // when the client last began to log in again
}

// minReauthInterval is the time between two logins on one connection.
const minReauthInterval = time.Second

// beginReauth lets an authenticated client log in again, if it may.
func (s *session) beginReauth(now time.Time) bool {
	if !s.limited || !s.lastReauth.IsZero() && now.Sub(s.lastReauth) < minReauthInterval {
		return false
	}
	s.lastReauth, s.previous = now, s.mechanism
	return true
}

// begin begins a login.
func (s *session) begin(mechanism string, authenticator *security.Authenticator) {
	s.authenticator, s.mechanism, s.current = authenticator, mechanism, authenticator.Begin(mechanism)
}

// step answers a token of the client. An error that is no security.Refusal is not told to the client.
func (s *session) step(c *network.Conn, token []byte, now time.Time) (challenge []byte, err error) {
	if s.previous != "" && s.previous != s.mechanism {
		return nil, fmt.Errorf("the client logs in again by %s, and was logged in by %s: the mechanism cannot change", s.mechanism, s.previous)
	}
	s.life = 0
	challenge, who, err := s.current.Step(token, now)
	if err != nil || who == nil {
		return challenge, err
	}
	if s.previous != "" && s.principal != who.Principal {
		dotted := func(p string) string { return strings.Replace(p, ":", ".", 1) }
		return nil, security.Refusal{Text: fmt.Sprintf("Cannot change principals during re-authentication from %s: %s", dotted(s.principal), dotted(who.Principal))}
	}
	s.auth, s.principal, s.current, s.previous, s.byToken = authenticated, who.Principal, nil, "", who.ByToken
	if s.life, s.limited = s.authenticator.SessionLife(s.mechanism, who, now); s.limited {
		s.ends = now.Add(s.life)
	}
	c.Authenticated()
	return challenge, nil
}

// expired says why an authenticated client's request comes too late.
func (s *session) expired(k wire.Key, now time.Time) error {
	if !s.limited || now.Before(s.ends) || k == wire.KeySaslHandshake && (s.lastReauth.IsZero() || now.Sub(s.lastReauth) >= minReauthInterval) {
		return nil
	}
	return fmt.Errorf("the login of %s ended at %s, and the client has not logged in again (connections.max.reauth.ms, or the end of its token)", s.principal, s.ends.Format(time.TimeOnly))
}

var errExpired = errors.New("the login has expired (ExpireLogins)")

// ExpireLogins ends all logins, as when connections.max.reauth.ms is over: the next request of such a connection closes it.
func (srv *Server) ExpireLogins() { srv.loginEpoch.Add(1) }

// expired reports whether the login of a connection has ended. A login belongs to the era in which it was completed.
func (srv *Server) expired(s *session, c *network.Conn) bool {
	loginEpoch := srv.loginEpoch.Load()
	if !c.Auth || s.auth != authenticated {
		s.loginEpoch = loginEpoch
	}
	return s.loginEpoch != loginEpoch
}

// token returns a delegation token for logins.
func (srv *Server) token(id string) *security.Token {
	t, key := srv.meta.Image().Token(id), srv.meta.TokenKey()
	if t == nil || key == "" {
		return nil
	}
	return &security.Token{Owner: t.Owner, Password: base64.StdEncoding.EncodeToString(controller.TokenSecret(key, id)), Ends: time.UnixMilli(min(t.ExpirationTimestamp, t.MaxTimestamp))}
}
