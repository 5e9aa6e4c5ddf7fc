package security

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/wire/jaas"
)

// Anonymous is the principal of a connection without authentication.
const Anonymous = "User:ANONYMOUS"

// Accounts are the users that all listeners know.
type Accounts struct {
	// Users maps names to passwords. These users come from the broker's options, in addition to those in
	// sasl.jaas.config.
	Users map[string]string
	// Scram returns a user's SCRAM credential from the cluster's metadata, or nil.
	Scram func(m scram.Mechanism, user string) *scram.Credential
	// Token returns a delegation token of the cluster by its id, or nil.
	Token func(id string) *Token
	// Seed is the input for the salts of users without a stored credential. It is the cluster id, which a client learns
	// only after its login. The id that a static quorum makes by itself can be guessed from the addresses of its
	// voters; one that is given with --cluster-id cannot.
	Seed func() string

	mu      sync.Mutex
	derived map[scram.Mechanism]map[string]*scram.Credential // of Users
}

// A Token is a delegation token. A client with its password acts as its owner.
type Token struct {
	Owner    string // a principal, such as User:alice
	Password string
	Ends     time.Time
}

// Authenticators holds the Authenticator of each listener of a broker, and the goroutines that refresh their JWKS.
type Authenticators struct {
	accounts  *Accounts
	log       *slog.Logger
	listeners map[string]*Authenticator

	life    context.Context
	end     context.CancelFunc
	running sync.WaitGroup
}

// NewAuthenticators returns Authenticators without listeners. The caller closes them.
func NewAuthenticators(a *Accounts, log *slog.Logger) *Authenticators {
	all := &Authenticators{accounts: a, log: log, listeners: make(map[string]*Authenticator)}
	all.life, all.end = context.WithCancel(context.Background())
	return all
}

// Of returns the authenticator of a listener.
func (all *Authenticators) Of(listener string) *Authenticator { return all.listeners[listener] }

// Share gives the authenticator of a listener to another one, too.
func (all *Authenticators) Share(listener, with string) {
	all.listeners[with] = all.listeners[listener]
}

// Close stops the refreshes of JWKS, and waits for them.
func (all *Authenticators) Close() {
	all.end()
	all.running.Wait()
}

// An Authenticator finds the principals of the connections at one listener. It is safe for concurrent use.
type Authenticator struct {
	// Mechanisms are offered to clients; none without SASL.
	Mechanisms []string
	// UnsignedTokens is true if OAUTHBEARER has no keys to check tokens with. A client can then log in under any name.
	UnsignedTokens bool

	mechanisms   map[string]mechanism
	certificates CertificateRules
}

// mechanism is one SASL mechanism as a listener has configured it.
type mechanism struct {
	begin       func() Login
	sessionLife time.Duration // connections.max.reauth.ms; 0: as long as the client's token
}

// Add makes the authenticator of a listener from its configs. Errors name the config to change.
func (all *Authenticators) Add(listener string, c *config.Layers, sasl bool, now time.Time) error {
	scope := c.Listener(listener)
	a := &Authenticator{mechanisms: make(map[string]mechanism)}
	all.listeners[listener] = a
	if err := checkClasses(scope); err != nil {
		return err
	}
	rules, err := ParseCertificateRules(scope.String("ssl.principal.mapping.rules"))
	if err != nil {
		return badConfig(scope, "ssl.principal.mapping.rules", err)
	}
	a.certificates = rules
	if !sasl {
		return nil
	}
	a.Mechanisms = scope.List("sasl.enabled.mechanisms")
	if _, set := scope.Key("sasl.enabled.mechanisms"); !set && len(all.accounts.Users) > 0 {
		a.Mechanisms = []string{Plain, ScramSHA256, ScramSHA512} // the mechanisms for passwords
	}
	if len(a.Mechanisms) == 0 {
		return fmt.Errorf("%s is empty: clients could not log in", scope.Narrowest("sasl.enabled.mechanisms"))
	}
	var errs []error
	for _, name := range a.Mechanisms {
		if !slices.Contains(Mechanisms, name) {
			key, _ := scope.Key("sasl.enabled.mechanisms")
			errs = append(errs, fmt.Errorf("%s has %s: there are %s", key, name, strings.Join(Mechanisms, ", ")))
			continue
		}
		own := scope.Mechanism(name)
		begin, err := all.mechanism(name, own, now)
		if err != nil {
			errs = append(errs, fmt.Errorf("listener %s, %s: %w", listener, name, err))
			continue
		}
		if _, keys := own.Key("sasl.oauthbearer.jwks.endpoint.url"); name == OAuthBearer && !keys {
			a.UnsignedTokens = true
		}
		a.mechanisms[name] = mechanism{begin, max(own.Millis("connections.max.reauth.ms"), 0)}
	}
	return errors.Join(errs...)
}

// mechanism reads the configs of one mechanism at a listener, and returns the function that begins a login.
func (all *Authenticators) mechanism(name string, c config.Scope, now time.Time) (func() Login, error) {
	if err := checkClasses(c); err != nil {
		return nil, err
	}
	options, err := jaasOptions(c)
	if err != nil {
		return nil, err
	}
	switch name {
	case Plain:
		users := make(map[string]string)
		maps.Copy(users, all.accounts.Users)
		for option, password := range options {
			if user, ok := strings.CutPrefix(option, "user_"); ok {
				users[user] = password
			}
		}
		if len(users) == 0 {
			return nil, fmt.Errorf(`there are no users: set %s to org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME="PASSWORD";`,
				c.Narrowest("sasl.jaas.config"))
		}
		return func() Login { return plainLogin{users} }, nil
	case ScramSHA256:
		return func() Login { return all.accounts.scram(scram.SHA256) }, nil
	case ScramSHA512:
		return func() Login { return all.accounts.scram(scram.SHA512) }, nil
	case OAuthBearer:
		return all.bearer(c, options, now)
	}
	return kerberos(c, options)
}

// jaasOptions returns the options of the login module in one mechanism's sasl.jaas.config. As in Apache Kafka, a
// sasl.jaas.config without a prefix is ignored.
func jaasOptions(c config.Scope) (map[string]string, error) {
	key, ok := c.Key("sasl.jaas.config")
	if !ok || key == "sasl.jaas.config" {
		return nil, nil
	}
	_, options, err := jaas.Parse(c.String("sasl.jaas.config"))
	if err != nil {
		return nil, fmt.Errorf("%s %w", key, err)
	}
	return options, nil
}

// Begin starts a login by one of the mechanisms.
func (a *Authenticator) Begin(mechanism string) Login { return a.mechanisms[mechanism].begin() }

// SessionLife returns how long a login is valid, rounded down to milliseconds. limited is false if it lasts as long as
// the connection.
func (a *Authenticator) SessionLife(mechanism string, who *Identity, now time.Time) (life time.Duration, limited bool) {
	life = a.mechanisms[mechanism].sessionLife
	limited = life > 0
	if !who.Ends.IsZero() {
		left := max(who.Ends.Sub(now), 0)
		if !limited || left < life {
			life = left
		}
		limited = true
	}
	return life.Truncate(time.Millisecond), limited
}

// Certified returns the principal of a connection without SASL: that of the client's certificate, if it has shown one.
func (a *Authenticator) Certified(state *tls.ConnectionState) (principal string, err error) {
	if state == nil || len(state.PeerCertificates) == 0 {
		return Anonymous, nil
	}
	subject, err := SubjectName(state.PeerCertificates[0].RawSubject)
	if err != nil {
		return "", err
	}
	name, err := a.certificates.Name(subject)
	return user(name), err
}
