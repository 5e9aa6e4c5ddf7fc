// Package oidc lets the broker fetch an identity provider's signing keys (JWKS) for OAuth authentication. Import it for
// its side effect if a listener has sasl.oauthbearer.jwks.endpoint.url with an https address:
//
//	import _ "github.com/ottla-kafka/ottla/fakebroker/oidc"
//
// It is a separate package because net/http is large. Keys in a file (file:///path) need no import. The command ottla
// includes it.
package oidc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

func init() { security.FetchURL = fetch }

// maxBytes limits the size of a key set.
const maxBytes = 1 << 20

// fetch downloads a URL. It follows redirects to the same host only.
func fetch(ctx context.Context, address string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	host := req.URL.Host
	transport := http.DefaultTransport.(*http.Transport).Clone()
	defer transport.CloseIdleConnections() // the next refresh is far away
	c := http.Client{Transport: transport, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if next.URL.Host != host || next.URL.Scheme != req.URL.Scheme || len(via) > 3 {
			return fmt.Errorf("it redirects to %s: set that address", next.URL.Redacted())
		}
		return nil
	}}
	resp, err := c.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responds with %s", address, resp.Status)
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxBytes+1))
	if len(text) > maxBytes {
		return nil, errors.New("the response has more than 1 MiB")
	}
	return text, err
}
