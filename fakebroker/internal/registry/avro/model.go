package avro

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
)

// node is one Avro type. A reference by name points to the type's node, so a recursive type is a graph with a cycle.
type node struct {
	kind         string // Avro's name of the type, "union", or an undefined name
	name         string // of record, enum and fixed, without the namespace
	space        string
	aliases      []string // full names
	doc          *ordered.Value
	fields       []field
	symbols      []string
	defaultValue *ordered.Value // the default of an enum
	size         string
	items        *node // of an array or a map
	branches     []*node
	props        []ordered.Member

	fieldIndex       map[string]int  // by field name
	hasSymbol        map[string]bool // the set of symbols
	logical          string          // the logical type, if it is valid and has its own form in JSON
	precision, scale int             // of a decimal
}

type field struct {
	name              string
	kind              *node
	doc, defaultValue *ordered.Value
	order             string
	aliases           []string
	props             []ordered.Member
}

func (n *node) full() string { return join(n.space, n.name) }

// tag returns the name of the type as a branch of a union.
func (n *node) tag() string {
	if n.named() {
		return n.full()
	}
	return n.kind
}

// fixedSize returns the size of a fixed, and 0 for other types.
func (n *node) fixedSize() int {
	size, _ := strconv.Atoi(n.size)
	return size
}

// named reports whether the type has a name. Such a type is defined once, and then referred to.
func (n *node) named() bool {
	return n.kind == "record" || n.kind == "error" || n.kind == "enum" || n.kind == "fixed"
}

func join(space, name string) string {
	if space == "" {
		return name
	}
	return space + "." + name
}

var primitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

// builder builds the graph of a schema. It never fails: for an invalid schema it builds as much as it can.
type builder struct {
	names map[string]*node
	flaws []flaw
	ahead map[*node]string // for each use of a name that was not yet defined, its namespace
}

// flaw is a reason to refuse a new schema, with its place in the text.
type flaw struct {
	offset  int
	problem string
}

func newBuilder() *builder { return &builder{names: map[string]*node{}, ahead: map[*node]string{}} }

// definingKeys has, for each type that needs an object, the member that defines it.
var definingKeys = map[string]string{"array": "items", "map": "values", "enum": "symbols", "fixed": "size",
	"record": "fields", "error": "fields"}

// node builds a type whose enclosing namespace is space.
func (b *builder) node(v *ordered.Value, space string) *node {
	switch v.Kind {
	case ordered.String:
		return b.lookup(v.Text, space)
	case ordered.Array:
		n := &node{kind: "union"}
		for _, branch := range v.Items {
			n.branches = append(n.branches, b.node(branch, space))
		}
		return n
	case ordered.Object:
		return b.object(v, space)
	}
	return &node{kind: v.Text}
}

func (b *builder) lookup(name, space string) *node {
	if slices.Contains(primitives, name) {
		return &node{kind: name}
	}
	if !strings.Contains(name, ".") {
		if n := b.names[join(space, name)]; n != nil {
			return n
		}
	}
	if n := b.names[name]; n != nil {
		return n
	}
	n := &node{kind: name}
	b.ahead[n] = space
	return n
}

// link replaces each use of a name before its definition by that definition.
func (b *builder) link() {
	for n, space := range maps.Clone(b.ahead) {
		*n = *b.lookup(n.kind, space)
	}
}

func (b *builder) object(v *ordered.Value, space string) *node {
	t := v.Get("type")
	if t == nil {
		return &node{kind: "null"}
	}
	if t.Kind != ordered.String {
		return b.node(t, space)
	}
	n := &node{kind: t.Text}
	switch {
	case n.named():
		n.name, n.space = names(v, space)
		space = n.space
		for _, a := range v.Get("aliases").Strings() {
			if !strings.Contains(a, ".") {
				a = join(space, a)
			}
			n.aliases = append(n.aliases, a)
		}
		n.doc = v.Get("doc")
		if n.doc != nil && n.doc.Kind != ordered.String {
			n.doc = nil
		}
		if b.names[n.full()] == nil {
			b.names[n.full()] = n
		}
	case n.kind == "array" || n.kind == "map":
		of := v.Get(definingKeys[n.kind])
		if of == nil {
			of = &ordered.Value{Text: "null"}
		}
		n.items = b.node(of, space)
	case !slices.Contains(primitives, n.kind):
		return b.lookup(n.kind, space)
	}
	b.parts(n, v, space)
	n.readLogicalType(v)
	n.props = rest(v, "doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases")
	if n.kind == "enum" {
		n.props = slices.DeleteFunc(n.props, func(m ordered.Member) bool { return m.Name == "default" })
	}
	return n
}

// parts reads the fields of a record, the symbols of an enum, or the size of a fixed.
func (b *builder) parts(n *node, v *ordered.Value, space string) {
	switch n.kind {
	case "record", "error":
		if fields := v.Get("fields"); fields != nil {
			n.fieldIndex = make(map[string]int, len(fields.Items))
			for i, f := range fields.Items {
				n.fields = append(n.fields, b.field(f, space))
				n.fieldIndex[n.fields[i].name] = i
			}
		}
	case "enum":
		n.symbols, n.defaultValue = v.Get("symbols").Strings(), v.Get("default")
		n.hasSymbol = make(map[string]bool, len(n.symbols))
		for _, s := range n.symbols {
			n.hasSymbol[s] = true
		}
	case "fixed":
		n.size = "0"
		if size := v.Get("size"); size != nil {
			n.size = size.Text
		}
	}
}

func (b *builder) field(v *ordered.Value, space string) field {
	f := field{name: v.Get("name").Str(), kind: &node{kind: "null"}, doc: v.Get("doc"), defaultValue: v.Get("default"),
		order: strings.ToLower(v.Get("order").Str()), aliases: v.Get("aliases").Strings(),
		props: rest(v, "default", "doc", "name", "order", "type", "aliases")}
	if t := v.Get("type"); t != nil {
		f.kind = b.node(t, space)
	}
	if _, undefined := b.ahead[f.kind]; undefined && definingKeys[f.kind.kind] != "" {
		b.flaws = append(b.flaws, flaw{v.Offset, flatField(f)})
	}
	return f
}

// flatField explains a common slip: the members of a type are written directly into the field.
func flatField(f field) string {
	name := ""
	if f.kind.named() {
		name = `"name":...,`
	}
	return fmt.Sprintf(`the type of the field '%s' needs an object of its own: write {"name":%[1]q,"type":{"type":%q,%s%q:...}}`,
		f.name, f.kind.kind, name, definingKeys[f.kind.kind])
}

// names returns the name and the namespace of a named type.
func names(v *ordered.Value, space string) (string, string) {
	name := v.Get("name").Str()
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		return name[i+1:], name[:i]
	}
	if own := v.Get("namespace"); own != nil && own.Kind == ordered.String {
		space = own.Text
	}
	return name, space
}

// rest returns the members of v that are not in known: its custom properties.
func rest(v *ordered.Value, known ...string) (out []ordered.Member) {
	for _, m := range v.Members {
		if !slices.Contains(known, m.Name) {
			out = append(out, m)
		}
	}
	return out
}
