package registry_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// repeat joins n copies of a text, with # replaced by the number of each, from 1.
func repeat(n int, text, separator string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i+1))
	}
	return strings.Join(list, separator)
}

func allocatedBytes(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestMemoryGrowsLinearlyWithTheSchema(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t, cheap))
	for name, c := range map[string]struct{ kind, around, item, separator string }{
		"avro-symbols":   {"AVRO", `{"type":"enum","name":"E","symbols":[%s]}`, `"S#"`, ","},
		"avro-fields":    {"AVRO", `{"type":"record","name":"R","fields":[%s]}`, `{"name":"f#","type":"int","default":0}`, ","},
		"json-enum":      {"JSON", `{"enum":[%s]}`, `"s#"`, ","},
		"json-fields":    {"JSON", `{"additionalProperties":false,"properties":{%s}}`, `"f#":{"type":"integer"}`, ","},
		"json-branches":  {"JSON", `{"oneOf":[%s]}`, `{"type":"object","required":["k"],"properties":{"k":{"const":#}}}`, ","},
		"proto-fields":   {"PROTOBUF", `syntax = "proto3"; message M { %s }`, `int32 f# = #;`, " "},
		"proto-values":   {"PROTOBUF", `syntax = "proto3"; enum E { NONE = 0; %s }`, `V# = #;`, " "},
		"proto-messages": {"PROTOBUF", `syntax = "proto3"; %s`, `message M# {}`, " "},
	} {
		cost := func(n int) uint64 {
			subject := fmt.Sprint(name, n)
			register(t, r, subject, c.kind, fmt.Sprintf(c.around, repeat(n, c.item, c.separator)))
			next := fmt.Sprintf(c.around, repeat(n+1, c.item, c.separator))
			return allocatedBytes(func() { register(t, r, subject, c.kind, next) })
		}
		n := wiretest.Effort(t, 20, 200)
		small, large := cost(n), cost(10*n)
		t.Logf("%s: %d and %d items take %d and %d KiB", name, n, 10*n, small>>10, large>>10)
		require.Less(t, large, 15*small, name)
	}
}

// Each limit of doc.go, just below and far above.
// In virtual time, the timeout of a write does not depend on how fast the machine parses a large schema.
func TestLimits(t *testing.T) { synctest.Test(t, checkLimits) }

func checkLimits(t *testing.T) {
	cl, err := client.New(client.Cluster(fakebroker.Start(t, cheap)))
	require.NoError(t, err)
	defer cl.Close()
	r, err := registry.New(t.Context(), cl)
	require.NoError(t, err)
	defer r.Close()

	nest := func(n int, open, core, shut string) string {
		return strings.Repeat(open, n) + core + strings.Repeat(shut, n)
	}
	for i, c := range []struct {
		kind        string
		below       int
		slow        bool
		schema      func(n int) string
		refusedWith string
	}{
		{"JSON", 500, false, func(n int) string { return `{"default":` + nest(n, "[", "", "]") + `}` }, "500 levels"},
		{"JSON", 400, false, func(n int) string { return `{"maximum":` + strings.Repeat("9", n) + `}` }, "400 digits"},
		{"PROTOBUF", 31, false, func(n int) string { return nest(n, "message M {", "", "}") }, "100 levels"},
		{"AVRO", 1_000_000, true, func(n int) string { return `{"type":"int","x":"` + strings.Repeat("x", n) + `"}` }, "42209"},
		{"AVRO", 99_990, true, func(n int) string { return `{"type":"int","x":[` + repeat(n, "0", ",") + `]}` }, "100000 values"},
		{"JSON", 19_998, true, func(n int) string { return `{"properties":{` + repeat(n, `"#":{}`, ",") + `}}` }, "limit is 20000"},
		{"PROTOBUF", 11_990, true, func(n int) string { return `syntax="proto3";message M{` + repeat(n, "bool f#=#;", "") + `}` }, "60000 words"},
		{"PROTOBUF", 190_000, true, func(n int) string {
			b, err := proto.Marshal(&descriptorpb.FileDescriptorProto{Options: &descriptorpb.FileOptions{GoPackage: new(strings.Repeat("x", n))}})
			require.NoError(t, err)
			return base64.StdEncoding.EncodeToString(b)
		}, "256 KiB"},
	} {
		if c.slow && !wiretest.Effort(t, false, true) {
			continue
		}
		register(t, r, fmt.Sprint("s", i), c.kind, c.schema(c.below))
		request := body(t, c.kind, c.schema(4*c.below))
		require.Less(t, allocatedBytes(func() {
			status, response := call(r, "POST", "/subjects/s/versions", request)
			require.Equal(t, http.StatusUnprocessableEntity, status, response)
			require.Contains(t, response, c.refusedWith)
		}), uint64(64<<20))
	}
}

func TestTheLargestSchemaAndRequestAreTaken(t *testing.T) {
	if !wiretest.Effort(t, false, true) {
		t.Skip("too large for the quick run; the part full sets OTTLA_EFFORT=full")
	}
	r := registry.Start(t, fakebroker.Start(t, cheap))
	// Blanks are not stored, so the limit of the topic's records does not apply.
	pad := func(text string, size int) string { return text + strings.Repeat(" ", size-len(text)) }
	for _, c := range []struct {
		request string
		status  int
		says    string
	}{
		{body(t, "AVRO", pad(`"int"`, 2<<20)), http.StatusOK, `"id":1`},
		{body(t, "AVRO", pad(`"int"`, 2<<20+1)), http.StatusUnprocessableEntity, "2097152"},
		{pad(body(t, "AVRO", `"int"`), 8<<20), http.StatusOK, `"id":1`},
		{pad(body(t, "AVRO", `"int"`), 8<<20+1), http.StatusUnprocessableEntity, "8388608"},
		{pad(body(t, "AVRO", `"int"`), 64<<20), http.StatusUnprocessableEntity, "8388608"},
	} {
		most := 128 << 20
		if len(c.request) > 8<<20 {
			most = 1 << 20 // it is refused unread
		}
		require.Less(t, allocatedBytes(func() {
			status, response := call(r, "POST", "/subjects/s/versions", c.request)
			require.Equal(t, c.status, status, response)
			require.Contains(t, response, c.says)
		}), uint64(most), "%d bytes", len(c.request))
	}
}

func TestAChainOfReferencesEndsAtOneHundred(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t, cheap))
	register(t, r, "s0", "JSON", `true`)
	for i := 1; i <= 101; i++ {
		status, response := call(r, "POST", fmt.Sprintf("/subjects/s%d/versions", i),
			fmt.Sprintf(`{"schemaType":"JSON","schema":"true","references":[{"name":"r","subject":"s%d","version":1}]}`, i-1))
		require.Equal(t, i <= 100, status == http.StatusOK, response)
		require.Equal(t, i > 100, strings.Contains(response, "more than 100 levels"))
	}
}

func TestReferencesAreLimitedInNumberAndSize(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t, cheap))
	register(t, r, "small", "JSON", `true`)
	register(t, r, "large", "JSON", `{"title":"`+strings.Repeat("x", 100<<10)+`"}`)
	for subject, below := range map[string]int{"small": 1000, "large": 40} {
		for _, n := range []int{below, 10 * below} {
			status, response := call(r, "POST", "/subjects/to-"+subject+"/versions", `{"schemaType":"JSON","schema":"true","references":[`+
				repeat(n, `{"name":"r#","subject":"`+subject+`","version":1}`, ",")+`]}`)
			require.Equal(t, n == below, status == http.StatusOK, "%d of %s", n, subject)
			require.Equal(t, n > below, strings.Contains(response, "more than 1000 schemas or 4 MiB"))
		}
	}
}
