package seam

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/avro"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/jsonschema"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/protobuf"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

const (
	maxCached   = 500              // schemas
	keepSchema  = time.Minute      // after a restart, a registry in memory assigns the same ids to other schemas
	keepFailure = 10 * time.Second // so that not every record causes a request
	findTimeout = 5 * time.Second
)

// address identifies a schema in a registry, by id or by GUID.
type address struct{ by, id, subject string } // by is "ids" or "guids"; "subjects" for LacksSubject

// found is a parsed schema, or the reason why it could not be loaded.
type found struct {
	transform string // see transformOf

	version Version
	label   string           // see Frame.String; the command prints it for each record
	values  schema.Values    // Avro and JSON Schema
	file    *protobuf.Schema // Protobuf: each record names its message
	avro    avroTypes
	err     error
	until   time.Time
}

// cache holds the schemas that records have named. An entry under the zero address means that the registry is
// unreachable.
type cache struct {
	mu  sync.Mutex
	all map[address]*found
}

func (c *cache) get(a address) *found {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range []address{a, {}} {
		if f := c.all[key]; f != nil && time.Until(f.until) > 0 {
			return f
		}
	}
	return nil
}

func (c *cache) put(a address, f *found, keep time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil || len(c.all) >= maxCached {
		c.all = map[address]*found{}
	}
	f.until, c.all[a] = time.Now().Add(keep), f
}

func (c *Client) find(ctx context.Context, a address) *found {
	if f := c.cache.get(a); f != nil {
		return f
	}
	if c.waiting != nil {
		defer c.waiting()()
	}
	limited, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	f := &found{}
	f.err = c.load(limited, a, f)
	switch {
	case f.err == nil:
		c.cache.put(a, f, keepSchema)
	case ctx.Err() != nil: // the caller gave up, so nothing is cached
	case errors.Is(f.err, ErrUnreachable):
		c.cache.put(address{}, f, keepFailure)
	default:
		c.cache.put(a, f, keepFailure)
	}
	return f
}

// LacksSubject reports whether the registry says that it has no such subject. The response is cached for a short time.
func (c *Client) LacksSubject(ctx context.Context, subject string) bool {
	a := address{by: "subjects", subject: subject}
	f := c.cache.get(a)
	if f == nil {
		limited, cancel := context.WithTimeout(ctx, findTimeout)
		defer cancel()
		f = &found{}
		_, f.err = c.Version(limited, subject, "latest")
		if ctx.Err() == nil {
			c.cache.put(a, f, keepFailure)
		}
	}
	refusal, ok := errors.AsType[*registry.Error](f.err)
	return ok && refusal.Code/100 == http.StatusNotFound
}

func (c *Client) load(ctx context.Context, a address, f *found) error {
	var stored struct {
		Version
		RuleSet catalog.RuleSet
	}
	if err := c.Get(ctx, &stored, "?subject="+url.QueryEscape(a.subject), "schemas", a.by, a.id); err != nil {
		return err
	}
	f.version, f.transform = stored.Version, transformOf(stored.RuleSet)
	c.name(ctx, a, &f.version)
	f.label = fmt.Sprintf("%s %d, %s", f.version.Subject, f.version.Version, f.version.Language())
	if f.version.Subject == "" {
		f.label = fmt.Sprintf("schema %d, %s", f.version.ID, f.version.Language())
	}
	imports, err := c.imports(ctx, f.version)
	if err != nil {
		return err
	}
	switch text := f.version.Schema; f.version.Kind() {
	case "PROTOBUF":
		f.file, err = protobuf.Parse(text, imports)
		if err == nil && c.countMapEntries {
			f.file.CountMapEntries()
		}
	case "JSON":
		f.values, err = jsonschema.Parse(text, imports)
	default:
		var s *avro.Schema
		s, err = avro.Stored(text, imports)
		if err == nil {
			f.avro.name, f.avro.branches = s.Names()
			f.values, err = s.Values()
		}
	}
	return err
}

// TransformIn is transformOf for a rule set in JSON, which may be nil.
func TransformIn(ruleSet *json.RawMessage) (rule string, err error) {
	var set catalog.RuleSet
	if ruleSet != nil {
		err = json.Unmarshal(*ruleSet, &set)
	}
	return transformOf(set), err
}

// transformOf returns the type of a rule with which serializers change a value before they write it, or "".
func transformOf(set catalog.RuleSet) string {
	for _, r := range slices.Concat(set.DomainRules, set.EncodingRules) {
		if !r.Disabled && r.Kind != "CONDITION" && r.Mode != "READ" {
			return cmp.Or(r.Type, r.Name)
		}
	}
	return ""
}

// name fills in id, subject and version, if the registry reports them. Records can be decoded without them.
func (c *Client) name(ctx context.Context, a address, v *Version) {
	var list []Version
	if a.by == "ids" {
		v.ID, _ = strconv.Atoi(a.id)
	} else if c.Get(ctx, &list, "", "schemas", "guids", a.id, "ids") == nil && len(list) > 0 {
		v.ID = list[0].ID
	}
	if v.Subject == "" && c.Get(ctx, &list, "", "schemas", "ids", strconv.Itoa(v.ID), "versions") == nil && len(list) > 0 {
		use := list[max(0, slices.IndexFunc(list, func(u Version) bool { return u.Subject == a.subject }))]
		v.Subject, v.Version = use.Subject, use.Version
	}
}

// imports returns the schemas that v refers to, each after its own references.
func (c *Client) imports(ctx context.Context, v Version) ([]schema.Import, error) {
	all, err := c.registry.Imports(ctx, v.schema())
	return all, translate(err)
}
