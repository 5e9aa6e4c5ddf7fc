package jsonschema

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func mustParse(t *testing.T, text string) *Schema {
	s, err := Parse(text, nil)
	require.NoError(t, err)
	return s
}

// repeat joins n copies of a text, with # replaced by the number of each.
func repeat(n int, text string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i))
	}
	return strings.Join(list, ",")
}

const event = `{"type":"object","required":["kind"],"properties":{"kind":{"const":"k#"},"n":{"type":"integer"}}}`

func TestStepsGrowLinearly(t *testing.T) {
	list := func(keyword, item string, n int) string { return `{"` + keyword + `":[` + repeat(n, item) + `]}` }
	wider := strings.Replace(event, "integer", "number", 1)
	for name, c := range map[string]struct {
		old, new func(n int) string
		rule     string
	}{
		"one more branch":    {func(n int) string { return list("oneOf", event, n) }, func(n int) string { return list("oneOf", event, n+1) }, ""},
		"every branch wider": {func(n int) string { return list("oneOf", event, n) }, func(n int) string { return list("oneOf", wider, n) }, ""},
		"anyOf to oneOf":     {func(n int) string { return list("anyOf", event, n) }, func(n int) string { return list("oneOf", event, n) }, ""},
		"one more constant":  {func(n int) string { return list("oneOf", `{"const":#}`, n) }, func(n int) string { return list("oneOf", `{"const":#}`, n+1) }, ""},
		"one value less":     {func(n int) string { return list("enum", `"s#"`, n+1) }, func(n int) string { return list("enum", `"s#"`, n) }, "ENUM_ARRAY_NARROWED"},
	} {
		var steps [2]int
		for i, n := range []int{10, 100} {
			found, took := compare(mustParse(t, c.old(n)).root, mustParse(t, c.new(n)).root, maxSteps)
			if steps[i] = took; c.rule == "" {
				require.Empty(t, found, name)
			} else {
				require.Equal(t, c.rule, found[0].Rule, name)
			}
		}
		require.LessOrEqual(t, steps[1], 15*steps[0], name)
	}
	found := mustParse(t, list("oneOf", event, 100)).CanRead(mustParse(t, list("oneOf", event, 101)))
	require.Contains(t, found[0].Text, `"k100"`, "the reason names the branch that is gone")
}

func TestTheLimitOfStepsEndsAComparison(t *testing.T) {
	// Each of 30 independent choices doubles the number of cases.
	old := mustParse(t, `{"type":"object","allOf":[`+repeat(30, `{"anyOf":[{"required":["a#"]},{"required":["b#"]}]}`)+`]}`)
	found, steps := compare(old.root, mustParse(t, `{"anyOf":[{"required":["a29"],"title":"x","type":"object"},{"required":["b29"],"type":"object"}]}`).root, 2000)
	require.Equal(t, "TOO_COMPLEX", found[0].Rule)
	require.Less(t, steps, 2100)
}

func TestADescriptionChangesNothing(t *testing.T) {
	const draft = `{"$schema":"https://json-schema.org/draft/2020-12/schema","description":"one",`
	texts := []string{
		`"allOf":[{"patternProperties":{"^x":true}}],"unevaluatedProperties":false}`,
		`"allOf":[{"properties":{"a":{"pattern":"^(?!x)","format":"date"},"b":{"$ref":"#"}}}],"unevaluatedProperties":false}`,
		`"anyOf":[{"prefixItems":[{"enum":[1.0]}]},true],"unevaluatedItems":false}`,
	}
	for _, seed := range wiretest.Seeds(t, pairs) {
		texts = append(texts, `"allOf":[`+newAuthor(seed).schema(0)+`]}`)
	}
	for _, text := range texts {
		old, err := Parse(draft+text, nil)
		if err != nil {
			require.ErrorContains(t, err, "circle", text)
			continue
		}
		require.Empty(t, mustParse(t, strings.Replace(old.Normal(), `"one"`, `"two"`, 1)).CanRead(old), text)
	}
}

// The generator of TestCompatibleSchemasTakeOldValues seldom makes branches with a discriminator.
func TestCompatibleSchemasWithBranchesTakeOldValues(t *testing.T) {
	accepted := 0
	n := 2 * wiretest.Amount(t, pairs)
	for seed := range uint64(n) {
		a := newAuthor(seed)
		branch := func() string {
			return "{" + a.pick(`"type":"object",`, `"type":"object",`, "") + a.pick(`"required":["a"],`, `"required":["a"],`, "") +
				`"properties":{"a":` + a.pick(`{"const":1}`, `{"const":2}`, `{"enum":[3]}`, `{"enum":[0,1]}`, `true`) +
				`,"b":` + a.pick("true", `{"type":"integer"}`, `{"type":"number"}`) + "}}"
		}
		kept := branch() + "," + branch()
		schema := func(more string) string { return `{"` + a.pick("oneOf", "oneOf", "anyOf") + `":[` + kept + more + "]}" }
		one, two := schema(a.pick("", ","+branch())), schema(","+branch())
		old, new := mustParse(t, one), mustParse(t, two)
		if len(new.CanRead(old)) > 0 {
			continue
		}
		accepted++
		values := []string{`null`, `{}`, `{"b":1}`, `{"b":1.5}`, `{"b":"x"}`}
		for _, b := range []string{"1", "1.5", `"x"`} {
			values = append(values, strings.Split(strings.ReplaceAll(repeat(5, `{"a":#,"b":`+b+`}`), "},", "} "), " ")...)
		}
		for _, value := range values {
			if _, err := old.JSON([]byte(value)); err == nil {
				_, err = new.JSON([]byte(value))
				require.NoError(t, err, "%s is valid for\n%s\nand not for\n%s", value, one, two)
			}
		}
	}
	require.Greater(t, accepted, n/10)
}
