package model

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// Schema is a parsed schema.
type Schema struct {
	*Type
	safeSize int // a payload up to this size cannot have more than MaxValues
}

// Parse parses a schema without checking its names, defaults and other attributes, which play no part in its bytes.
// imports are the schemas that it refers to, each after its own references.
func Parse(schema string, imports []string) (*Schema, error) {
	p := parser{names: map[string]*Type{}, ahead: map[string]*Type{}, importing: true}
	for i, text := range imports {
		if _, err := p.text(text); err != nil {
			return nil, fmt.Errorf("referenced schema %d of %d: %w", i+1, len(imports), err)
		}
	}
	p.importing = false
	root, err := p.text(schema)
	if err != nil {
		return nil, err
	}
	all := format.Spread(root, (*Type).parts, isAmbiguous, func(t *Type) { t.ambiguous = true })
	if i := slices.IndexFunc(all, func(t *Type) bool { return t.kind == "" }); i >= 0 {
		return nil, fmt.Errorf("unknown type %q", all[i].name)
	}
	return &Schema{Type: root, safeSize: safeSize(all)}, nil
}

// Name returns the full name of a named type, and "" for other types.
func (t *Type) Name() string { return t.name }

// Has reports whether the schema, or a branch of it, is a version of a type of another schema. The same name in
// another namespace does not show that: think of orders.Created and users.Created. s may be nil.
func (s *Schema) Has(t *Type) bool {
	return s != nil && slices.ContainsFunc(s.options(), func(own *Type) bool { return match(t, own) < byShortName })
}

// Reads reports whether the schema, or a branch of it, takes a type of this full name. s may be nil.
func (s *Schema) Reads(name string) bool {
	return s != nil && slices.ContainsFunc(s.options(), func(own *Type) bool {
		return own.name != "" && (shortName(own.name) == shortName(name) || own.wasCalled(name))
	})
}

// OwnNames returns the full names of the schema or its branches, and of their aliases. s may be nil.
func (s *Schema) OwnNames() (names []string) {
	if s == nil {
		return nil
	}
	for _, own := range s.options() {
		if own.name != "" {
			names = append(names, own.name)
		}
		space := strings.TrimSuffix(own.name, shortName(own.name))
		for _, alias := range own.aliases {
			if !strings.Contains(alias, ".") {
				alias = space + alias
			}
			names = append(names, strings.TrimPrefix(alias, "."))
		}
	}
	return names
}

type parser struct {
	names     map[string]*Type
	ahead     map[string]*Type // used, and not yet defined
	importing bool
}

var (
	primitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}
	compounds  = []string{"record", "error", "enum", "fixed", "array", "map"}
)

func (p *parser) text(schema string) (*Type, error) {
	tree, err := parseJSON(schema)
	if err != nil {
		return nil, err
	}
	return p.parse(tree, "")
}

// parse builds a type whose enclosing namespace is space.
func (p *parser) parse(tree any, space string) (*Type, error) {
	switch tree := tree.(type) {
	case string:
		return p.lookup(tree, space), nil
	case []any:
		t := newType("union")
		for _, item := range tree {
			branch, err := p.parse(item, space)
			if err != nil {
				return nil, err
			}
			t.branches = append(t.branches, branch)
		}
		return t, nil
	case map[string]any:
		return p.object(tree, space)
	}
	return nil, errors.New("a type is missing, or is no string, list or object")
}

func qualify(name, space string) string {
	if space == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return space + "." + name
}

// lookup returns the type with a name. One that is not yet defined has no kind until it is.
func (p *parser) lookup(name, space string) *Type {
	if slices.Contains(primitives, name) {
		return newType(name)
	}
	full := qualify(name, space)
	t := cmp.Or(p.names[full], p.names[name], p.ahead[full])
	if t == nil {
		t = newType("")
		t.name, p.ahead[full] = full, t
	}
	return t
}

func (p *parser) object(o map[string]any, space string) (t *Type, err error) {
	kind, _ := o["type"].(string)
	if !slices.Contains(primitives, kind) && !slices.Contains(compounds, kind) {
		return p.parse(o["type"], space)
	}
	t = newType(kind)
	switch kind {
	case "array":
		t.items, err = p.parse(o["items"], space)
	case "map":
		t.items, err = p.parse(o["values"], space)
	case "record", "error", "enum", "fixed":
		t, err = p.define(kind, o, space)
	}
	if err != nil {
		return nil, err
	}
	t.annotate(o)
	return t, nil
}

// define reads a named type.
func (p *parser) define(kind string, o map[string]any, space string) (*Type, error) {
	name, _ := o["name"].(string)
	if name == "" {
		return nil, fmt.Errorf("a type %q has no name", kind)
	}
	if own, ok := o["namespace"].(string); ok {
		space = own
	}
	name = qualify(name, space)
	t := cmp.Or(p.ahead[name], newType(kind))
	delete(p.ahead, name)
	t.kind, t.name = kind, name
	t.aliases = texts(o["aliases"])
	if p.names[t.name] == nil || !p.importing { // of two imported versions of a type, the first counts
		p.names[t.name] = t
	}
	switch t.kind {
	case "enum":
		t.symbols = texts(o["symbols"])
		t.fallback, _ = o["default"].(string)
		return t, nil
	case "fixed":
		size, err := strconv.ParseUint(fmt.Sprint(o["size"]), 10, 31)
		if err != nil {
			return nil, fmt.Errorf("%v has no valid size", t)
		}
		t.size = int(size)
		return t, nil
	}
	t.kind = "record"
	return t, p.fields(t, o["fields"])
}

func (p *parser) fields(t *Type, tree any) error {
	list, ok := tree.([]any)
	if !ok {
		return fmt.Errorf("%v has no list of fields", t)
	}
	space := t.name[:max(0, strings.LastIndexByte(t.name, '.'))]
	t.fieldIndex = make(map[string]int, len(list))
	for i, item := range list {
		o, _ := item.(map[string]any)
		f := &field{aliases: texts(o["aliases"])}
		f.name, _ = o["name"].(string)
		f.preset, f.hasDefault = o["default"]
		var err error
		f.of, err = p.fieldType(o, space)
		if err != nil {
			return fmt.Errorf("field %q: %w", f.name, err)
		}
		if _, twice := t.fieldIndex[f.name]; twice {
			return fmt.Errorf("%v has two fields %q", t, f.name)
		}
		f.encoded = sync.OnceValues(f.encodeDefault)
		t.fieldIndex[f.name] = i
		t.fields = append(t.fields, f)
	}
	return nil
}

// fieldType also takes two forms that the library takes: a definition, or a logical type, directly in the field.
func (p *parser) fieldType(o map[string]any, space string) (*Type, error) {
	kind, _ := o["type"].(string)
	if slices.Contains(compounds, kind) && cmp.Or(p.names[qualify(kind, space)], p.names[kind]) == nil {
		return p.object(o, space)
	}
	t, err := p.parse(o["type"], space)
	if err != nil {
		return nil, err
	}
	target := t
	if i := slices.IndexFunc(t.branches, func(b *Type) bool { return b.kind != "null" }); i >= 0 {
		target = t.branches[i]
	}
	definedHere := target.name == "" || definesFixed(o["type"])
	if target.logical == "" && definedHere {
		target.annotate(o)
	}
	return t, nil
}

func definesFixed(tree any) bool {
	list, _ := tree.([]any)
	o, _ := tree.(map[string]any)
	return o["type"] == "fixed" || slices.ContainsFunc(list, definesFixed)
}

// RecordName returns the full name of a schema that is a named type. It needs none of the schema's references.
func RecordName(schema string) string {
	var named struct{ Name, Namespace string }
	_ = json.Unmarshal([]byte(schema), &named) // other schemas have no name
	return qualify(named.Name, named.Namespace)
}
