package oidc_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/sasl/oidc"
)

func requireFailure(t *testing.T, err error, wantFinal bool) {
	t.Helper()
	require.Error(t, err)
	_, final := errors.AsType[*sasl.FinalError](err)
	require.Equal(t, wantFinal, final, err)
}

func TestAfterTheFirstTokenOnlyADenialIsFinal(t *testing.T) {
	statusPage := provider(t, func(http.ResponseWriter, *http.Request) { t.Error("secrets went to another host") })
	for name, c := range map[string]struct {
		status int
		body   string
		denial bool
	}{
		"ingress without a pod":  {404, "404 page not found", false},
		"firewall":               {403, "<html>Forbidden</html>", false},
		"maintenance page":       {200, "<html>Back soon</html>", false},
		"maintenance in JSON":    {200, `{"status":"maintenance"}`, false},
		"redirect":               {307, "", false},
		"gateway's own JSON":     {401, `{"error":"Unauthorized"}`, false},
		"realm not loaded":       {404, `{"error":"Realm does not exist"}`, false},
		"provider is starting":   {400, `{"error":"temporarily_unavailable"}`, false},
		"revoked secret":         {401, `{"error":"invalid_client"}`, true},
		"revoked, in errorCode":  {400, `{"errorCode":"invalid_client"}`, true},
		"revoked grant with 403": {403, `{"error":"access_denied"}`, true},
	} {
		t.Run(name, func(t *testing.T) {
			var up atomic.Bool
			conf := config(provider(t, func(w http.ResponseWriter, _ *http.Request) {
				if up.Load() {
					io.WriteString(w, `{"access_token":"abc"}`)
					return
				}
				w.Header().Set("Location", statusPage)
				w.WriteHeader(c.status)
				io.WriteString(w, c.body)
			}))
			conf.RetryBackoffMax = 5 * time.Millisecond
			source := oidc.ClientCredentials(conf)
			for _, final := range []bool{true, c.denial} { // before the first token, and after it
				up.Store(false)
				_, err := get(t, source)
				requireFailure(t, err, final)

				up.Store(true)
				_, err = get(t, source)
				require.NoError(t, err)
			}
		})
	}
}

func TestAnAssertionFileMayBeMissingWhileItIsReplaced(t *testing.T) {
	conf := config(provider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"access_token":"abc"}`) }))
	conf.RetryBackoffMax = 5 * time.Millisecond
	conf.Assertion = &oidc.Assertion{File: filepath.Join(t.TempDir(), "assertion")}
	source := oidc.JWTBearer(conf)
	for _, final := range []bool{true, false} { // before the first token, and after it
		_, err := get(t, source)
		requireFailure(t, err, final)

		require.NoError(t, os.WriteFile(conf.Assertion.File, []byte("a.b.c"), 0o600))
		_, err = get(t, source)
		require.NoError(t, err)
		require.NoError(t, os.Remove(conf.Assertion.File))
	}
}
