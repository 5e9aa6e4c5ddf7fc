package oidc_test

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/sasl/oidc"
)

// provider starts an identity provider on loopback with this handler.
func provider(t *testing.T, response http.HandlerFunc) string {
	s := httptest.NewServer(response)
	t.Cleanup(s.Close)
	return s.URL + "/token"
}

func config(endpoint string) oidc.Config {
	return oidc.Config{Endpoint: endpoint, ClientID: "app", ClientSecret: "canary&1",
		ConnectTimeout: time.Minute, ReadTimeout: time.Minute, RetryBackoff: time.Millisecond}
}

// get fetches one token from a source.
func get(t *testing.T, source func(context.Context) (sasl.Token, error)) (string, error) {
	token, err := source(t.Context())
	return string(token.Value), err
}

func TestClientCredentials(t *testing.T) {
	for _, encoded := range []bool{false, true} {
		endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) {
			id, secret, _ := r.BasicAuth()
			want := "canary&1"
			if encoded {
				want = "canary%261"
			}
			if id != "app" || secret != want || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" || r.Header.Get("Accept") != "application/json" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			fmt.Fprint(w, `{"access_token":"abc","expires_in":300,"token_type":"Bearer"}`)
		})
		c := config(endpoint)
		c.Scope, c.EncodeHeader, c.Extensions = "kafka", encoded, map[string]string{"logicalCluster": "lkc-1"}
		token, err := oidc.ClientCredentials(c)(t.Context())
		require.NoError(t, err)
		require.Equal(t, "abc", string(token.Value))
		require.InDelta(t, 300, time.Until(token.Expires).Seconds(), 60)
		require.Equal(t, "lkc-1", token.Extensions["logicalCluster"])
	}
}

func TestProvidersThatGiveNoToken(t *testing.T) {
	elsewhere := provider(t, func(w http.ResponseWriter, r *http.Request) { t.Error("secrets went to another host") })
	for _, c := range []struct {
		response http.HandlerFunc
		final    bool
		says     []string
	}{
		{func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client","error_description":"unknown client, or wrong\nsecret canary&1"}`)
		}, true, []string{"(1 attempt in ", "401 Unauthorized: invalid_client: unknown client, or wrong secret [redacted]"}},
		{func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			fmt.Fprint(w, "<html>Please log in</html>")
		}, true, []string{`its response is not JSON, but "text/html": is this the address of the token endpoint?`}},
		{func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, `{"token_type":"Bearer"}`) }, true, []string{"no access_token"}},
		{func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, strings.Repeat(" ", 2<<20)) }, true, []string{"more than 1048576 bytes"}},
		{func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, elsewhere+"?secret=canary", http.StatusTemporaryRedirect)
		}, true,
			[]string{"it redirects to " + elsewhere + ", which is not followed"}},
		{func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }, false, []string{" attempt", "503 Service Unavailable"}},
		{func(w http.ResponseWriter, r *http.Request) { panic(http.ErrAbortHandler) }, false, []string{" attempt", "EOF"}},
		{func(w http.ResponseWriter, r *http.Request) {
			r.ParseForm()
			<-r.Context().Done()
		}, false, []string{" attempt", "timeout"}},
	} {
		conf := config(provider(t, c.response) + "?tenant=canary")
		conf.RetryBackoffMax = 20 * time.Millisecond
		if slices.Contains(c.says, "timeout") {
			conf.ReadTimeout = 10 * time.Millisecond // only for the provider that never responds: the others may be slow
		}
		_, err := get(t, oidc.ClientCredentials(conf))
		require.Error(t, err)
		var final *sasl.FinalError
		require.Equal(t, c.final, errors.As(err, &final), err)
		require.NotContains(t, err.Error(), "canary")
		require.NotContains(t, err.Error(), "\n")
		for _, text := range append(c.says, "the token endpoint http://127.0.0.1:", "/token gave no token (") {
			require.ErrorContains(t, err, text)
		}
	}
	conf := config("http://127.0.0.1:1/token") // a closed port
	conf.RetryBackoffMax = 10 * time.Millisecond
	_, err := get(t, oidc.ClientCredentials(conf))
	require.Regexp(t, "(?i)connection refused|actively refused", err) // the second is how Windows says it
}

func TestShortFailuresAreTriedAgain(t *testing.T) {
	var requests atomic.Int64
	token, err := get(t, oidc.ClientCredentials(config(provider(t, func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) < 4 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, `{"id_token":"abc"}`)
	}))))
	require.NoError(t, err)
	require.Equal(t, "abc", token)
}

func TestEndOfCtxEndsTheAttempts(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	_, err := oidc.ClientCredentials(config(provider(t, func(w http.ResponseWriter, r *http.Request) {
		cancel()
		r.ParseForm()
		<-r.Context().Done()
	})))(ctx)
	require.ErrorIs(t, err, context.Canceled)
}

func TestConfigurationsThatCannotWork(t *testing.T) {
	for says, c := range map[string]oidc.Config{
		"must be a URL": {Endpoint: "login.example.com"}, "must be https, because secrets go there: http://login.example.com/token": {Endpoint: "http://login.example.com/token?x=canary"},
		"must not have a user": {Endpoint: "https://me:canary@login.example.com"}, "needs a client id and a secret": {Endpoint: "https://login.example.com", ClientID: "app"},
		"needs a file":           {Endpoint: "https://login.example.com", Assertion: &oidc.Assertion{}},
		"must be RS256 or ES256": {Endpoint: "https://login.example.com", Assertion: &oidc.Assertion{KeyFile: "x", Algorithm: "none"}},
	} {
		_, err := get(t, oidc.ClientCredentials(c))
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "canary")
		var final *sasl.FinalError
		require.ErrorAs(t, err, &final)
	}
	_, err := get(t, oidc.JWTBearer(config("https://login.example.com")))
	require.ErrorContains(t, err, "an assertion is needed")
}

// claimsOf checks the signature of an assertion, as a provider does.
func claimsOf(t *testing.T, key crypto.PublicKey, assertion string) (header, claims map[string]any) {
	parts := strings.Split(assertion, ".")
	require.Len(t, parts, 3)
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	require.NoError(t, err)
	sum := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	switch k := key.(type) {
	case *rsa.PublicKey:
		require.NoError(t, rsa.VerifyPKCS1v15(k, crypto.SHA256, sum[:], signature))
	case *ecdsa.PublicKey:
		require.Len(t, signature, 64)
		require.True(t, ecdsa.Verify(k, sum[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])))
	}
	for i, to := range []*map[string]any{&header, &claims} {
		text, err := base64.RawURLEncoding.DecodeString(parts[i])
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, to))
	}
	return header, claims
}

func TestAssertionsAreSigned(t *testing.T) {
	dir := t.TempDir()
	template := filepath.Join(dir, "template.json")
	require.NoError(t, os.WriteFile(template, []byte(`{"header":{"kid":"k1"},"payload":{"tenant":"a"}}`), 0o600))
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	ecKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	for algorithm, key := range map[string]crypto.Signer{"RS256": rsaKey, "ES256": ecKey} {
		der, err := x509.MarshalPKCS8PrivateKey(key)
		require.NoError(t, err)
		file := filepath.Join(dir, algorithm)
		require.NoError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
		var form atomic.Value
		c := oidc.Config{ClientID: "app", Scope: "orders", Endpoint: provider(t, func(w http.ResponseWriter, r *http.Request) {
			r.ParseForm()
			form.Store(r.PostForm)
			_, _, basic := r.BasicAuth()
			fmt.Fprintf(w, `{"access_token":"%t"}`, basic)
		}), Assertion: &oidc.Assertion{KeyFile: file, Algorithm: strings.ToLower(algorithm), Issuer: "app", Subject: "app", Audience: "idp", Early: time.Minute, TemplateFile: template}}
		for grant, source := range map[string]func(context.Context) (sasl.Token, error){"client_credentials": oidc.ClientCredentials(c), "urn:ietf:params:oauth:grant-type:jwt-bearer": oidc.JWTBearer(c)} {
			token, err := get(t, source)
			require.NoError(t, err)
			require.Equal(t, "false", token, "no secret in the header")
			sent := form.Load().(url.Values)
			require.Equal(t, grant, sent["grant_type"][0])
			header, claims := claimsOf(t, key.Public(), append(sent["assertion"], sent["client_assertion"]...)[0])
			require.Equal(t, map[string]any{"alg": algorithm, "typ": "JWT", "kid": "k1"}, header)
			require.Equal(t, []any{"app", "app", "idp", "a"}, []any{claims["iss"], claims["sub"], claims["aud"], claims["tenant"]})
			require.NotEmpty(t, claims["jti"])
			require.EqualValues(t, 360, claims["exp"].(float64)-claims["nbf"].(float64))
		}
		c.Assertion.Algorithm = map[string]string{"RS256": "ES256", "ES256": "RS256"}[algorithm]
		_, err = get(t, oidc.JWTBearer(c))
		require.ErrorContains(t, err, "has a key for "+algorithm)
	}
}

func TestFinishedAssertionsComeFromAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "assertion")
	c := oidc.Config{Assertion: &oidc.Assertion{File: file}, Endpoint: provider(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"access_token":%q}`, "for-"+r.FormValue("assertion"))
	})}
	for _, text := range []string{"one", "two"} {
		require.NoError(t, os.WriteFile(file, []byte(text+"\n"), 0o600))
		token, err := get(t, oidc.JWTBearer(c))
		require.NoError(t, err)
		require.Equal(t, "for-"+text, token)
	}
}
