package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/client/serde/internal/cache"
)

// Registry is a client of a schema registry. It is safe for concurrent use, and any number of serdes can share it. Each
// method sends a request: schemas are cached in the Serde.
type Registry struct {
	limits
	defaults  settings
	endpoints []endpoint
	current   atomic.Int32 // index of the endpoint that responded last
	http      *http.Client
	token     cache.Cache[struct{}, sasl.Token]
	types     sync.Map // its keys are the programType of each Serde
}

// NewRegistry returns a client. It needs URL or Properties, and does not connect. The error lists all wrong settings, each
// as a *client.FieldError.
func NewRegistry(opts ...RegistryOption) (*Registry, error) {
	c := defaultConfig()
	for _, o := range opts {
		if o != nil {
			o(&c)
		}
	}
	r := &Registry{limits: c.limits, defaults: c.defaults}
	require := func(ok bool, key, reason string) {
		if !ok {
			c.problems = append(c.problems, &client.FieldError{Key: key, Reason: reason})
		}
	}
	if c.urls == "" {
		require(false, "schema.registry.url", `is required, as in serde.URL("http://localhost:8081")`)
	} else if err := r.parseEndpoints(&c); err != nil {
		require(false, "schema.registry.url", err.Error())
	}
	require(c.timeout > 0, "http.read.timeout.ms", "the Timeout must be positive")
	require(c.connectTimeout > 0, "http.connect.timeout.ms", "must be positive")
	require(c.retries >= 0, "max.retries", "Retries must not be negative")
	require(c.backoff >= 0 && c.backoffMax >= 0, "retries.wait.ms", "this and retries.max.wait.ms must not be negative")
	require(c.cacheSize > 0, "max.schemas.per.subject", "must be positive")
	if err := errors.Join(c.problems...); err != nil {
		return nil, err
	}
	r.http = &http.Client{Transport: c.transport, CheckRedirect: redirects(slices.Collect(maps.Keys(c.headers)))}
	if c.transport == nil {
		t := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: c.tls.Clone(), IdleConnTimeout: 90 * time.Second,
			DialContext: (&net.Dialer{Timeout: c.connectTimeout}).DialContext, TLSHandshakeTimeout: c.connectTimeout}
		if c.proxy != nil {
			t.Proxy = http.ProxyURL(c.proxy)
		}
		r.http.Transport = t
	}
	return r, nil
}

// Close closes the idle connections, which would otherwise end after 90 s. A later request opens a new one. Close always
// returns nil.
func (r *Registry) Close() error {
	r.http.CloseIdleConnections()
	return nil
}

// Type is the language of a schema.
type Type string

// The types, as the registry names them.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// Latest stands for the newest version of a subject.
const Latest = -1

// Schema is a schema in a registry. Register, Lookup and Check use only Type, Text and References. A registry may leave
// out Subject, Version and GUID in its response.
type Schema struct {
	Subject    string      `json:"subject,omitempty"`
	Version    int         `json:"version,omitempty"`
	ID         int         `json:"id,omitempty"`
	GUID       string      `json:"guid,omitempty"`
	Type       Type        `json:"schemaType,omitempty"` // empty means Avro
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
}

// Reference names a registered schema that another schema uses.
type Reference struct {
	// Name is the full name of an Avro type, the path of a Protobuf import, or the URL in a $ref of JSON Schema.
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// definition returns the fields that are sent. Old registries know only Avro, and refuse a schemaType.
func (s Schema) definition() Schema {
	if s.Type == Avro {
		s.Type = ""
	}
	return Schema{Type: s.Type, Text: s.Text, References: s.References}
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

func versionPath(subject string, version int) string {
	if version == Latest {
		return subjectPath(subject) + "/versions/latest"
	}
	return subjectPath(subject) + "/versions/" + strconv.Itoa(version)
}

// Register adds a schema to a subject, unless the subject has it already. It returns the schema with its id and version.
func (r *Registry) Register(ctx context.Context, subject string, s Schema) (Schema, error) {
	found, err := r.register(ctx, subject, s, "")
	if err == nil && found.Version == 0 {
		found, err = r.awaitVersion(ctx, found, "")
	}
	return found.Schema, err
}

// register returns no version if the registry has responded with the id alone, and the next node lags.
func (r *Registry) register(ctx context.Context, subject string, s Schema, query string) (stored, error) {
	var registered stored
	if err := r.Request(ctx, "POST", subjectPath(subject)+"/versions"+query, s.definition(), &registered); err != nil {
		return stored{}, err
	}
	if registered.Version == 0 || registered.Text == "" { // the lookup has the version, the GUID and the rules
		found, err := r.lookup(ctx, subject, s, query)
		if !isNotFound(err) {
			return found, err
		}
		registered.Schema = Schema{ID: registered.ID, GUID: registered.GUID, Type: s.Type, Text: s.Text,
			References: s.References}
	}
	registered.Subject, registered.Type = cmp.Or(registered.Subject, subject), cmp.Or(registered.Type, Avro)
	return registered, nil
}

// awaitVersion looks up a schema that was just registered, until a node has it or the Timeout is over.
func (r *Registry) awaitVersion(ctx context.Context, s stored, query string) (stored, error) {
	began := time.Now()
	delays := backoff.Exponential{First: 50 * time.Millisecond, Most: time.Second}
	for failures := 1; ; failures++ {
		if err := wait.Sleep(ctx, wait.Backoff(delays, failures, 0)); err != nil {
			return stored{}, err
		}
		found, err := r.lookup(ctx, s.Subject, s.Schema, query)
		e, responded := errors.AsType[*Error](err)
		if !responded || !isNotFound(err) {
			return found, err
		}
		if time.Since(began) >= r.timeout {
			const text = "the schema was registered with the id %d, but its version is not known after %v: %w"
			return stored{}, fmt.Errorf(text, s.ID, r.timeout, err)
		}
		r.leave(e.URL)
	}
}

// Lookup returns the version of a subject that has this schema.
func (r *Registry) Lookup(ctx context.Context, subject string, s Schema) (Schema, error) {
	found, err := r.lookup(ctx, subject, s, "")
	return found.Schema, err
}

func (r *Registry) lookup(ctx context.Context, subject string, s Schema, query string) (stored, error) {
	return r.stored(ctx, "POST", subjectPath(subject)+query, s.definition())
}

// Version returns a version of a subject: a number from 1, or Latest.
func (r *Registry) Version(ctx context.Context, subject string, version int) (Schema, error) {
	return r.schema(ctx, versionPath(subject, version))
}

// ByID returns the schema with an id.
func (r *Registry) ByID(ctx context.Context, id int) (Schema, error) {
	s, err := r.schema(ctx, "/schemas/ids/"+strconv.Itoa(id))
	if err == nil {
		s.ID = id
	}
	return s, err
}

// schema makes a request whose response is one schema.
func (r *Registry) schema(ctx context.Context, path string) (Schema, error) {
	s, err := r.stored(ctx, "GET", path, nil)
	return s.Schema, err
}

// stored is schema with the rules.
func (r *Registry) stored(ctx context.Context, method, path string, body any) (s stored, err error) {
	if err := r.Request(ctx, method, path, body, &s); err != nil {
		return stored{}, err
	}
	if s.Text == "" {
		address := r.endpoints[r.current.Load()].url
		return stored{}, &Error{URL: address, Status: http.StatusOK, Err: errors.New("the body has no schema")}
	}
	s.Type = cmp.Or(s.Type, Avro)
	return s, nil
}

// Check returns the reasons why a subject would refuse a schema, or none. It registers nothing.
//
// Some registries can check against only one version. Check then uses the latest one.
func (r *Registry) Check(ctx context.Context, subject string, s Schema) (reasons []string, err error) {
	var result struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}
	err = r.Request(ctx, "POST", "/compatibility"+subjectPath(subject)+"/versions?verbose=true", s.definition(), &result)
	if isNoRoute(err) {
		path := "/compatibility" + versionPath(subject, Latest) + "?verbose=true"
		err = r.Request(ctx, "POST", path, s.definition(), &result)
	}
	const noVersion, invalidSchema = 40402, 42201
	e, responded := errors.AsType[*Error](err)
	if responded && e.Code == noVersion { // a new subject has nothing to compare with
		return nil, nil
	}
	if responded && e.Code == invalidSchema {
		return []string{e.Message}, nil
	}
	if err != nil || result.Compatible {
		return nil, err
	}
	if len(result.Messages) == 0 {
		return []string{"incompatible with a version of the subject"}, nil
	}
	return result.Messages, nil
}

// Subjects returns the names of all subjects.
func (r *Registry) Subjects(ctx context.Context) ([]string, error) {
	return pages(ctx, r, "/subjects?", func(s string) string { return s })
}

// Versions returns the numbers of the versions of a subject.
func (r *Registry) Versions(ctx context.Context, subject string) ([]int, error) {
	return pages(ctx, r, subjectPath(subject)+"/versions?", func(n int) int { return n })
}

// LatestSchemas returns the latest version of each subject. If the registry has no such list, that takes a request for
// each subject.
func (r *Registry) LatestSchemas(ctx context.Context) ([]Schema, error) {
	list := func(query string) ([]Schema, error) {
		return pages(ctx, r, "/schemas?latestOnly=true&"+query, func(s Schema) string { return s.Subject })
	}
	var all []Schema
	var err error
	if !strings.Contains(r.endpoints[0].url, "/contexts/") {
		all, err = list("subjectPrefix=:*:&") // otherwise the list has only the default context
	}
	if len(all) == 0 && err == nil { // a registry without contexts has no such subject
		all, err = list("")
	}
	if isNoRoute(err) || slices.ContainsFunc(all, func(s Schema) bool { return s.Subject == "" }) {
		return r.latestOfEach(ctx)
	}
	for i := range all {
		all[i].Type = cmp.Or(all[i].Type, Avro)
	}
	return all, err
}

func (r *Registry) latestOfEach(ctx context.Context) (all []Schema, err error) {
	subjects, err := r.Subjects(ctx)
	if err != nil {
		return nil, err
	}
	for _, subject := range subjects {
		s, err := r.Version(ctx, subject, Latest)
		if isNotFound(err) { // it was deleted meanwhile
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("subject %s: %w", subject, err)
		}
		s.Subject = subject
		all = append(all, s)
	}
	return all, nil
}

const (
	pageSize   = 1000
	maxListed  = 10_000_000
	maxImports = 1000
)

// pages reads a list until a page has nothing new. A short page is not the end, because a registry may lower the limit.
// A registry without paging sends the same page again.
func pages[T any, K comparable](ctx context.Context, r *Registry, path string, key func(T) K) (all []T, err error) {
	seen := map[K]bool{}
	for offset := 0; offset < maxListed; {
		var page []T
		if err := r.Request(ctx, "GET", fmt.Sprintf("%soffset=%d&limit=%d", path, offset, pageSize), nil, &page); err != nil {
			return nil, err
		}
		before := len(all)
		for _, item := range page {
			if k := key(item); !seen[k] {
				seen[k], all = true, append(all, item)
			}
		}
		offset += len(page)
		if len(all) == before {
			return all, nil
		}
	}
	return nil, fmt.Errorf("the schema registry lists more than %d entries", maxListed)
}

// Import is the text of a schema that another one refers to.
type Import struct {
	Name string // of the Reference
	Text string
}

// Imports returns the schemas that s refers to, directly or not. Each follows those that it needs.
func (r *Registry) Imports(ctx context.Context, s Schema) ([]Import, error) {
	var all []Import
	var seen []Reference
	var visit func(Schema) error
	visit = func(from Schema) error {
		for _, ref := range from.References {
			ref.Subject = inContextOf(from.Subject, ref.Subject)
			if slices.Contains(seen, ref) {
				continue
			}
			seen = append(seen, ref)
			if len(seen) > maxImports {
				return fmt.Errorf("the schema refers to more than %d others", maxImports)
			}
			path := versionPath(ref.Subject, ref.Version)
			if ref.Version != Latest {
				path += "?deleted=true" // old records outlive the versions that they use
			}
			to, err := r.schema(ctx, path)
			if err != nil {
				return fmt.Errorf("the reference '%s': %w", ref.Name, err)
			}
			to.Subject = ref.Subject
			if err := visit(to); err != nil {
				return err
			}
			all = append(all, Import{ref.Name, to.Text})
		}
		return nil
	}
	if err := visit(s); err != nil {
		return nil, err
	}
	return all, nil
}

// inContextOf puts a subject that names no context into that of another subject, such as ":.blue:orders-value".
func inContextOf(other, subject string) string {
	rest, qualified := strings.CutPrefix(other, ":.")
	if !qualified || strings.HasPrefix(subject, ":.") {
		return subject
	}
	name, _, _ := strings.Cut(rest, ":")
	return ":." + name + ":" + subject
}
