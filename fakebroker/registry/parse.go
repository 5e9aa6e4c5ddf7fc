package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/avro"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/jsonschema"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/protobuf"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

var schemaTypes = []string{"JSON", "PROTOBUF", "AVRO"}

// parseText parses a schema of one of the schemaTypes. strict is set for new schemas. Stored ones are parsed without
// it, because another registry may have accepted more.
func parseText(kind, text string, imports []schema.Import, strict bool) (schema.Schema, error) {
	switch {
	case kind == "AVRO" && strict:
		return avro.Parse(text, imports)
	case kind == "AVRO":
		return avro.Stored(text, imports)
	case kind == "JSON" && strict:
		return jsonschema.ParseNew(text, imports)
	case kind == "JSON":
		return jsonschema.Parse(text, imports)
	}
	return protobuf.Parse(text, imports)
}

// Limits of a schema, and of those that it refers to, directly or not.
const (
	maxText        = 2 << 20
	maxImports     = 1000
	maxImportsText = 4 << 20
	maxImportDepth = 100
)

// byteOrderMark starts the files of some editors, and clients pass it on.
const byteOrderMark = "\ufeff"

func versionKey(subject string, version int) string {
	return fmt.Sprintf("%s version %d", subject, version)
}

// parse parses the schema of an entry, with the schemas that it refers to.
func (r *Registry) parse(e *catalog.Entry, strict bool) (schema.Schema, error) {
	if !slices.Contains(schemaTypes, e.Type) {
		return nil, fail(invalidSchema, "Invalid schema type %s: use AVRO, JSON or PROTOBUF", e.Type)
	}
	c := collector{catalog: r.catalog, kind: e.Type, seen: map[string]bool{}}
	if e.Version > 0 { // in import mode a version can replace one that its own references need
		c.path = []string{versionKey(e.Subject, e.Version)}
	}
	err := c.collect(e, 0)
	if err == nil {
		var s schema.Schema
		s, err = parseText(e.Type, strings.TrimPrefix(e.Schema, byteOrderMark), c.imports, strict)
		if err == nil {
			return s, nil
		}
	}
	return nil, fail(invalidSchema, "Invalid schema of type %s for subject '%s': %v", e.Type, e.Subject, err)
}

// readBack checks an entry before it is written. Its text is not the one that was sent, but what the registry has printed
// from it. If that text could not be parsed, or meant something else, no version could ever follow it.
func (r *Registry) readBack(e *catalog.Entry, sent schema.Schema) error {
	stored, err := r.parse(e, false)
	switch {
	case err != nil:
		err = errors.New(err.(*Error).Message)
	case e.Schema != stored.Canonical() && e.Schema != stored.Normal():
		err = errors.New("its text changes each time that it is parsed")
	default:
		if problems := stored.CanRead(sent); len(problems) > 0 {
			err = errors.New(problems[0].Explain(true, "the schema as sent"))
		}
	}
	if err != nil {
		return fail(invalidSchema, "The schema is refused, because the registry could not read it back in the form "+
			"that it would store: %v", err)
	}
	r.parsed.put(e, stored)
	return nil
}

// pinned returns the references of an entry with "latest" replaced by the version that it means now. Otherwise a later
// version of the other subject could change the schema, or make it unreadable.
func (r *Registry) pinned(e *catalog.Entry) []catalog.Reference {
	references := slices.Clone(e.References)
	for i, ref := range references {
		if found := pick(r.catalog.Versions(catalog.Qualify(e.Subject, ref.Subject)), ref.Version, true); found != nil {
			references[i].Version = found.Version
		}
	}
	return references
}

// collector gathers the schemas that an entry refers to, directly or not. Each comes after its own references.
type collector struct {
	catalog *catalog.Catalog
	kind    string
	imports []schema.Import
	size    int
	seen    map[string]bool
	path    []string // the chain of references that is being followed
}

func (c *collector) collect(e *catalog.Entry, depth int) error {
	for _, ref := range e.References {
		subject := catalog.Qualify(e.Subject, ref.Subject)
		found := pick(c.catalog.Versions(subject), ref.Version, true)
		if found == nil {
			return fmt.Errorf("the reference '%s' needs version %s of subject '%s', which does not exist: register it first",
				ref.Name, versionName(ref.Version), subject)
		}
		key := versionKey(subject, found.Version)
		switch {
		case slices.Contains(c.path, key):
			return fmt.Errorf("references in a circle: %s", strings.Join(append(c.path, key), " -> "))
		case c.seen[ref.Name+"\n"+key]:
			continue
		case found.Type != c.kind:
			return fmt.Errorf("the reference '%s' is a schema of type %s", ref.Name, found.Type)
		case depth >= maxImportDepth:
			return fmt.Errorf("references are more than %d levels deep", maxImportDepth)
		}
		c.seen[ref.Name+"\n"+key] = true
		c.path = append(c.path, key)
		if err := c.collect(found, depth+1); err != nil {
			return err
		}
		c.path = c.path[:len(c.path)-1]
		c.imports = append(c.imports, schema.Import{Name: ref.Name, Text: strings.TrimPrefix(found.Schema, byteOrderMark)})
		c.size += len(found.Schema)
		if c.size > maxImportsText || len(c.imports) > maxImports {
			return fmt.Errorf("it refers to more than %d schemas or %d MiB", maxImports, maxImportsText>>20)
		}
	}
	return nil
}

// parsedSchemas caches parsed schemas, for the next comparison with them.
type parsedSchemas struct {
	mu    sync.Mutex
	byKey map[string]schema.Schema
	size  int
}

// maxParsed is how much text of parsed schemas is cached. The cache is emptied when it is full.
const maxParsed = 4 << 20

func cacheKey(e *catalog.Entry) string {
	context, _ := catalog.Split(e.Subject)
	return e.Type + context + e.GUID
}

func (p *parsedSchemas) get(e *catalog.Entry) schema.Schema {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byKey[cacheKey(e)]
}

func (p *parsedSchemas) put(e *catalog.Entry, s schema.Schema) {
	if slices.ContainsFunc(e.References, func(ref catalog.Reference) bool { return ref.Version == latest }) {
		return // the topic may hold such a reference, and its meaning can change
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.size += len(e.Schema)
	if p.byKey == nil || p.size > maxParsed {
		p.byKey, p.size = map[string]schema.Schema{}, len(e.Schema)
	}
	p.byKey[cacheKey(e)] = s
}

// stored parses a schema of the topic, or returns it from the cache.
func (r *Registry) stored(e *catalog.Entry) (schema.Schema, error) {
	if s := r.parsed.get(e); s != nil {
		return s, nil
	}
	s, err := r.parse(e, false)
	if err == nil {
		r.parsed.put(e, s)
	}
	return s, err
}
