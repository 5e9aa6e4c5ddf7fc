package registry

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
)

const (
	mediaType = "application/vnd.schemaregistry.v1+json"
	// maxBody is the most bytes in a request. A schema is one record, and Kafka's default limit for that is 1 MiB.
	maxBody = 8 << 20
	// maxRest is how much of a larger request is read and discarded, so that the client still gets the response.
	maxRest = 256 << 20
)

// contentTypes are the accepted content types of a body. Forms and plain text are not among them, because a page of
// another site could send those.
var contentTypes = []string{"", mediaType, "application/vnd.schemaregistry+json", "application/json", "application/octet-stream"}

// mux returns the handler of all routes. Most are also served below /contexts/NAME.
func (r *Registry) mux() http.Handler {
	m := http.NewServeMux()
	for pattern, handle := range map[string]func(*query) (any, error){
		"GET /{$}":              func(*query) (any, error) { return struct{}{}, nil },
		"GET /subjects":         r.listSubjects,
		"POST /subjects/{name}": r.lookUp, "DELETE /subjects/{name}": r.deleteSubject,
		"GET /subjects/{name}/metadata": r.latestWithMetadata,
		"GET /subjects/{name}/versions": r.listVersions, "POST /subjects/{name}/versions": r.postVersion,
		"GET /subjects/{name}/versions/{version}": r.version, "DELETE /subjects/{name}/versions/{version}": r.deleteVersion,
		"GET /subjects/{name}/versions/{version}/schema":       r.versionSchema,
		"GET /subjects/{name}/versions/{version}/referencedby": r.referencedBy,
		"GET /schemas":                                           r.listSchemas,
		"GET /schemas/types":                                     func(*query) (any, error) { return schemaTypes, nil },
		"GET /schemas/ids/{id}":                                  r.byID,
		"GET /schemas/ids/{id}/schema":                           r.schemaByID,
		"GET /schemas/ids/{id}/subjects":                         r.subjectsByID,
		"GET /schemas/ids/{id}/versions":                         r.versionsByID,
		"GET /schemas/guids/{guid}":                              r.byGUID,
		"GET /schemas/guids/{guid}/ids":                          r.idsByGUID,
		"POST /compatibility/subjects/{name}/versions":           r.checkCompatibility,
		"POST /compatibility/subjects/{name}/versions/{version}": r.checkCompatibility,
		"GET /config":                                            r.getConfig,
		"GET /config/{name}":                                     r.getConfig,
		"PUT /config":                                            r.putConfig,
		"PUT /config/{name}":                                     r.putConfig,
		"DELETE /config":                                         r.deleteConfig,
		"DELETE /config/{name}":                                  r.deleteConfig,
		"GET /mode":                                              r.getMode,
		"GET /mode/{name}":                                       r.getMode,
		"PUT /mode":                                              r.putMode,
		"PUT /mode/{name}":                                       r.putMode,
		"DELETE /mode":                                           r.deleteMode,
		"DELETE /mode/{name}":                                    r.deleteMode,
		"GET /v1/metadata/id":                                    r.clusterIDs,
		"GET /v1/metadata/version":                               serverVersion,
		"GET /contexts":                                          r.listContexts,
		"DELETE /contexts/{context}":                             r.deleteContext,
		"GET /associations/resources/{cluster}/{resource}":       noAssociations,
		"GET /associations/resources/{cluster}/{resource}/{rest...}": noAssociations,
	} {
		serve := func(w http.ResponseWriter, q *http.Request) {
			out, err := r.recovering(handle, &query{Request: q, w: w})
			r.write(w, out, err)
			if q.ContentLength != 0 {
				io.Copy(io.Discard, io.LimitReader(q.Body, maxRest))
			}
		}
		m.HandleFunc(pattern, serve)
		if method, path, _ := strings.Cut(pattern, " "); !strings.HasPrefix(path, "/contexts") {
			m.HandleFunc(method+" /contexts/{in}"+strings.TrimSuffix(path, "/{$}"), serve)
		}
	}
	m.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", prometheus.ContentType)
		r.WriteMetrics(w) // fails only if the client has gone
	})
	m.HandleFunc("/", func(w http.ResponseWriter, q *http.Request) {
		r.write(w, nil, fail(notFound, "HTTP 404 Not Found: the registry has no %s %s", q.Method, q.URL.Path))
	})
	return http.NewCrossOriginProtection().Handler(m)
}

// recovering calls a handler, and turns a panic into an error. With RoundTrip no http.Server would stop the panic.
func (r *Registry) recovering(handle func(*query) (any, error), q *query) (out any, err error) {
	defer func() {
		if p := recover(); p != nil {
			r.cfg.Logger.Error("the registry panicked", "method", q.Method, "path", q.URL.Path, "panic", p,
				"stack", string(debug.Stack()))
			err = fail(http.StatusInternalServerError, "The registry has a bug, and its log has the details: %v", p)
		}
	}()
	return handle(q)
}

// noAssociations responds that a topic has no association. Serializers then name subjects after topics.
func noAssociations(q *query) (any, error) {
	return nil, fail(associationNotFound, "Association for '%s' not found.", q.PathValue("resource"))
}

// ServeHTTP implements http.Handler: Confluent's REST API.
func (r *Registry) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if err := r.log.Err(); err != nil {
		r.write(w, nil, err)
		return
	}
	if err := hostguard.Check(q); err != nil {
		r.write(w, nil, fail(http.StatusForbidden, "HTTP 403 Forbidden: %v", err))
		return
	}
	mime, _, _ := strings.Cut(q.Header.Get("Content-Type"), ";")
	if (q.Method == http.MethodPost || q.Method == http.MethodPut) && !slices.Contains(contentTypes, strings.ToLower(strings.TrimSpace(mime))) {
		r.write(w, nil, fail(unsupportedMedia, "HTTP 415 Unsupported Media Type: send Content-Type: %s", mediaType))
		return
	}
	r.routes.ServeHTTP(w, trimSlashes(q))
}

// trimSlashes removes slashes at the end of the path, and all but one at its start, which come from a URL that ends
// with a slash. An escaped slash is a part of a subject, and stays.
func trimSlashes(q *http.Request) *http.Request {
	escaped := "/" + strings.Trim(q.URL.EscapedPath(), "/")
	path, err := url.PathUnescape(escaped)
	if err != nil || escaped == q.URL.EscapedPath() {
		return q
	}
	q = q.Clone(q.Context())
	q.URL.Path, q.URL.RawPath = path, escaped
	return q
}

// rawText is a response that is sent as it is, not as JSON: a schema alone.
type rawText string

// nothing is a response without a body.
type nothing struct{}

func (r *Registry) write(w http.ResponseWriter, out any, err error) {
	status := http.StatusOK
	if err != nil {
		own, ok := errors.AsType[*Error](err)
		if !ok {
			own = r.storeError(err)
		}
		out, status = own, own.status()
	}
	if _, empty := out.(nothing); empty {
		status = http.StatusNoContent
	}
	r.responseCounts[status].Add(1)
	w.Header().Set("Content-Type", mediaType)
	w.WriteHeader(status)
	switch out := out.(type) {
	case nothing:
	case rawText:
		io.WriteString(w, string(out))
	default:
		e := json.NewEncoder(w)
		e.SetEscapeHTML(false)
		e.Encode(out) // fails only if the client has gone
	}
}
