package registry

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
)

// RoundTrip implements http.RoundTripper: it serves a client's request without a socket, whatever the URL's host is.
// So the registry works inside testing/synctest:
//
//	r, err := registry.New(ctx, cl)
//	schemas, err := serde.NewRegistry(serde.URL("http://registry"), serde.Transport(r))
func (r *Registry) RoundTrip(q *http.Request) (*http.Response, error) {
	served := q.Clone(q.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	defer served.Body.Close()
	w := &recorder{header: http.Header{}}
	r.ServeHTTP(w, served)
	status := cmp.Or(w.status, http.StatusOK)
	return &http.Response{
		Status: fmt.Sprintf("%d %s", status, http.StatusText(status)), StatusCode: status,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Request: q,
		Header: w.header, Body: io.NopCloser(&w.Buffer), ContentLength: int64(w.Len()),
	}, nil
}

// recorder is an http.ResponseWriter that keeps the response.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }
