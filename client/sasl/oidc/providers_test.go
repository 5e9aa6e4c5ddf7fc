package oidc_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/sasl/oidc"
)

func TestRetryAfterHoldsAcrossLogins(t *testing.T) {
	for _, after := range []string{"300", time.Now().Add(5 * time.Minute).UTC().Format(http.TimeFormat)} {
		var requests atomic.Int32
		c := config(provider(t, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Retry-After", after)
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		c.RetryBackoffMax = 20 * time.Millisecond
		source := oidc.ClientCredentials(c)
		for range 3 {
			_, err := get(t, source)
			require.EqualValues(t, 1, requests.Load())
			require.Regexp(t, `429 Too Many Requests; .* \dm\d+s \(Retry-After\)`, err.Error())
			require.False(t, errors.As(err, new(*sasl.FinalError)))
		}
	}
}

func TestExpiresInCountsUnlessTheTokenHasAnEnd(t *testing.T) {
	jwt := func(claims string) string {
		return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".x"
	}
	for token, used := range map[string]bool{"v2.local.opaque": true, jwt(`{"sub":"a"}`): true, jwt(`{"exp":"soon"}`): true, jwt(`{"exp":4000000000}`): false} {
		got, err := oidc.ClientCredentials(config(provider(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"access_token":%q,"expires_in":300}`, token)
		})))(t.Context())
		require.NoError(t, err)
		require.Equal(t, used, !got.Expires.IsZero(), token)
	}
}

// Keycloak refuses an assertion without an id.
func TestAnAssertionHasAnIDByDefault(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "key.pem")
	require.NoError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
	token, err := get(t, oidc.ClientCredentials(oidc.Config{Assertion: &oidc.Assertion{KeyFile: file},
		Endpoint: provider(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"access_token":%q}`, r.FormValue("client_assertion"))
		})}))
	require.NoError(t, err)
	claims, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	require.NoError(t, err)
	require.Contains(t, string(claims), `"jti":"`)
}

func TestParametersGoIntoTheRequest(t *testing.T) {
	c := config(provider(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"access_token":"%s,%s"}`, r.FormValue("audience"), r.FormValue("grant_type"))
	}))
	c.Parameters = map[string]string{"audience": "kafka", "grant_type": "password"}
	token, err := get(t, oidc.ClientCredentials(c))
	require.NoError(t, err)
	require.Equal(t, "kafka,client_credentials", token)
}
