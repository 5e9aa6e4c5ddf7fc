package registry_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
)

const (
	draft4  = "http://json-schema.org/draft-04/schema#"
	draft20 = "https://json-schema.org/draft/2020-12/schema"
	undated = "http://json-schema.org/schema#"
)

var dialects = []string{"", draft4, "http://json-schema.org/draft-07/schema#", draft20, undated}

// leaf is a schema with values that Java's validator accepts. off are values that only writers without a check of
// formats produce, such as pydantic.
type leaf struct{ schema, values, off string }

var leaves = []leaf{
	{schema: `{"type":"boolean"}`, values: `[true,false]`},
	{schema: `{"type":"string","maxLength":4}`, values: `["","Köln","<&>","😀😀😀😀","\"\\1"]`},
	{schema: `{"type":"number"}`, values: `[0.1,-2.50,1e300,1e-400,3.141592653589793,12345678901234567.89]`},
	{schema: `{}`, values: `[null,[1,{"a":9007199254740993}],"12345678901234567890"]`},
	{schema: `{"type":"string","format":"date-time"}`, values: `["2026-01-31T09:00:00Z"]`,
		off: `["2026-01-31T09:00:00"]`},
	{schema: `{"type":"string","format":"duration"}`, values: `["P1D","PT0.5S"]`},
	{schema: `{"type":"string","format":"uuid"}`, values: `["123e4567e89b12d3a456426614174000"]`},
	{schema: `{"type":"string","oneOf":[{"format":"ipv4","maxLength":15},{"format":"email","minLength":9}]}`,
		values: `["10.0.0.1","ann.smith@example.com"]`},
	{schema: `{"type":"string","pattern":"^(?!x)"}`, values: `["a"]`},
	{schema: `{"type":"string","not":{"pattern":"^(?=x)"}}`, values: `["a"]`},
	{schema: `{"type":"string","oneOf":[{"pattern":"^(?=x)"},{"pattern":"^(?!x)"}]}`, values: `["a","x"]`},
	{schema: `{"type":"object","patternProperties":{"^(?!n)":{"type":"string"}},
		"additionalProperties":{"type":"integer"}}`, values: `[{"a":"b","n":1}]`},
}

// shape is a part of a schema.
type shape struct {
	kind     string // leaf, integer, number, enum, array, tuple or object
	leaf     leaf
	symbols  int
	parts    []*shape
	nullable bool
	required bool // as a property
	open     bool // an object allows other properties
	shared   bool // it is a definition, used through $ref
}

func (n *shape) clone() *shape {
	c := *n
	c.parts = slices.Clone(n.parts)
	for i, part := range c.parts {
		c.parts[i] = part.clone()
	}
	return &c
}

type drawer struct {
	*rand.Rand
	dialect     string
	sloppy      bool // the text has slips that Confluent's registry accepts
	offFormat   bool // value has drawn from leaf.off
	definitions map[string]any
}

func pick[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

func (d *drawer) object(depth int) *shape {
	n := &shape{kind: "object", open: d.IntN(4) == 0}
	for range 1 + d.IntN(3) {
		n.parts = append(n.parts, d.shape(depth-1))
	}
	return n
}

func (d *drawer) shape(depth int) *shape {
	kinds := []string{"leaf", "leaf", "leaf", "integer", "enum"}
	if depth > 0 {
		kinds = append(kinds, "array", "tuple", "object")
	}
	n := &shape{kind: pick(d.Rand, kinds...), leaf: pick(d.Rand, leaves...), symbols: 2}
	switch n.kind {
	case "object":
		n = d.object(depth)
	case "array", "tuple":
		n.parts = []*shape{d.shape(depth - 1)}
	}
	n.required, n.shared = d.IntN(2) == 0, d.IntN(6) == 0
	return n
}

// change edits one shape. Some changes are compatible, and the registry must refuse the others.
func (d *drawer) change(root *shape) {
	n := root
	for len(n.parts) > 0 && d.IntN(3) > 0 {
		n = pick(d.Rand, n.parts...)
	}
	switch how := d.IntN(6); {
	case how == 0 && n != root:
		n.nullable = !n.nullable
	case how == 1:
		n.required, n.shared = !n.required, !n.shared && n != root
	case n.kind == "object" && how == 2:
		n.open = !n.open
	case n.kind == "object":
		n.parts = append(n.parts, d.shape(1))
	case n.kind == "integer":
		n.kind = "number"
	case n.kind == "number":
		n.kind = "integer"
	case n.kind == "enum":
		n.symbols = max(1, n.symbols+pick(d.Rand, -1, 1, 2))
	default:
		n.leaf = pick(d.Rand, leaves...)
	}
}

func (d *drawer) text(root *shape) string {
	d.definitions = map[string]any{}
	s := d.schema(root)
	s["definitions"] = d.definitions
	if d.dialect != "" {
		s["$schema"] = d.dialect
	}
	return string(marshal(s))
}

func (d *drawer) schema(n *shape) map[string]any {
	s := map[string]any{"type": n.kind}
	switch n.kind {
	case "leaf":
		s = parse[map[string]any](n.leaf.schema)
	case "enum":
		s = map[string]any{"enum": d.list(names("s", n.symbols))}
	case "array":
		s["items"] = d.schema(n.parts[0])
	case "tuple":
		keyword, undatedIsNewest := "items", d.dialect == undated && !d.sloppy
		if d.dialect == draft20 || undatedIsNewest {
			keyword = "prefixItems"
		}
		s = map[string]any{"type": "array", keyword: []any{d.schema(n.parts[0])}}
	case "object":
		properties, required := map[string]any{}, []string{}
		for i, name := range names("p", len(n.parts)) {
			properties[name] = d.schema(n.parts[i])
			if n.parts[i].required {
				required = append(required, name)
			}
		}
		s["properties"], s["additionalProperties"] = properties, n.open
		if len(required) > 0 || d.sloppy {
			s["required"] = d.list(required)
		}
	}
	if d.sloppy && d.IntN(4) == 0 {
		s["examples"] = "one"
	}
	if n.nullable {
		s = map[string]any{"anyOf": []any{map[string]any{"type": "null"}, s}}
	}
	if n.shared {
		name := fmt.Sprint("d", len(d.definitions))
		d.definitions[name] = s
		return map[string]any{"$ref": "#/definitions/" + name}
	}
	return s
}

// list may repeat a name.
func (d *drawer) list(all []string) []string {
	if d.sloppy && len(all) > 0 && d.IntN(3) == 0 {
		return append(all, all[0])
	}
	return all
}

func names(prefix string, n int) (all []string) {
	for i := range n {
		all = append(all, prefix+strconv.Itoa(i))
	}
	return all
}

func parse[T any](text string) (v T) {
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		panic(err)
	}
	return v
}

func (d *drawer) value(n *shape) any {
	if n.nullable && d.IntN(3) == 0 {
		return nil
	}
	switch n.kind {
	case "leaf":
		values := n.leaf.values
		if n.leaf.off != "" && d.IntN(2) == 0 {
			values, d.offFormat = n.leaf.off, true
		}
		return pick(d.Rand, parse[[]json.RawMessage](values)...)
	case "integer":
		return pick(d.Rand, 0, -7, 1<<53, 1<<53+1, 1<<60, d.Int64(), -d.Int64()>>d.IntN(63))
	case "number":
		return pick[any](d.Rand, 1.5, d.NormFloat64(), d.Int64())
	case "enum":
		return pick(d.Rand, names("s", n.symbols)...)
	case "array":
		return []any{d.value(n.parts[0]), d.value(n.parts[0])}[:d.IntN(3)]
	case "tuple":
		return []any{d.value(n.parts[0])}
	}
	object := map[string]any{}
	for i, name := range names("p", len(n.parts)) {
		if n.parts[i].required || d.IntN(3) > 0 {
			object[name] = d.value(n.parts[i])
		}
	}
	if n.open && d.IntN(2) == 0 {
		object[fmt.Sprint("p", len(n.parts))] = 7 // a later version may give this name a type
	}
	return object
}
