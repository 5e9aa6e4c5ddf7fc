package console

import (
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleasedConsoleRoutesStay(t *testing.T) {
	list, err := os.ReadFile("../testdata/released/routes-console.txt")
	require.NoError(t, err)
	require.NotEmpty(t, list)
	mux, wildcard := new(Console).routes(), regexp.MustCompile(`\{[\w.]+\}`)
	for line := range strings.Lines(string(list)) {
		route := wildcard.ReplaceAllString(strings.TrimSpace(line), "{}")
		method, path, _ := strings.Cut(strings.NewReplacer("{}", "1", "{$}", "").Replace(route), " ")
		_, pattern := mux.Handler(httptest.NewRequest(method, path, nil))
		if wildcard.ReplaceAllString(pattern, "{}") != route {
			t.Errorf("the console's route '%s' was released and is gone: "+
				"restore it; see client/docs/compatibility.md", route)
		}
	}
}
