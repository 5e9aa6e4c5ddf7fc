package registry_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type panickingBody struct{ read bool }

func (b *panickingBody) Read([]byte) (int, error) {
	if !b.read {
		b.read = true
		panic("a bug")
	}
	return 0, io.EOF
}

func TestAPanicIsStatus500AndIsLogged(t *testing.T) {
	var log wiretest.Log
	r := registry.Start(t, fakebroker.Start(t, cheap), registry.Logger(log.Logger(slog.LevelError)))
	w := httptest.NewRecorder()
	r.ServeHTTP(w, httptest.NewRequest("POST", "/subjects/s/versions", &panickingBody{}))
	require.Equal(t, http.StatusInternalServerError, w.Code)
	require.Contains(t, w.Body.String(), "a bug")
	require.Len(t, log.Lines("the registry panicked", "/subjects/s/versions"), 1)
	status, response := call(r, "POST", "/subjects/s/versions", body(t, "AVRO", `"int"`))
	require.Equal(t, http.StatusOK, status, response)
}
