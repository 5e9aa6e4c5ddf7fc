package oidc

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressesAreReadWithinLimits(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("secret")) }))
	defer other.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("keys")) })
	mux.Handle("/moved", http.RedirectHandler("/keys", http.StatusFound))
	mux.Handle("/away", http.RedirectHandler(other.URL, http.StatusFound))
	mux.HandleFunc("/large", func(w http.ResponseWriter, _ *http.Request) { w.Write(bytes.Repeat([]byte("x"), maxBytes+1)) })
	s := httptest.NewServer(mux)
	defer s.Close()
	for path, want := range map[string]string{"/keys": "keys", "/moved": "keys"} {
		text, err := fetch(t.Context(), s.URL+path)
		require.NoError(t, err)
		require.Equal(t, want, string(text))
	}
	for path, says := range map[string]string{"/away": "redirects to " + other.URL, "/large": "1 MiB", "/missing": "404 Not Found"} {
		_, err := fetch(t.Context(), s.URL+path)
		require.ErrorContains(t, err, says)
	}
}
