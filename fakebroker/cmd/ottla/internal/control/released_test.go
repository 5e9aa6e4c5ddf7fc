package control_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/control"
)

const releasedRoutes = "routes-control.txt"

// routeLines returns a line for each route, and one for each field and enum value of its request and its response.
func routeLines(t *testing.T) (lines []string) {
	status, document := serve(control.New(""), localRequest("GET", "/openapi.json", ""))
	require.Equal(t, http.StatusOK, status)

	for path := range member(document, "paths") {
		for method := range member(document, "paths", path) {
			route := strings.ToUpper(method) + " " + path
			operation := member(document, "paths", path, method)
			request := member(operation, "requestBody", "content", "application/json", "schema")
			response := member(operation, "responses", "200", "content", "application/json", "schema")
			lines = append(lines, route)
			lines = append(lines, fieldLines(route+" request", request)...)
			lines = append(lines, fieldLines(route+" response", response)...)
		}
	}
	slices.Sort(lines)
	return lines
}

// member returns an object within an object, or nil.
func member(object fields, path ...string) fields {
	for _, name := range path {
		object, _ = object[name].(fields)
	}
	return object
}

func fieldLines(prefix string, schema fields) (lines []string) {
	if items := member(schema, "items"); items != nil {
		return fieldLines(prefix+"[]", items)
	}

	values, _ := schema["enum"].([]any)
	for _, value := range values {
		lines = append(lines, fmt.Sprint(prefix, "=", value))
	}
	for name := range member(schema, "properties") {
		field := member(schema, "properties", name)
		lines = append(lines, fmt.Sprint(prefix, ".", name, " ", field["type"]))
		lines = append(lines, fieldLines(prefix+"."+name, field)...)
	}
	return lines
}

// .ci/compat compares only the document with that of the last release.
func TestEachRouteOfTheDocumentIsServed(t *testing.T) {
	api := control.New("") // without a cluster no call has an effect
	lines := routeLines(t)
	require.NotEmpty(t, lines)
	for _, line := range lines {
		words := strings.Fields(line)
		if len(words) > 2 { // a field
			continue
		}
		status, _ := serve(api, localRequest(words[0], words[1], "{}"))
		if status == http.StatusNotFound || status == http.StatusMethodNotAllowed {
			t.Errorf("'%s' has status %d", line, status)
		}
	}
}

func TestWriteReleasedControlRoutes(t *testing.T) {
	dir := os.Getenv("OTTLA_WRITE_RELEASED")
	if dir == "" {
		t.Skip("'.ci/compat' runs it")
	}
	list := strings.Join(routeLines(t), "\n") + "\n"
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "lists"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "lists", releasedRoutes), []byte(list), 0o644))
}
