// Package seam is the internal API through which the command and the console show schemas and records. Programs use
// package client/serde, which also sends this package's requests.
package seam

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// ErrUnreachable means that the registry has not responded.
var ErrUnreachable = errors.New("cannot reach the registry")

// Client reads from a registry with Confluent's API. It is safe for concurrent use.
type Client struct {
	registry *serde.Registry
	cache    cache

	countMapEntries bool
	waiting         func() (stop func() bool) // may be nil
}

// New returns a client for a URL. Credentials go into the URL.
func New(address string) (*Client, error) {
	r, err := Connect(serde.URL(address))
	if wrong, ok := errors.AsType[*client.FieldError](err); ok {
		return nil, errors.New(wrong.Reason)
	} else if err != nil {
		return nil, err
	}
	return Wrap(r), nil
}

// Connect is serde.NewRegistry with defaults for interactive use: no retries, and a timeout of 30 s for long lists.
func Connect(opts ...serde.RegistryOption) (*serde.Registry, error) {
	return serde.NewRegistry(append([]serde.RegistryOption{serde.Retries(0), serde.Timeout(30 * time.Second)}, opts...)...)
}

// Wrap returns a client that sends its requests through r.
func Wrap(r *serde.Registry) *Client { return &Client{registry: r} }

// CountMapEntries has the effect of serde.CountMapEntries. Call it before any other method.
func (c *Client) CountMapEntries() { c.countMapEntries = true }

// OnWait makes the client call f when it requests a record's schema, and f's result when it has the response. Call it
// before any other method.
func (c *Client) OnWait(f func() (stop func() bool)) { c.waiting = f }

// Disconnect closes the idle connections.
func (c *Client) Disconnect() { _ = c.registry.Close() }

// Get requests a path and decodes the response. An error response is a *registry.Error.
func (c *Client) Get(ctx context.Context, result any, query string, path ...string) error {
	escaped := make([]string, len(path))
	for i, part := range path {
		escaped[i] = url.PathEscape(part)
	}
	return translate(c.registry.Request(ctx, "GET", "/"+strings.Join(escaped, "/")+query, nil, result))
}

// translate turns an error of package serde into ErrUnreachable or a *registry.Error, where one of them fits.
func translate(err error) error {
	e, ok := errors.AsType[*serde.Error](err)
	switch {
	case ok && e.Status == 0:
		return fmt.Errorf("%w at %s: %w", ErrUnreachable, e.URL, e.Err)
	case ok && e.Code != 0:
		refusal := &registry.Error{Code: e.Code, Message: e.Message}
		if prefix, ok := strings.CutSuffix(err.Error(), e.Error()); ok && prefix != "" { // context, such as the name of a reference
			return fmt.Errorf("%s%w", prefix, refusal)
		}
		return refusal
	}
	return err
}

// Reference names a schema that another one needs.
type Reference = catalog.Reference

// Version is a schema, as registries send it.
type Version struct {
	Subject    string      `json:"subject,omitempty"`
	Version    int         `json:"version,omitempty"`
	ID         int         `json:"id,omitempty"`
	Type       string      `json:"schemaType"`
	Schema     string      `json:"schema,omitempty"`
	References []Reference `json:"references,omitempty"`
}

// Kind returns AVRO, JSON or PROTOBUF. Older registries send no type for Avro.
func (v Version) Kind() string { return cmp.Or(v.Type, "AVRO") }

// Language returns the schema type for display, such as "JSON Schema".
func (v Version) Language() string {
	return cmp.Or(map[string]string{"AVRO": "Avro", "JSON": "JSON Schema", "PROTOBUF": "Protobuf"}[v.Kind()], v.Type)
}

// Readable returns the schema for display. JSON is indented.
func (v Version) Readable() string {
	var b bytes.Buffer
	if v.Kind() == "PROTOBUF" || json.Indent(&b, []byte(v.Schema), "", "  ") != nil {
		return strings.TrimSuffix(v.Schema, "\n")
	}
	return b.String()
}

func (v Version) schema() serde.Schema {
	s := serde.Schema{Subject: v.Subject, Type: serde.Type(v.Type), Text: v.Schema}
	for _, ref := range v.References {
		s.References = append(s.References, serde.Reference(ref))
	}
	return s
}

// Subjects returns the newest version of each subject.
func (c *Client) Subjects(ctx context.Context) (all []Version, err error) {
	latest, err := c.registry.LatestSchemas(ctx)
	if err != nil {
		return nil, translate(err)
	}
	all = make([]Version, len(latest))
	for i, s := range latest {
		all[i] = Version{Subject: s.Subject, Version: s.Version, ID: s.ID, Type: string(s.Type), Schema: s.Text}
		for _, ref := range s.References {
			all[i].References = append(all[i].References, Reference(ref))
		}
	}
	return all, nil
}

// Version returns a version of a subject: a number, or "latest".
func (c *Client) Version(ctx context.Context, subject, version string) (v Version, err error) {
	err = c.Get(ctx, &v, "", "subjects", subject, "versions", version)
	return v, err
}

// Verdict is what a subject would do with a schema.
type Verdict struct {
	Problems   []string // why it would refuse the schema
	Registered int      // the version that has the schema already, or 0
	Warnings   []string // about a schema that it would add
}

// Check returns what registering a schema would do. It registers nothing. Its errors are those of package serde.
func (c *Client) Check(ctx context.Context, subject string, schema serde.Schema) (Verdict, error) {
	// A registry accepts a schema that it has, even one that does not fit the later versions.
	if known, err := c.registry.Lookup(ctx, subject, schema); err == nil { // Check reports a real problem
		return Verdict{Registered: known.Version}, nil
	}
	reasons, err := c.registry.Check(ctx, subject, schema)
	if err != nil || len(reasons) > 0 {
		return Verdict{Problems: reasons}, err
	}
	draft := Version{Type: string(schema.Type), Schema: schema.Text}
	for _, ref := range schema.References {
		draft.References = append(draft.References, Reference(ref))
	}
	return Verdict{Warnings: c.Warnings(ctx, subject, draft)}, nil
}
