package archtest

import (
	"go/ast"
	"go/parser"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const serverDir = "fakebroker/internal/server"

// serverParts are the packages of the broker's server, lowest first. Each may import only those before it. The last
// one is server itself, so no part can hold a *server.Broker.
var serverParts = []string{"/async", "/errresp", "/sequences", "/cluster", "/lifecycle", "/replicas", "/txnmarker", "/coordinators",
	"/request", "/authz", "/fetch", "/sharefetch", "/api", ""}

func TestServerPartsImportLowerParts(t *testing.T) {
	seen := map[string]bool{}
	walk(t, func(dir, name string) {
		if !within(dir, []string{serverDir}) {
			return
		}
		part := strings.TrimPrefix(dir, serverDir)
		seen[part] = true
		require.Contains(t, serverParts, part, "give %s its place in serverParts", dir)
		lower := serverParts[:slices.Index(serverParts, part)]
		f, _ := parseFile(t, dir, name, parser.ImportsOnly)
		for _, i := range f.Imports {
			if to, ok := serverPartOf(i); ok && !slices.Contains(lower, to) {
				t.Errorf("%s/%s may not import %s: pass what it needs as an option", dir, name, serverDir+to)
			}
		}
	})
	require.Len(t, seen, len(serverParts), "serverParts lists a package that does not exist")
}

func serverPartOf(i *ast.ImportSpec) (part string, ok bool) {
	dir, _ := ours(strings.Trim(i.Path.Value, `"`))
	return strings.TrimPrefix(dir, serverDir), within(dir, []string{serverDir})
}
