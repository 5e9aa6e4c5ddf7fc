package avro

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// promotions lists, for a reader's type, the other writer's types that it can read.
var promotions = map[string][]string{
	"long":   {"int"},
	"float":  {"int", "long"},
	"double": {"int", "long", "float"},
	"bytes":  {"string"},
	"string": {"bytes"},
}

// maxPairs bounds the work for two schemas: unions of thousands of types have millions of pairs.
const maxPairs = 100_000

type pair struct{ reader, writer *node }

// comparison walks a reader's and a writer's schema together. Its rules are those of SchemaCompatibility in Apache Avro
// for Java.
type comparison struct {
	seen   map[pair][]schema.Problem // a pair in progress is nil, so recursion counts as compatible
	unions map[*node]map[string]*node
	pairs  int
}

// branch returns the branch of a union with the same kind and name as like, or nil.
func (c *comparison) branch(union, like *node) *node {
	names := c.unions[union]
	if names == nil {
		names = make(map[string]*node, len(union.branches))
		for _, b := range union.branches {
			names[b.String()] = b
		}
		c.unions[union] = names
	}
	return names[like.String()]
}

// CanRead implements schema.Schema.
func (s *Schema) CanRead(written schema.Schema) []schema.Problem {
	c := comparison{seen: map[pair][]schema.Problem{}, unions: map[*node]map[string]*node{}}
	found := c.compare(s.root, written.(*Schema).root, place{})
	if c.pairs > maxPairs {
		text := fmt.Sprintf("{reader} and {writer} have more than %d pairs of types to compare", maxPairs)
		return place{}.problem("TOO_LARGE", text, "smaller unions", "smaller unions")
	}
	return found
}

func (c *comparison) compare(r, w *node, at place) []schema.Problem {
	key := pair{r, w}
	if found, ok := c.seen[key]; ok {
		return found
	}
	c.pairs++
	if c.pairs > maxPairs {
		return nil
	}
	c.seen[key] = nil
	found := schema.Limit(c.kinds(r, w, at))
	c.seen[key] = found
	return found
}

func (c *comparison) kinds(r, w *node, at place) (found []schema.Problem) {
	switch {
	case w.kind == "union":
		for i, branch := range w.branches {
			one := at
			if r.kind == "union" {
				one = at.below(strconv.Itoa(i))
			}
			found = schema.Limit(append(found, c.compare(r, branch, one)...))
		}
		return found
	case r.kind == "union":
		return c.union(r, w, at)
	case r.kind == w.kind:
		return c.same(r, w, at)
	case slices.Contains(promotions[r.kind], w.kind):
		return nil
	}
	return at.problem("TYPE_MISMATCH",
		fmt.Sprintf("%s is %s in {reader} and %s in {writer}", at.subject(), r, w),
		fmt.Sprintf("keep %s, or use a union of both", w),
		keepWritten(r))
}

// keepWritten returns the advice for a writer: the types that r can read.
func keepWritten(r *node) string {
	out := "keep " + r.String()
	if others := promotions[r.kind]; len(others) > 0 {
		out += ", or use " + strings.Join(others, " or ")
	}
	return out
}

// union compares a reader's union with a writer's type. It is enough that one branch can read it.
func (c *comparison) union(r, w *node, at place) []schema.Problem {
	if same := c.branch(r, w); same != nil && len(c.compare(same, w, at)) == 0 {
		return nil
	}
	var near []schema.Problem
	for _, branch := range r.branches {
		found := c.compare(branch, w, at)
		if len(found) == 0 {
			return nil
		}
		if branch.kind == w.kind && near == nil && w.kind != "fixed" {
			near = found // problems of a branch of the same kind say more than "no branch"
		}
	}
	if near != nil {
		return near
	}
	return at.problem("MISSING_UNION_BRANCH",
		fmt.Sprintf("%s can be %s in {writer}, and the union in {reader} has no such type", at.subject(), w),
		fmt.Sprintf("add %s to the union", w),
		fmt.Sprintf("do not use %s", w))
}

func (c *comparison) same(r, w *node, at place) (found []schema.Problem) {
	if r.named() && r.name != w.name && !slices.Contains(r.aliases, w.full()) {
		found = at.below("name").problem("NAME_MISMATCH",
			fmt.Sprintf("the %s is called '%s' in {reader} and '%s' in {writer}", r.kind, r.full(), w.full()),
			fmt.Sprintf("keep the name, or add \"aliases\":[%q]", w.full()),
			fmt.Sprintf("keep the name '%s'", r.full()))
	}
	isList := r.kind == "array" || r.kind == "map"
	if isList && (r.items == nil || w.items == nil) {
		return found // a stored schema has "array" or "map" as the name of a type
	}
	switch r.kind {
	case "array":
		return c.compare(r.items, w.items, at.below("items"))
	case "map":
		return c.compare(r.items, w.items, at.below("values"))
	case "fixed":
		if r.size != w.size {
			found = append(found, at.below("size").problem("FIXED_SIZE_MISMATCH",
				fmt.Sprintf("'%s' has %s bytes in {reader} and %s in {writer}", r.full(), r.size, w.size),
				"keep size "+w.size+", or use a type with a new name",
				"keep size "+r.size+", or use a type with a new name")...)
		}
	case "enum":
		found = append(found, symbols(r, w, at)...)
	case "record", "error":
		for i, f := range r.fields {
			found = schema.Limit(append(found, c.field(f, r, w, at.below("fields", strconv.Itoa(i)).in(f.name))...))
		}
	}
	return found
}

// symbols checks that the reader's enum has each of the writer's symbols, or a default.
func symbols(r, w *node, at place) []schema.Problem {
	missing := slices.DeleteFunc(slices.Clone(w.symbols), func(s string) bool { return r.hasSymbol[s] })
	if len(missing) == 0 || (r.defaultValue != nil && r.hasSymbol[r.defaultValue.Text]) {
		return nil
	}
	names := "'" + strings.Join(missing, "', '") + "'"
	return at.below("symbols").problem("MISSING_ENUM_SYMBOLS",
		fmt.Sprintf("the enum '%s' has no %s in {reader}, which {writer} has", r.full(), names),
		"keep "+names+", or add a default to the enum",
		"do not add "+names)
}

// field compares the field f of the reader's record r with the writer's field of that name or of one of its aliases.
func (c *comparison) field(f field, r, w *node, at place) []schema.Problem {
	var indexes []int
	own, hasOwn := w.fieldIndex[f.name]
	if hasOwn {
		indexes = append(indexes, own)
	}
	for _, alias := range f.aliases {
		_, taken := r.fieldIndex[alias] // ignoring it lets a schema with such an alias read itself
		if i, found := w.fieldIndex[alias]; found && !(hasOwn && taken) {
			indexes = append(indexes, i)
		}
	}
	slices.Sort(indexes)
	var match []field
	for _, i := range slices.Compact(indexes) {
		match = append(match, w.fields[i])
	}
	switch {
	case len(match) == 1:
		return c.compare(f.kind, match[0].kind, at.below("type"))
	case len(match) > 1:
		return at.problem("AMBIGUOUS_FIELD",
			fmt.Sprintf("the field '%s' with its aliases in {reader} is '%s' and '%s' in {writer}", f.name, match[0].name, match[1].name),
			fmt.Sprintf("remove an alias of '%s'", f.name),
			fmt.Sprintf("remove '%s'", match[1].name))
	case f.defaultValue != nil:
		return nil
	}
	return at.problem("READER_FIELD_MISSING_DEFAULT_VALUE",
		fmt.Sprintf("the field '%s' in {reader} has no default, and {writer} does not have the field", at.field),
		fmt.Sprintf("add a default to '%s'", at.field),
		fmt.Sprintf("keep the field '%s'", at.field))
}

// String describes the type in a few words, for errors.
func (n *node) String() string {
	if n.named() {
		return n.kind + " '" + n.full() + "'"
	}
	return n.kind
}

// place is a position in the schema: a JSON pointer as Apache Avro reports it, and the dotted path of field names.
type place struct {
	path  []string
	field string
}

func (p place) below(more ...string) place {
	p.path = slices.Concat(p.path, more)
	return p
}

func (p place) in(field string) place {
	if p.field != "" {
		field = p.field + "." + field
	}
	p.field = field
	return p
}

// problem returns a list with one problem at this place.
func (p place) problem(rule, text, reader, writer string) []schema.Problem {
	return []schema.Problem{{Rule: rule, Path: "/" + strings.Join(p.path, "/"),
		Text: text, Reader: reader, Writer: writer}}
}

func (p place) subject() string {
	if p.field == "" {
		return "the type"
	}
	return "the field '" + p.field + "'"
}
