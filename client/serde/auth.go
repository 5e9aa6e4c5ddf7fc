package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/jwt"
	"github.com/ottla-kafka/ottla/client/sasl"
)

const (
	keepToken   = time.Minute      // a source may be a file, whose token is replaced at any time
	tokenMargin = 10 * time.Second // a token that expires within this time is not used again
)

// authorizer adds the credentials to a request, and returns the texts that no error may contain. It is a function so
// that package fmt cannot print them.
type authorizer func(*http.Request) (secrets []string, err error)

// endpoint is one URL of the registry.
type endpoint struct {
	url       string // without credentials and without a slash at the end
	authorize authorizer
	pause     *atomic.Pointer[pause] // the last one that it has asked for
}

// parseEndpoints reads the list of URLs. Its errors show no part of a list that may contain a password.
func (r *Registry) parseEndpoints(c *config) error {
	for text := range strings.SplitSeq(c.urls, ",") {
		text = strings.TrimSpace(text)
		u, err := url.Parse(text)
		isWebURL := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
		if !isWebURL || strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@") {
			if strings.ContainsAny(c.urls, "@?#") {
				return errors.New("must be http://USER:PASSWORD@HOST:PORT or https://..., with percent-encoding for , / ? # % in the password")
			}
			return fmt.Errorf("%q is no URL: write http://HOST:PORT or https://HOST:PORT", text)
		}
		authorize := r.authorizer(c, cmp.Or(c.basic, u.User))
		u.User = nil
		r.endpoints = append(r.endpoints, endpoint{url: strings.TrimRight(u.String(), "/"),
			authorize: authorize, pause: new(atomic.Pointer[pause])})
	}
	if c.randomURL {
		r.current.Store(rand.Int32N(int32(len(r.endpoints))))
	}
	return nil
}

// authorizer adds the program's own headers, whose values may be secrets too. Then it adds a bearer token, or else the
// login of user, which may be nil.
func (r *Registry) authorizer(c *config, user *url.Userinfo) authorizer {
	return func(q *http.Request) (secrets []string, err error) {
		for name, value := range c.headers {
			q.Header.Set(name, value)
			secrets = append(secrets, value)
		}

		if c.bearer != nil {
			token, err := r.addToken(q, c.bearer)
			return slices.Insert(secrets, 0, token), err
		}
		if user == nil {
			return secrets, nil
		}
		password, _ := user.Password()
		q.SetBasicAuth(user.Username(), password)
		return slices.Insert(secrets, 0, strings.TrimPrefix(q.Header.Get("Authorization"), "Basic "), password), nil
	}
}

// addToken adds a bearer token to a request, and returns it.
func (r *Registry) addToken(q *http.Request, source func(context.Context) (sasl.Token, error)) (string, error) {
	t, err := r.token.Get(q.Context(), struct{}{}, func() (sasl.Token, time.Time, error) {
		t, err := source(q.Context())
		if err == nil && t.Value == "" {
			err = errors.New("the source returned an empty token")
		}
		if err != nil {
			return t, time.Time{}, err
		}
		until := time.Now().Add(keepToken)
		for _, expires := range []time.Time{t.Expires, jwt.Read(string(t.Value)).Expires} {
			if last := expires.Add(-tokenMargin); !expires.IsZero() && last.Before(until) {
				until = last
			}
		}
		return t, until, nil
	})
	if err != nil {
		return "", fmt.Errorf("getting a bearer token: %w", err)
	}
	q.Header.Set("Authorization", "Bearer "+string(t.Value))
	for extension, header := range map[string]string{"logicalCluster": "Target-Sr-Cluster", "identityPoolId": "Confluent-Identity-Pool-Id"} {
		if value := t.Extensions[extension]; value != "" {
			q.Header.Set(header, value)
		}
	}
	return string(t.Value), nil
}

// redact removes credentials that a server has repeated in its message.
func redact(message string, secrets []string) string {
	for _, secret := range secrets {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "[redacted]")
		}
	}
	return message
}
