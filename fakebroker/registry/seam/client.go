// Package seam is the client of a schema registry that the command line and the console share. It has no compatibility promise.
//
//	client.go   requests; versions of subjects; "would this be accepted?"
//	schemas.go  schemas by their ids, with those that they refer to
//	frame.go    keys and values of records, to JSON and back
package seam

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
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/catalog"
)

// Limits of one request.
const (
	timeout   = 30 * time.Second
	maxAnswer = 256 << 20
)

// ErrUnreachable means that the registry has not answered.
var ErrUnreachable = errors.New("cannot reach the registry")

// Client asks a registry that speaks Confluent's API. Any goroutine may use it.
type Client struct {
	base  *url.URL
	http  http.Client
	cache cache
}

// New returns a client. A login is a part of the address.
func New(address string) (*Client, error) {
	base, err := url.Parse(address)
	if err != nil || base.Host == "" {
		return nil, fmt.Errorf("%s is no URL: write http://HOST:PORT", address[strings.LastIndexByte(address, '@')+1:])
	}
	return &Client{base: base, http: http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment}, Timeout: timeout}}, nil
}

// Disconnect closes the connections that no request uses.
func (c *Client) Disconnect() { c.http.CloseIdleConnections() }

// Get asks for a path and decodes the answer. An answer that is no success is a *registry.Error.
func (c *Client) Get(ctx context.Context, answer any, query string, path ...string) error {
	return c.call(ctx, "GET", path, query, nil, answer)
}

func (c *Client) call(ctx context.Context, method string, path []string, query string, body []byte, answer any) error {
	address := strings.TrimSuffix(c.base.String(), "/")
	for _, part := range path {
		address += "/" + url.PathEscape(part)
	}
	q, err := http.NewRequestWithContext(ctx, method, address+query, bytes.NewReader(body))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	res, err := c.http.Do(q)
	if err != nil {
		if why, ok := errors.AsType[*url.Error](err); ok { // its own text repeats the URL
			err = why.Err
		}
		return fmt.Errorf("%w at %s: %w", ErrUnreachable, c.base.Redacted(), err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer))
	if err != nil {
		return fmt.Errorf("the registry's answer: %w", err)
	}
	if res.StatusCode >= 300 {
		refusal := &registry.Error{}
		if json.Unmarshal(b, refusal) != nil || refusal.Code == 0 {
			return fmt.Errorf("%s is no schema registry: it answered %s", c.base.Redacted(), res.Status)
		}
		return refusal
	}
	if err := json.Unmarshal(b, answer); err != nil {
		return fmt.Errorf("%s is no schema registry: %w", c.base.Redacted(), err)
	}
	return nil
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

// Kind returns AVRO, JSON or PROTOBUF. Older registries leave out the first.
func (v Version) Kind() string { return cmp.Or(v.Type, "AVRO") }

// Language returns the kind as people write it.
func (v Version) Language() string {
	return cmp.Or(map[string]string{"AVRO": "Avro", "JSON": "JSON Schema", "PROTOBUF": "Protobuf"}[v.Kind()], v.Type)
}

// Readable returns the schema for people: JSON has a line for each member.
func (v Version) Readable() string {
	var b bytes.Buffer
	if v.Kind() == "PROTOBUF" || json.Indent(&b, []byte(v.Schema), "", "  ") != nil {
		return strings.TrimSuffix(v.Schema, "\n")
	}
	return b.String()
}

// Subjects returns the newest version of each subject.
func (c *Client) Subjects(ctx context.Context) (all []Version, err error) {
	err = c.Get(ctx, &all, "?latestOnly=true", "schemas")
	return all, err
}

// Version returns a version of a subject: a number, or "latest".
func (c *Client) Version(ctx context.Context, subject, version string) (v Version, err error) {
	err = c.Get(ctx, &v, "", "subjects", subject, "versions", version)
	return v, err
}

// Check returns the reasons why a subject would refuse a schema. It registers nothing.
func (c *Client) Check(ctx context.Context, subject string, schema Version) ([]string, error) {
	var verdict struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}
	body, err := json.Marshal(schema)
	if err != nil {
		return nil, err
	}
	err = c.call(ctx, "POST", []string{"compatibility", "subjects", subject, "versions"}, "?verbose=true", body, &verdict)
	if refusal, ok := errors.AsType[*registry.Error](err); ok && refusal.Code == 42201 {
		return []string{refusal.Message}, nil
	}
	if err == nil && !verdict.Compatible && len(verdict.Messages) == 0 {
		verdict.Messages = []string{"incompatible with a version of the subject"}
	}
	return verdict.Messages, err
}
