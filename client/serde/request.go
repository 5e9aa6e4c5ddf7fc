package serde

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

const (
	mediaType   = "application/vnd.schemaregistry.v1+json"
	maxResponse = 256 << 20
)

// Request makes any call of the REST API, with the Registry's authentication and retries. Use it for calls that have no
// method here:
//
//	err := r.Request(ctx, "PUT", "/config/"+url.PathEscape(subject), map[string]string{"compatibility": "FULL"}, nil)
//
// path is escaped, and may have a query. body is sent as JSON, and the result is decoded into response; both may be nil.
// If the request fails, the error is an *Error.
func (r *Registry) Request(ctx context.Context, method, path string, body, response any) error {
	if !strings.HasPrefix(path, "/") {
		return fmt.Errorf("the path %q must begin with a slash", path)
	}
	if hasDotSegment(path) {
		return fmt.Errorf(`the path %q has the name "." or "..", which a server reads as another path: `+
			"use another subject", path)
	}
	var payload []byte
	if body != nil {
		var err error
		payload, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	began := time.Now()
	delays := backoff.Exponential{First: min(r.backoff, r.backoffMax), Most: r.backoffMax}
	for retry := 0; ; retry++ {
		failed := r.tryEndpoints(ctx, method, path, payload, response)
		if failed == nil {
			return nil
		}
		pause := max(wait.Backoff(delays, retry+1, 0), r.shortestPause())
		if !failed.retriable() || retry == r.retries || pause >= r.timeout-time.Since(began) {
			return failed
		}
		if wait.Sleep(ctx, pause) != nil {
			if !errors.Is(failed, context.Cause(ctx)) {
				return fmt.Errorf("%w; the last attempt: %w", context.Cause(ctx), failed)
			}
			return failed
		}
	}
}

// hasDotSegment reports whether a server would shorten the path: "/config/." is the config of all subjects.
func hasDotSegment(path string) bool {
	path, _, _ = strings.Cut(path, "?")
	for segment := range strings.SplitSeq(path, "/") {
		if name, _ := url.PathUnescape(segment); name == "." || name == ".." {
			return true
		}
	}
	return false
}

// tryEndpoints sends a request to each URL until one responds. It begins with the one that responded last.
// A schema's id is unknown only if no URL has it, because a node may lag.
func (r *Registry) tryEndpoints(ctx context.Context, method, path string, payload []byte, response any) (failed *Error) {
	byID := strings.HasPrefix(path, "/schemas/ids/") || strings.HasPrefix(path, "/schemas/guids/")
	var unknown *Error
	first := int(r.current.Load())
	for i := range r.endpoints {
		at := (first + i) % len(r.endpoints)
		failed = r.attempt(ctx, r.endpoints[at], method, path, payload, response)
		if failed != nil && byID && isNotFound(failed) {
			unknown = failed
		} else if failed == nil || !failed.retriable() {
			r.current.Store(int32(at))
			return failed
		}
		if ctx.Err() != nil {
			break
		}
	}
	return cmp.Or(unknown, failed)
}

// leave makes the next request begin at the URL after this one.
func (r *Registry) leave(address string) {
	at := slices.IndexFunc(r.endpoints, func(e endpoint) bool { return e.url == address })
	r.current.Store(int32((at + 1) % len(r.endpoints)))
}

func (r *Registry) attempt(ctx context.Context, to endpoint, method, path string, payload []byte, response any) *Error {
	if p := to.pause.Load(); p.left() > 0 {
		return new(p.refusal)
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	noResponse := func(err error) *Error {
		if outer, ok := err.(*url.Error); ok { // its text repeats the URL
			err = outer.Err
		}
		return &Error{URL: to.url, Err: err}
	}
	q, err := http.NewRequestWithContext(ctx, method, to.url+path, bytes.NewReader(payload))
	if err != nil {
		return noResponse(err)
	}
	q.Header.Set("Accept", mediaType+", application/json")
	q.Header.Set("Content-Type", mediaType)
	q.Header.Set("Confluent-Accept-Unknown-Properties", "true") // without it, Confluent Cloud leaves out a schema's GUID
	q.Header.Set("Ottla-Refuse-Unknown-Properties", "true")     // with the first alone, Ottla's registry ignores a misspelled field
	secrets, err := to.authorize(q)
	if err != nil {
		return noResponse(err)
	}
	res, err := r.http.Do(q)
	if err != nil {
		return noResponse(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxResponse+1))
	switch {
	case err != nil:
		return noResponse(err)
	case len(b) > maxResponse:
		return &Error{URL: to.url, Status: res.StatusCode, Err: fmt.Errorf("the body has more than %d MiB", maxResponse>>20)}
	case res.StatusCode >= 300:
		if res.StatusCode == http.StatusUnauthorized {
			r.token.Forget(struct{}{})
		}
		e := refusal(to.url, res.StatusCode, b, secrets)
		to.notePause(res.Header.Get("Retry-After"), e)
		return e
	case response != nil && res.StatusCode != http.StatusNoContent:
		if err := json.Unmarshal(b, response); err != nil {
			return &Error{URL: to.url, Status: res.StatusCode, Err: fmt.Errorf("the body is not the expected JSON: %w", err)}
		}
	}
	return nil
}

func refusal(address string, status int, body []byte, secrets []string) *Error {
	var said struct {
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}
	_ = json.Unmarshal(body, &said) // the page of a proxy has no code
	e := &Error{URL: address, Status: status, Code: said.Code, Message: said.Message}
	// Other messages are about subjects and schemas. To redact a word there would show that it is the password.
	if e.Unavailable() {
		e.Message = redact(e.Message, secrets)
	}
	return e
}

// redirects returns the check of redirects. No other host or port gets the login, or the program's own headers, which
// may be secrets. It refuses a redirect that would turn a POST into a GET, or send credentials without TLS.
func redirects(own []string) func(*http.Request, []*http.Request) error {
	return func(q *http.Request, via []*http.Request) error {
		first := via[0]
		if q.URL.Host != first.URL.Host {
			q.Header.Del("Authorization")
			for _, name := range own {
				q.Header.Del(name)
			}
		}

		losesTLS := first.URL.Scheme == "https" && q.URL.Scheme != "https"
		if len(via) >= 10 || q.Method != first.Method || losesTLS {
			return http.ErrUseLastResponse
		}
		return nil
	}
}
