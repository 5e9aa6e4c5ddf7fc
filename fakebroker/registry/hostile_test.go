package registry_test

import (
	"encoding/json"
	"io"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// body is a request with a schema.
func body(t testing.TB, kind, schema string) string {
	b, err := json.Marshal(map[string]string{"schemaType": kind, "schema": schema})
	require.NoError(t, err)
	return string(b)
}

// Schemas that would exhaust time or memory are refused, and the registry keeps working.
func TestHostileSchemas(t *testing.T) {
	info, _ := debug.ReadBuildInfo()
	raced := slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
	r := registry.Start(t, fakebroker.Start(t, cheap))
	deep := func(open, core, shut string) string {
		return strings.Repeat(open, 10_000) + core + strings.Repeat(shut, 10_000)
	}
	for _, c := range []struct{ kind, schema, problem string }{
		{"AVRO", deep(`{"type":"array","items":`, `"int"`, `}`), "nested more than 500 levels deep"},
		{"JSON", deep(`{"items":`, `{}`, `}`), "nested more than 500 levels deep"},
		{"PROTOBUF", `syntax = "proto3";` + deep(`message M {`, ``, `}`), "nested more than 100 levels deep"},
		{"PROTOBUF", `syntax = "proto3";` + deep(`message M { /* } */`, ``, `}`), "nested more than 100 levels deep"},
		{"AVRO", `["null"` + strings.Repeat(`,"null"`, 100_000) + `]`, "more than 100000 values"},
		{"JSON", `{"$ref":"#/definitions/a","definitions":{"a":{"$ref":"#/definitions/b"},"b":{"$ref":"#/definitions/a"}}}`, "in a circle"},
		{"PROTOBUF", `syntax = "proto3";` + strings.Repeat(`message M {}`, 200_000), "42209"},
		{"PROTOBUF", `syntax = "proto3";` + strings.Repeat(`message M{}`, 80_000), "more than 60000 words"},
		{"PROTOBUF", `syntax = "proto3";` + strings.Repeat(`message M{}`, 14_000), "already defined"},
		{"PROTOBUF", strings.Repeat("IgAiACIA", 100_000), "more than 256 KiB"}, // empty messages
		{"JSON", `{"allOf":[` + strings.Repeat(`{"maximum":1e999999},`, 100) + `{}]}`, "exponent"},
	} {
		var before, after runtime.MemStats
		request, began := body(t, c.kind, c.schema), time.Now()
		runtime.ReadMemStats(&before)
		status, answer := call(r, "POST", "/subjects/s/versions", request)
		runtime.ReadMemStats(&after)
		t.Logf("%s, %s: %v, %d MB", c.kind, c.problem, time.Since(began), (after.TotalAlloc-before.TotalAlloc)>>20)
		if !raced { // the race detector allocates more; the plain run holds this limit
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(64<<20))
		}
		require.Equal(t, http.StatusUnprocessableEntity, status)
		require.Contains(t, answer, c.problem)
	}
	status, _ := call(r, "POST", "/subjects/s/versions", body(t, "AVRO", `"string"`))
	require.Equal(t, http.StatusOK, status)
}

// A request that is too large gets its response over a real connection, too, and is not kept in memory.
func TestTooLarge(t *testing.T) {
	wiretest.LongTest(t)
	r := registry.Start(t, fakebroker.Start(t, cheap))
	var before, after runtime.MemStats
	large := strings.Repeat("x", 20<<20)
	runtime.ReadMemStats(&before)
	res, err := http.Post(r.URL+"/subjects/s/versions", "application/json", io.MultiReader(strings.NewReader(`{"schema":"`), strings.NewReader(large)))
	require.NoError(t, err)
	res.Body.Close()
	require.Equal(t, http.StatusUnprocessableEntity, res.StatusCode)
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(64<<20))

	status, answer := call(r, "POST", "/subjects/s/versions", body(t, "AVRO", `{"type":"record","name":"R","fields":[],"doc":"`+strings.Repeat("x", 1<<20)+`"}`))
	require.Equal(t, http.StatusUnprocessableEntity, status)
	require.Contains(t, answer, `"error_code":42209`)
}
