package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/avro"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/jsonschema"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/protobuf"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

// format reads the schemas of one kind. strict refuses what is not valid; schemas that are in the topic are read without it.
type format func(text string, imports []schema.Import, strict bool) (schema.Schema, error)

var formats = map[string]format{
	"AVRO": func(text string, imports []schema.Import, strict bool) (schema.Schema, error) {
		if strict {
			return avro.Parse(text, imports)
		}
		return avro.Stored(text, imports)
	},
	"JSON": func(text string, imports []schema.Import, _ bool) (schema.Schema, error) {
		return jsonschema.Parse(text, imports)
	},
	"PROTOBUF": func(text string, imports []schema.Import, _ bool) (schema.Schema, error) {
		return protobuf.Parse(text, imports)
	},
}

// Limits of a schema, and of those that it refers to, directly or not.
const (
	maxText        = 2 << 20
	maxImports     = 1000
	maxImportsText = 4 << 20
)

// parse reads the schema of an entry, and those that it refers to.
func (r *Registry) parse(e *catalog.Entry, strict bool) (schema.Schema, error) {
	read := formats[e.Type]
	if read == nil {
		return nil, fail(invalidSchema, "Invalid schema type %s: use AVRO, JSON or PROTOBUF", e.Type)
	}
	c := collector{catalog: r.catalog, kind: e.Type, seen: map[string]bool{}}
	err := c.collect(e)
	if err == nil {
		var s schema.Schema
		if s, err = read(e.Schema, c.imports, strict); err == nil {
			return s, nil
		}
	}
	return nil, fail(invalidSchema, "Invalid schema of type %s for subject '%s': %v", e.Type, e.Subject, err)
}

// collector gathers the schemas that one refers to: each after those that it needs itself.
type collector struct {
	catalog *catalog.Catalog
	kind    string
	imports []schema.Import
	size    int
	seen    map[string]bool
	path    []string // from the schema to the one that is read
}

func (c *collector) collect(e *catalog.Entry) error {
	for _, ref := range e.References {
		subject := catalog.Qualify(e.Subject, ref.Subject)
		found := pick(c.catalog.Versions(subject), ref.Version, true)
		if found == nil {
			return fmt.Errorf("the reference '%s' needs version %s of subject '%s', which does not exist: register it first", ref.Name, versionName(ref.Version), subject)
		}
		key := fmt.Sprintf("%s version %d", subject, found.Version)
		switch {
		case slices.Contains(c.path, key):
			return fmt.Errorf("references in a circle: %s", strings.Join(append(c.path, key), " -> "))
		case c.seen[ref.Name+"\n"+key]:
			continue
		case found.Type != c.kind:
			return fmt.Errorf("the reference '%s' is a schema of type %s", ref.Name, found.Type)
		case len(c.path) >= 100:
			return errors.New("references are more than 100 levels deep")
		}
		c.seen[ref.Name+"\n"+key] = true
		c.path = append(c.path, key)
		if err := c.collect(found); err != nil {
			return err
		}
		c.path = c.path[:len(c.path)-1]
		c.imports = append(c.imports, schema.Import{Name: ref.Name, Text: found.Schema})
		if c.size += len(found.Schema); c.size > maxImportsText || len(c.imports) > maxImports {
			return fmt.Errorf("it refers to more than %d schemas or %d MiB", maxImports, maxImportsText>>20)
		}
	}
	return nil
}

// parsedSchemas keeps schemas of the topic that were read, for the next comparison with them.
type parsedSchemas struct {
	mu   sync.Mutex
	byID map[string]schema.Schema
	size int
}

// maxParsed is how much text of parsed schemas is kept.
const maxParsed = 4 << 20

// stored reads a schema of the topic.
func (r *Registry) stored(e *catalog.Entry) (schema.Schema, error) {
	context, _ := catalog.Split(e.Subject)
	key := e.Type + context + e.GUID
	r.parsed.mu.Lock()
	s := r.parsed.byID[key]
	r.parsed.mu.Unlock()
	if s != nil {
		return s, nil
	}
	s, err := r.parse(e, false)
	if err != nil || slices.ContainsFunc(e.References, func(ref catalog.Reference) bool { return ref.Version == latest }) {
		return s, err // another one tomorrow
	}
	r.parsed.mu.Lock()
	defer r.parsed.mu.Unlock()
	if r.parsed.size += len(e.Schema); r.parsed.byID == nil || r.parsed.size > maxParsed {
		r.parsed.byID, r.parsed.size = map[string]schema.Schema{}, len(e.Schema)
	}
	r.parsed.byID[key] = s
	return s, nil
}
