package registry_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// grammar makes random schemas. <x> stands for one of the texts under "x", and # for a new number. Below a depth only
// the first text of each is used. Names come from a few words, so that they shadow each other.
type grammar map[string][]string

func (g grammar) expand(r *rand.Rand, text string, depth int, counter *int) string {
	var out strings.Builder
	for text != "" {
		name, rest, _ := strings.Cut(text[1:], ">")
		switch choices := g[name]; {
		case text[0] == '#':
			*counter++
			out.WriteString(strconv.Itoa(*counter))
		case text[0] == '<' && choices != nil:
			if depth > 6 {
				choices = choices[:1]
			}
			out.WriteString(g.expand(r, choices[r.IntN(len(choices))], depth+1, counter))
			text = rest
			continue
		default:
			out.WriteByte(text[0])
		}
		text = text[1:]
	}
	return out.String()
}

var grammars = map[string]grammar{
	"AVRO": {
		"start":  {"<record>", "\ufeff// c\n<record>", "<type>"},
		"record": {`{"type":"record",<name>,"fields":[{"name":"a","type":<type><more>},{"name":"größe","type":<type><more>}]}`},
		"name":   {`"name":"T#"`, `"name":"x.T#"`, `"name":"T#","namespace":""`, `"name":"T#","namespace":"y","aliases":["T1","z.T"]`},
		"more":   {``, `,"aliases":["a"]`, `,"aliases":["größe","b"]`, `,"order":"IGNORE"`, `,"doc":"/* \u0001 */","x":[1.50]`},
		"type": {`"int"`, `<record>`, `["null",<record>]`, `{"type":"map","values":<type>}`, `"T1"`, `{"type":"fixed",<name>,"size":2}`,
			`{"type":"enum",<name>,"symbols":["A"]}`, `{"type":"bytes","logicalType":"decimal","precision":#,"scale":3}`},
	},
	"JSON": {
		"start":  {`{<word>,<word>}`, "\ufeff" + `{"$schema":"https://json-schema.org/draft/2020-12/schema",<word>,<word>,<word>}`},
		"schema": {`true`, `{<word>}`, `{<word>,<word>}`},
		"word": {`"type":"object"`, `"properties":{"a":{"$ref":"\u0023"},"b":<schema>}`, `"oneOf":[<schema>,<schema>]`, `"allOf":[<schema>]`,
			`"patternProperties":{"^(?!a)":<schema>,"b":<schema>}`, `"unevaluatedProperties":false`, `"unevaluatedItems":<schema>`,
			`"not":<schema>`, `"if":<schema>,"then":<schema>`, `"format":"date"`, `"enum":[#.0,"é"]`, `"contains":<schema>`,
			`"contentEncoding":"base64"`, `"dependencies":{"a":["b"],"b":<schema>}`},
	},
	"PROTOBUF": {
		"start": {`syntax = "proto3"; package p.<word>; import "confluent/meta.proto"; import "google/protobuf/any.proto"; <top> <top>`,
			`syntax = "proto3"; import "confluent/meta.proto"; import "google/protobuf/any.proto"; message <keyword> {}
				message M { <field> <field> .<keyword> k = #; }`},
		"word":    {"shop", "confluent", "google", "confluent.orders"},
		"keyword": {"string", "optional", "group"},
		"name":    {"M#", "M#", "confluent", "google"},
		"top": {`message <name> { <member> <member> }`, `service <name> { rpc Get(.google.protobuf.Any) returns (stream .google.protobuf.Any); }`,
			`enum <name> { option (.confluent.enum_meta).doc = "d"; V# = 0 [(.confluent.enum_value_meta).doc = "d"]; }`},
		"member": {`<field>`, `<field> <field>`, `message <name> { <member> }`, `option (.confluent.message_meta).tags = "t";`,
			`oneof o# { int32 f# = #; }`, `map<string, .google.protobuf.Any> f# = #;`},
		"field": {`.google.protobuf.Any f# = #;`, `string <name> = # [(.confluent.field_meta).tags = "PII"];`, `optional bytes f# = #;`},
	},
}

func TestEveryAcceptedSchemaIsReadBackAndFollowsItself(t *testing.T) {
	r, client := withClient(t, registry.Compatibility("FULL_TRANSITIVE"))
	for kind, g := range grammars {
		seeds, accepted := wiretest.Effort(t, 10, 500), 0
		for seed := range seeds {
			sent := g.expand(rand.New(rand.NewPCG(uint64(seed), 1)), "<start>", 0, new(int))
			subject, query := fmt.Sprint(kind, seed), []string{"", "?normalize=true"}[seed%2]
			status, response := call(r, "POST", "/subjects/"+subject+"/versions"+query, body(t, kind, sent))
			if status != http.StatusOK {
				require.Equal(t, http.StatusUnprocessableEntity, status, response)
				require.NotContains(t, response, "read it back", sent)
				continue
			}
			accepted++
			stored, err := client.Version(t.Context(), subject, "1")
			require.NoError(t, err)
			_, again := call(r, "POST", "/subjects/"+subject+"/versions"+query, body(t, kind, stored.Schema))
			require.Contains(t, again, `{"version":1,`, sent)
			for _, text := range []string{sent, stored.Schema} {
				_, verdict := call(r, "POST", "/compatibility/subjects/"+subject+"/versions?verbose=true", body(t, kind, text))
				require.Contains(t, verdict, `"is_compatible":true`, sent)
			}
			status, response = call(r, "GET", "/subjects/"+subject+"/versions/1?format=serialized", "")
			require.Equal(t, http.StatusOK, status, response)
			if kind != "PROTOBUF" || strings.Contains(sent, "message") {
				_, err = client.Newest(t.Context(), subject)
				require.NoError(t, err, sent)
			}
		}
		t.Logf("%s: %d of %d schemas were valid", kind, accepted, seeds)
		require.Greater(t, accepted, seeds/3, kind)
	}
}

func TestABodyIsReadInAnyEncodingOrRefusedByName(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t, cheap))
	clean := body(t, "AVRO", `{"type":"int","x":"ü"}`) + "\r\n"
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(clean)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for _, text := range []string{clean, "\ufeff" + clean, string(wide)} {
		_, response := call(r, "POST", "/subjects/s/versions", text)
		require.Contains(t, response, `{"version":1,`)
		require.Contains(t, response, `\"ü\"`)
	}
	status, response := call(r, "POST", "/subjects/s/versions", strings.Replace(clean, "ü", "\xfc", 1))
	require.Equal(t, http.StatusBadRequest, status)
	require.Contains(t, response, "not UTF-8")
}

// Confluent's registry sends at most 1,000 schemas at a time, whatever the limit of the request is.
func TestTheClientPagesThroughSchemas(t *testing.T) {
	capped, err := seam.Connect(serde.URL("http://registry"), serde.Transport(roundTripper(func(w http.ResponseWriter, q *http.Request) {
		offset, _ := strconv.Atoi(q.URL.Query().Get("offset"))
		page := []seam.Version{}
		for i := offset; i < min(offset+1000, 2500); i++ {
			page = append(page, seam.Version{Subject: strconv.Itoa(i), Schema: `"int"`})
		}
		require.NoError(t, json.NewEncoder(w).Encode(page))
	})))
	require.NoError(t, err)
	all, err := seam.Wrap(capped).Subjects(t.Context())
	require.NoError(t, err)
	require.Len(t, all, 2500)
}

type roundTripper http.HandlerFunc

func (h roundTripper) RoundTrip(q *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, q)
	return w.Result(), nil
}
