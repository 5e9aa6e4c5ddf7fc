package registry_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// No request causes a server error, and every error response is JSON.
func FuzzRequests(f *testing.F) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(f, err)
	for i, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(f, err)
		for line := range strings.Lines(string(text)) {
			if words := append(strings.SplitN(strings.TrimSpace(line), " ", 3), ""); len(words) > 2 && strings.HasPrefix(words[1], "/") && i < 2 {
				f.Add(words[0], words[1], words[2])
			}
		}
	}
	r := registry.Start(f, fakebroker.Start(f), registry.Compatibility("FULL_TRANSITIVE"))
	f.Fuzz(func(t *testing.T, method, path, body string) {
		if !strings.HasPrefix(path, "/") {
			return
		}
		q, err := http.NewRequest(method, "http://registry"+path, strings.NewReader(body))
		if err != nil {
			return
		}
		w := httptest.NewRecorder()
		r.ServeHTTP(w, q)
		require.Less(t, w.Code, http.StatusInternalServerError, w.Body)
		if w.Code >= 400 {
			require.True(t, json.Valid(w.Body.Bytes()), w.Body)
		}
	})
}
