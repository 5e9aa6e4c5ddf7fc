package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
)

const (
	maxBody     = 64 << 10
	bodyTimeout = 10 * time.Second
)

// API is the HTTP handler. Until Attach it responds only to the probes and with its OpenAPI document.
type API struct {
	token   string
	session atomic.Pointer[session]
}

// New returns an API. Without a token it serves only this machine.
func New(token string) *API { return &API{token: token} }

// Attach reports that the cluster has started.
func (a *API) Attach(t Target) { a.session.Store(newSession(t)) }

// Close waits for a reset that is under way, and lets no POST request begin afterwards. Call it once, after Attach.
func (a *API) Close() { a.session.Load().turn <- struct{}{} }

// problem is an error with its status. It is also the body of the response.
type problem struct {
	status int
	Text   string `json:"error" need:"" doc:"What went wrong."`
	Field  string `json:"field,omitempty" doc:"The field of the request that is wrong."`
}

func (p *problem) Error() string { return p.Text }

func refuse(status int, format string, args ...any) *problem {
	return &problem{status: status, Text: fmt.Sprintf(format, args...)}
}

// blame returns a problem whose text begins with the name of a field.
func blame(status int, field, format string, args ...any) *problem {
	return &problem{status: status, Field: field, Text: field + ": " + fmt.Sprintf(format, args...)}
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	status := http.StatusOK
	body, err := a.respond(w, q)
	if err != nil {
		p, ok := errors.AsType[*problem](err)
		if !ok {
			p = refuse(http.StatusConflict, "%s", plain(err))
		}
		status, body = p.status, p
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // it fails only if the client has gone
}

// plain returns an error of the cluster in words for people who write no Go.
func plain(err error) string {
	return cli.WithoutGo(strings.ReplaceAll(err.Error(), "fakebroker: ", ""))
}

func (a *API) respond(w http.ResponseWriter, q *http.Request) (any, error) {
	r, err := findRoute(q.URL.Path)
	if err != nil || !r.open {
		if err := a.authorize(w, q); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	asksForHead := q.Method == http.MethodHead && r.method == http.MethodGet
	if q.Method != r.method && !asksForHead {
		w.Header().Set("Allow", r.method)
		return nil, refuse(http.StatusMethodNotAllowed, "%s needs the method %s, not %s", r.path, r.method, q.Method)
	}
	if r.method == http.MethodGet {
		return r.get(a.session.Load())
	}
	if q.URL.RawQuery != "" {
		return nil, refuse(http.StatusBadRequest, "%s takes no query: send the fields as a JSON object", r.path)
	}
	body, err := readBody(w, q)
	if err != nil {
		return nil, err
	}
	return a.call(q.Context(), r, body)
}

func findRoute(path string) (*route, error) {
	var paths []string
	for _, r := range routes() {
		paths = append(paths, r.path)
	}
	if i := slices.Index(paths, path); i >= 0 {
		return &routes()[i], nil
	}
	return nil, refuse(http.StatusNotFound, "there is no route %.80q: %s", path,
		suggest(path, paths, "/openapi.json lists all"))
}

// suggest returns the name that was probably meant, or else the advice.
func suggest(name string, names []string, advice string) string {
	const longest = 100
	if len(name) > longest {
		return advice
	}
	if near := cli.Nearest(name, names); near != "" {
		return "did you mean " + near + "?"
	}
	return advice
}

// authorize has the console's rules: no other site, and a token unless both the sender and the host name are local.
func (a *API) authorize(w http.ResponseWriter, q *http.Request) error {
	if page := hostguard.OtherSite(q); page != "" {
		return refuse(http.StatusForbidden, "the request comes from %s: the control API is for programs", page)
	}
	if a.token != "" {
		if hostguard.HasBearer(q, a.token) {
			return nil
		}
		w.Header().Set("WWW-Authenticate", "Bearer")
		return refuse(http.StatusUnauthorized, `the token is missing or wrong: send "Authorization: Bearer TOKEN"`)
	}
	if place, found := hostguard.NotLocal(q); found {
		return refuse(http.StatusForbidden, "without a token the control API responds only on localhost, "+
			"and %q is not that: start ottla with --control-token", place)
	}
	return nil
}

func readBody(w http.ResponseWriter, q *http.Request) ([]byte, error) {
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(bodyTimeout)) // it fails only without a connection
	body, err := io.ReadAll(http.MaxBytesReader(w, q.Body, maxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return nil, refuse(http.StatusRequestEntityTooLarge, "the body has more than %d bytes", maxBody)
	}
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "the body cannot be read: %v", err)
	}
	_ = conn.SetReadDeadline(time.Time{}) // otherwise it would end a long wait
	return body, nil
}

// limit is the field that all POST requests have.
type limit struct {
	Timeout millis `json:"timeout_ms" min:"1" doc:"Give up with status 408 after this time. Default: 30000."`
}

// call decodes a request, and runs it within its timeout.
func (a *API) call(ctx context.Context, r *route, body []byte) (any, error) {
	in, common := reflect.New(r.in).Interface(), limit{Timeout: 30_000}
	if err := decode(body, in, &common); err != nil {
		return nil, err
	}
	s := a.session.Load()
	if err := s.check(); err != nil {
		return nil, err
	}
	timedOut := fmt.Errorf("timed out after %d ms", common.Timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, common.Timeout.duration(), timedOut)
	defer cancel()
	out, err := s.run(ctx, r, in)
	if errors.Is(err, timedOut) {
		return nil, refuse(http.StatusRequestTimeout, "%s", plain(err))
	}
	return out, err
}
