//go:build explore

package examples

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Go compiles the methods of a generic type again in every package that can reach the type, even through private
// fields. Users pay for that at each edit. If this test fails, find the new names in the output of
//
//	go tool nm $(go list -export -f '{{.Export}}' ./examples/shop)
//
// and hide their type behind an interface, like timeline.Map, or stop embedding a type with many methods in it.
func TestUsersCompileFewFunctions(t *testing.T) {
	function := regexp.MustCompile(`(?m)\s[0-9a-f]+ [Tt] `)
	for dir, limit := range map[string]int{"./testdata/oneline": 100, "./shop": 4000} {
		archive := goCommand(t, "list", "-export", "-f", "{{.Export}}", dir)
		n := len(function.FindAllString(goCommand(t, "tool", "nm", archive), -1))
		t.Logf("%s compiles %d functions", dir, n)
		require.Positive(t, n, "the output of go tool nm has changed")
		require.Less(t, n, limit, "functions that %s compiles", dir)
	}
}

func goCommand(t *testing.T, args ...string) string {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, "go %s: %s", args[0], &stderr)
	return strings.TrimSpace(string(out))
}
