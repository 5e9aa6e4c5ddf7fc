package manual

import (
	"go/doc/comment"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// docLinks finds [Name] and [Type.Member] in a comment, but not an index or a type argument.
var docLinks = regexp.MustCompile(`[ (]\[\*?([A-Z]\w*)(?:\.([A-Z]\w*))?\]`)

func TestPackageCommentsLinkTheirMainNames(t *testing.T) {
	l, err := loadLibrary()
	require.NoError(t, err)
	for _, dir := range strings.Fields(`admin client client/sasl client/serde consumer fakebroker fakebroker/fault
		groupmember producer txn txn/journal txn/stream`) {
		pkg := l.byName[path.Base(dir)]
		comment, _, _ := strings.Cut(readFile(t, dir+"/doc.go"), "\npackage ")

		var names []string
		for _, link := range docLinks.FindAllStringSubmatch(comment, -1) {
			object := pkg.Scope().Lookup(link[1])
			if object != nil && link[2] != "" {
				object, _, _ = types.LookupFieldOrMethod(object.Type(), true, pkg, link[2])
			}
			assert.NotNil(t, object, "%s/doc.go: there is no%s", dir, link[0])
			names = append(names, link[1]+"."+link[2])
		}
		slices.Sort(names)
		assert.GreaterOrEqual(t, len(slices.Compact(names)), 10, "the names that %s/doc.go links", dir)
	}
}

// usedInComments is what the examples of the package comments leave to their reader.
const usedInComments = `
var (
	name, password string
	payment, entry []byte
	invoice        func([]byte) []byte
	bill           func(ctx context.Context, key, value []byte) error
	newServer      func(string) http.Handler
)
`

func TestGoBlocksOfPackageCommentsCompile(t *testing.T) {
	l, err := loadLibrary()
	require.NoError(t, err)
	for _, dir := range strings.Fields("admin client consumer fakebroker producer txn") {
		file, err := parser.ParseFile(token.NewFileSet(), "", readFile(t, dir+"/doc.go"), parser.ParseComments)
		require.NoError(t, err)
		checked := 0
		for _, part := range new(comment.Parser).Parse(file.Doc.Text()).Content {
			code, ok := part.(*comment.Code)
			if !ok || !strings.Contains(code.Text, "(") || strings.Contains(code.Text, "   ") { // the last is a table
				continue
			}
			checked++
			assert.Empty(t, l.check(dir+"/doc.go", block{line: 1, code: code.Text, declared: usedInComments}), code.Text)
		}
		assert.NotZero(t, checked, dir)
	}
}

func TestTheIndexHasTheImportPaths(t *testing.T) {
	_, table, found := strings.Cut(readPage(t, indexPage).prose, "\n## Packages\n")
	require.True(t, found)
	table, _, _ = strings.Cut(table, "\n## ")
	require.Contains(t, table, "`"+modulePath+"/`")

	otherModules := []string{"client/otelkafka", "client/promkafka", "txn/stream/pebblestore"}
	inNoBlock := []string{"fakebroker/gssapi", "fakebroker/oidc", "wire/wiretest"} // promised, but no page has code with them
	listed := matches(t, "`([a-z/]+)`", table)
	assert.ElementsMatch(t, slices.Concat(ours, otherModules, inNoBlock), listed)
}
