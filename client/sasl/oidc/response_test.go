package oidc

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FuzzResponse reads any response of a provider. An error is one line and repeats no secret.
func FuzzResponse(f *testing.F) {
	f.Add(200, "application/json", []byte(`{"access_token":"abc","expires_in":300}`))
	f.Add(400, "application/json", []byte(`{"error":"invalid_grant","error_description":"canary-secret"}`))
	f.Add(403, "application/json", []byte(`{"errorCode":"E1","errorSummary":"no"}`))
	f.Add(200, "text/html", []byte(`<html>`))
	f.Fuzz(func(t *testing.T, status int, kind string, body []byte) {
		token, err := parseResponse(status, kind, body, time.Now(), "canary-secret")
		if err == nil {
			require.NotEmpty(t, token.Value)
			return
		}
		require.NotContains(t, err.Error(), "canary-secret")
		require.NotContains(t, err.Error(), "\n")
		require.Less(t, len(err.Error()), 5000)
	})
}

func TestAPauseEndsAndIsBounded(t *testing.T) {
	now := time.Now()
	for header, want := range map[string]time.Duration{"60": time.Minute, "86400": longestPause, "": 0, "-1": 0, "soon": 0} {
		var p pause
		p.note(now, header, errors.New("429"))
		left, _ := p.left(now)
		require.Equal(t, want, left, header)
		_, err := p.left(now.Add(want))
		require.NoError(t, err, header)
	}
}
