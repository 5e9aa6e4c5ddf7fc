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

// Anonymous is the principal of a connection that nobody authenticated.
const Anonymous = "User:ANONYMOUS"

// Accounts are the users that all listeners know.
type Accounts struct {
	// Users maps names to passwords: those that the broker was started with, besides the configs of its listeners.
	Users map[string]string
	// Scram returns what the cluster keeps of a user's password, or nil.
	Scram func(m scram.Mechanism, user string) *scram.Credential
	// Token returns a delegation token of the cluster by its id, or nil.
	Token func(id string) *Token
	// Seed makes the salts that are not stored. It is the cluster id, which a client learns only after its login. The id that a static
	// quorum makes by itself can be guessed from the addresses of its voters; one that is given with --cluster-id cannot.
	Seed func() string

	mu      sync.Mutex
	derived map[scram.Mechanism]map[string]*scram.Credential // of Users
}

// A Token is a delegation token: whoever has its password is its owner.
type Token struct {
	Owner    string // a principal, such as User:alice
	Password string
	Ends     time.Time
}

// Authenticators are those of a broker's listeners by name. They share what runs in the background.
type Authenticators struct {
	accounts  *Accounts
	log       *slog.Logger
	listeners map[string]*Authenticator

	life    context.Context
	end     context.CancelFunc
	running sync.WaitGroup
}

// NewAuthenticators returns Authenticators without listeners. Close ends what they do in the background.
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

// Close waits until nothing runs any more.
func (all *Authenticators) Close() {
	all.end()
	all.running.Wait()
}

// An Authenticator is how the connections of one listener become principals. It is safe for any number of them.
type Authenticator struct {
	// Mechanisms are offered to clients; none without SASL.
	Mechanisms []string
	// UnsignedTokens says that OAUTHBEARER has no keys to check tokens with: anybody can log in under any name.
	UnsignedTokens bool

	mechanisms   map[string]mechanism
	certificates CertificateRules
}

// mechanism begins logins at one listener.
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
		key, _ := scope.Key("ssl.principal.mapping.rules")
		return fmt.Errorf("%s: %w", key, err)
	}
	if a.certificates = rules; !sasl {
		return nil
	}
	a.Mechanisms = scope.List("sasl.enabled.mechanisms")
	if _, set := scope.Key("sasl.enabled.mechanisms"); !set && len(all.accounts.Users) > 0 {
		a.Mechanisms = []string{Plain, ScramSHA256, ScramSHA512} // what these users can do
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
		a.mechanisms[name] = mechanism{begin, time.Duration(max(own.Int("connections.max.reauth.ms"), 0)) * time.Millisecond}
	}
	return errors.Join(errs...)
}

// mechanism reads the configs of one mechanism at a listener, and returns what begins a login.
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
		users := maps.Clone(all.accounts.Users)
		if users == nil {
			users = make(map[string]string)
		}
		for option, password := range options {
			if user, ok := strings.CutPrefix(option, "user_"); ok {
				users[user] = password
			}
		}
		if len(users) == 0 {
			return nil, fmt.Errorf(`there are no users: set %s to org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME="PASSWORD";`, c.Narrowest("sasl.jaas.config"))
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

// jaasOptions are the options of the login module in sasl.jaas.config of one mechanism. The config of all mechanisms does not count, as
// with Apache Kafka.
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

// SessionLife returns how long a login counts, rounded down to milliseconds; limited is false if it counts as long as the connection.
func (a *Authenticator) SessionLife(mechanism string, who *Identity, now time.Time) (life time.Duration, limited bool) {
	life = a.mechanisms[mechanism].sessionLife
	if limited = life > 0; !who.Ends.IsZero() {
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
