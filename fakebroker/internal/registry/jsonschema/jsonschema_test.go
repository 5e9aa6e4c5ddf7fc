package jsonschema

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	js "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// author writes schemas and values at random, from few words, so that they meet.
type author struct{ *rand.Rand }

func newAuthor(seed uint64) author { return author{rand.New(rand.NewPCG(seed, 9))} }

func (a author) pick(list ...string) string { return list[a.IntN(len(list))] }

func (a author) schemas(n, depth int) string {
	var list []string
	for range 1 + a.IntN(n) {
		list = append(list, a.schema(depth+1))
	}
	return "[" + strings.Join(list, ",") + "]"
}

func (a author) properties(depth int) string {
	var list []string
	for _, name := range []string{"a", "b", "ab"} {
		if a.IntN(2) == 0 {
			list = append(list, fmt.Sprintf("%q:%s", name, a.schema(depth+1)))
		}
	}
	return "{" + strings.Join(list, ",") + "}"
}

func (a author) schema(depth int) string {
	if depth > 3 || a.IntN(8) == 0 {
		return a.pick("true", "false", "{}", `{"type":"string"}`, `{"type":"integer"}`, `{"const":1}`, `{"enum":["x",2,null]}`)
	}
	var words []string
	for range 1 + a.IntN(3) {
		n := a.IntN(4)
		switch a.IntN(22) {
		case 0, 1, 2, 3:
			words = append(words, `"type":`+a.pick(`"object"`, `"object"`, `"array"`, `"string"`, `"number"`, `["integer","null"]`, `["string","object"]`))
		case 4, 5, 6:
			words = append(words, `"properties":`+a.properties(depth))
		case 7, 8:
			words = append(words, `"additionalProperties":`+a.pick("false", "true", a.schema(depth+1)))
		case 9:
			words = append(words, `"required":["`+a.pick("a", "b", "c")+`"]`)
		case 10:
			words = append(words, `"patternProperties":{"`+a.pick("^a", "b$")+`":`+a.schema(depth+1)+`}`)
		case 11:
			words = append(words, fmt.Sprintf(`"%s":%d`, a.pick("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"), n), `"type":"number"`)
		case 12:
			words = append(words, fmt.Sprintf(`"%s":%d`, a.pick("minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties", "minContains", "maxContains"), n))
		case 13:
			words = append(words, `"`+a.pick("anyOf", "oneOf", "allOf")+`":`+a.schemas(3, depth))
		case 14:
			words = append(words, `"oneOf":`+a.schemas(3, depth))
		case 15:
			words = append(words, `"items":`+a.schema(depth+1))
		case 16:
			words = append(words, `"prefixItems":`+a.schemas(2, depth), `"items":`+a.schema(depth+1))
		case 17:
			words = append(words, `"`+a.pick("not", "contains", "propertyNames")+`":`+a.schema(depth+1))
		case 18:
			words = append(words, `"if":`+a.schema(depth+1), `"then":`+a.schema(depth+1), `"else":`+a.schema(depth+1))
		case 19:
			words = append(words, a.pick(`"uniqueItems":true`, `"multipleOf":2`, `"multipleOf":1`, `"pattern":"x"`, `"dependentRequired":{"a":["b"]}`, `"dependentSchemas":{"a":`+a.schema(depth+1)+`}`))
		case 20:
			words = append(words, `"`+a.pick("unevaluatedProperties", "unevaluatedItems")+`":`+a.pick("false", a.schema(depth+1)))
		case 21:
			words = append(words, `"properties":{"a":{"$ref":"#"},"b":`+a.schema(depth+1)+`}`)
		}
	}
	return "{" + strings.Join(words, ",") + "}"
}

func (a author) value(depth int) string {
	if depth < 3 && a.IntN(2) == 0 {
		var list []string
		if a.IntN(3) == 0 {
			for range a.IntN(4) {
				list = append(list, a.value(depth+1))
			}
			return "[" + strings.Join(list, ",") + "]"
		}
		for _, name := range []string{"a", "b", "ab", "c"} {
			if a.IntN(2) == 0 {
				list = append(list, fmt.Sprintf("%q:%s", name, a.value(depth+1)))
			}
		}
		return "{" + strings.Join(list, ",") + "}"
	}
	return a.pick("null", "true", "0", "1", "2", "3", "1.5", `""`, `"x"`, `"xyz"`)
}

// changes are texts and what may stand instead: mostly what allows more, so that many pairs are compatible.
var changes = [][2]string{{"false", "true"}, {`{"const":1}`, `{"type":"integer"}`}, {`"integer"`, `"number"`}, {`{"type":"string"}`, "true"}, {`"required":["a"]`, `"required":[]`},
	{`"oneOf"`, `"anyOf"`}, {`"allOf"`, `"anyOf"`}, {`"anyOf"`, `"oneOf"`}, {":1", ":2"}, {":2", ":1"}, {":3", ":2"}, {"{}", "false"}, {`"uniqueItems":true`, `"uniqueItems":false`},
	{`["x",2,null]`, `["x",2,null,3]`}, {`"string"`, `["string","null"]`}, {`"a"`, `"b"`}, {"min", "max"}, {`"if"`, `"not"`}, {"true", `{"type":["object","null"]}`}}

// changed replaces a word or two of a schema.
func (a author) changed(text string) string {
	for range 8 {
		c := changes[a.IntN(len(changes))]
		if n := strings.Count(text, c[0]); n > 0 {
			parts := strings.SplitN(text, c[0], a.IntN(n)+2)
			last := len(parts) - 1
			text = strings.Join(parts[:last], c[0]) + c[1] + parts[last]
			if a.IntN(2) == 0 {
				return text
			}
		}
	}
	return text
}

// pairs is the usual number of random pairs of schemas.
const pairs = 60

// What is accepted as compatible never refuses a value that the old schema allowed.
func TestCompatibleSchemasTakeOldValues(t *testing.T) {
	accepted, valid := 0, 0
	seeds := wiretest.Seeds(t, pairs)
	for _, seed := range seeds {
		a := author{rand.New(rand.NewPCG(seed, 7))}
		const draft = `{"$schema":"https://json-schema.org/draft/2020-12/schema","$defs":{"x":true},"allOf":[`
		one := a.schema(0)
		two := a.changed(one)
		old, err := Parse(draft+one+"]}", nil)
		if err != nil {
			require.ErrorContains(t, err, "circle", one)
			continue
		}
		new, err := Parse(draft+two+"]}", nil)
		if err != nil || one == two || len(new.CanRead(old)) > 0 {
			continue
		}
		accepted++
		for range 40 {
			text := a.value(0)
			v, err := js.UnmarshalJSON(strings.NewReader(text))
			require.NoError(t, err)
			if old.root.Validate(v) == nil {
				valid++
				require.NoError(t, new.root.Validate(v), "seed %d: %s is valid for\n%s\nand not for\n%s", seed, text, one, two)
			}
		}
	}
	t.Logf("%d of %d changed schemas are compatible; %d values", accepted, len(seeds), valid)
	require.Greater(t, accepted, len(seeds)/20)
}

// The stored text of a schema is a schema with the same text. A schema that is accepted after another one takes its values.
func FuzzParse(f *testing.F) {
	for seed := range uint64(8) {
		a := author{rand.New(rand.NewPCG(seed, 8))}
		one := a.schema(1)
		f.Add(one, a.changed(one), a.value(0))
	}
	f.Add(`{"$schema":"https://json-schema.org/draft/2020-12/schema","$ref":"#/$defs/a","$defs":{"a":{"multipleOf":0.5}}}`, `{"maximum":1e3,"format":"date"}`, `1.5`)
	f.Fuzz(func(t *testing.T, one, two, value string) {
		old, err := Parse(one, nil)
		if err != nil {
			return
		}
		again, err := Parse(old.Canonical(), nil)
		require.NoError(t, err)
		require.Equal(t, old.Canonical(), again.Canonical())
		_, err = Parse(old.Normal(), nil)
		require.NoError(t, err)
		new, err := Parse(two, nil)
		if err != nil || len(new.CanRead(old)) > 0 {
			return
		}
		var plain any // its numbers are those of float64
		if json.Unmarshal([]byte(value), &plain) == nil && old.root.Validate(plain) == nil {
			require.NoError(t, new.root.Validate(plain))
		}
	})
}
