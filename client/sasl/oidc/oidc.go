package oidc

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/sasl"
)

// Config says how to get tokens. Each comment names Java's key. Times of zero mean the default.
type Config struct {
	// Endpoint is the token endpoint of the identity provider. It must be https, except on this machine
	// (sasl.oauthbearer.token.endpoint.url).
	Endpoint string
	// ClientID and ClientSecret are the program's name and password at the provider
	// (sasl.oauthbearer.client.credentials.client.id and .secret).
	ClientID     string
	ClientSecret sasl.Secret
	// Assertion takes the place of ClientSecret. JWTBearer needs it.
	Assertion *Assertion
	// Scope is the scope to request, if the provider needs one (sasl.oauthbearer.scope).
	Scope string
	// Parameters are more fields of the request, such as "audience" for Auth0. They cannot replace a field that this package sends.
	Parameters map[string]string
	// EncodeHeader URL-encodes ID and secret in the Authorization header, as RFC 6749 requires. Many providers do not
	// decode them (sasl.oauthbearer.header.urlencode).
	EncodeHeader bool
	// Extensions are sent to the broker with the token (KIP-342).
	Extensions map[string]string
	// TLS is for the connection to the provider; nil trusts the authorities of this system.
	TLS *tls.Config
	// ConnectTimeout and ReadTimeout bound each attempt (sasl.login.connect.timeout.ms and .read.timeout.ms, 5 s).
	ConnectTimeout, ReadTimeout time.Duration
	// RetryBackoff is the first wait after an attempt that failed; it doubles. No attempt begins when RetryBackoffMax is over
	// (sasl.login.retry.backoff.ms, 100 ms, and .max.ms, 10 s). If the provider sends Retry-After, no request goes out for that
	// long, up to 10 minutes.
	RetryBackoff, RetryBackoffMax time.Duration
}

// ClientCredentials gets tokens for the program itself (RFC 6749, 4.4), with its secret or an Assertion (RFC 7523, 2.2).
func ClientCredentials(c Config) func(context.Context) (sasl.Token, error) {
	return (&provider{Config: c}).token
}

// JWTBearer exchanges an Assertion for a token (RFC 7523, 2.1).
func JWTBearer(c Config) func(context.Context) (sasl.Token, error) {
	return (&provider{Config: c, exchange: true}).token
}

// provider is the token source for one Config.
type provider struct {
	Config
	exchange bool // the assertion is the grant itself
	omitID   bool // an assertion gets no jti, which is the default with Java's properties
	pause    pause
	worked   atomic.Bool // the endpoint has given a token
}

// validate reports a configuration that cannot work.
func (p *provider) validate() error {
	u, err := url.Parse(p.Endpoint)
	isWebURL := err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http")
	switch {
	case !isWebURL:
		return errors.New("the token endpoint must be a URL, as in https://login.example.com/token")
	case u.User != nil:
		return errors.New("the token endpoint must not have a user or password: use ClientID and ClientSecret")
	case u.Scheme == "http" && !loopback(u.Hostname()):
		return fmt.Errorf("the token endpoint must be https, because secrets go there: %s", plainURL(u))
	case p.Assertion == nil && p.exchange:
		return errors.New("an assertion is needed for this grant: a private key to sign with, or a file with the assertion")
	case p.Assertion == nil && (p.ClientID == "" || p.ClientSecret == ""):
		return errors.New("the identity provider needs a client id and a secret, or an assertion in its place")
	case p.Assertion != nil:
		return p.Assertion.validate()
	}
	return nil
}

// loopback reports whether a host is this machine.
func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// plainURL returns a URL for errors, without its query, which may hold a secret.
func plainURL(u *url.URL) string { return u.Scheme + "://" + u.Host + u.EscapedPath() }

func (p *provider) times() (connect, read, first, most time.Duration) {
	return cmp.Or(p.ConnectTimeout, 5*time.Second), cmp.Or(p.ReadTimeout, 5*time.Second),
		cmp.Or(p.RetryBackoff, 100*time.Millisecond), cmp.Or(p.RetryBackoffMax, 10*time.Second)
}
