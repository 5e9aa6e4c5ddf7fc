//go:build explore

package examples

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// mainTypes has the main type of each package, and a limit for the functions that naming it compiles.
var mainTypes = map[string]int{
	"admin.Admin":                 150,
	"client.Client":               150,
	"consumer.Consumer":           510,
	"fakebroker/harness.Recorder": 540,
	"groupmember.Member":          150,
	"producer.Producer":           400,
	"txn.Session":                 540,
	"txn/stream.App":              680,
}

// Go compiles the methods of a generic type again in every package that can reach the type, even through private
// fields and the parameters of private methods. Users pay for that at each edit. If this test fails, find the new names
// in the output of
//
//	go tool nm $(go list -export -f '{{.Export}}' ./examples/shop)
//
// and hide their type behind an interface, like timeline.Map, turn the method into a function, or stop embedding a type
// with many methods in it.
//
// Each limit is at least twice the count of v0.3.0, so that only a large step fails. Add no trick that saves under 5 %
// of a user's build, as ".ci/run build-cost" measures it.
func TestUsersCompileFewFunctions(t *testing.T) {
	limits := map[string]int{"testdata/oneline": 100, "avro": 1900, "shop": 2930}
	overlay := map[string]string{}
	for typ, limit := range mainTypes {
		dir := "testdata/" + path.Base(typ)
		limits[dir] = limit
		overlay[dir+"/user.go"] = tempFile(t, packageThatNames(typ))
	}
	overlayJSON, err := json.Marshal(map[string]any{"Replace": overlay})
	require.NoError(t, err)

	// One call for all packages, because each call checks all their dependencies again.
	args := []string{"list", "-overlay", tempFile(t, overlayJSON), "-export", "-f", "{{.ImportPath}} {{.Export}}"}
	for dir := range limits {
		args = append(args, "./"+dir)
	}
	lines := strings.Split(goCommand(t, args...), "\n")
	require.Len(t, lines, len(limits))

	function := regexp.MustCompile(`(?m)\s[0-9a-f]+ [Tt] `)
	for _, line := range lines {
		importPath, archive, _ := strings.Cut(line, " ")
		_, dir, _ := strings.Cut(importPath, "/examples/")
		n := len(function.FindAllString(goCommand(t, "tool", "nm", archive), -1))
		t.Logf("%s compiles %d functions", dir, n)
		require.Positive(t, n, "the output of go tool nm has changed")
		if n >= limits[dir] {
			t.Errorf("%s compiles %d functions, and must stay under %d", dir, n, limits[dir])
		}
	}
}

// packageThatNames returns the source of a package that only names a type, such as "txn/stream.App".
func packageThatNames(typ string) []byte {
	const source = `package user
		import "github.com/ottla-kafka/ottla/%s"
		func Use(*%s) {}`
	dir, _, _ := strings.Cut(typ, ".")
	return fmt.Appendf(nil, source, dir, path.Base(typ))
}

func tempFile(t *testing.T, content []byte) string {
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, content, 0o600))
	return name
}

func goCommand(t *testing.T, args ...string) string {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, "go %s: %s", args[0], &stderr)
	return strings.TrimSpace(string(out))
}
