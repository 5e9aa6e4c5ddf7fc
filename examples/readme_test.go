package examples

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
)

func readme(t *testing.T) string {
	text, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	return string(text)
}

// Every Go block of the README stands, line for line, in one of the examples, which are compiled and run.
func TestReadmeCodeIsExampleCode(t *testing.T) {
	var all strings.Builder
	files, err := filepath.Glob("*/*.go")
	require.NoError(t, err)
	for _, f := range files {
		text, err := os.ReadFile(f)
		require.NoError(t, err)
		all.WriteString(flat(string(text)))
	}
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readme(t), -1)
	require.GreaterOrEqual(t, len(blocks), 4)
	for _, b := range blocks {
		require.Contains(t, all.String(), flat(b[1]))
	}
}

// flat takes the indentation away.
func flat(code string) string {
	var lines strings.Builder
	for line := range strings.Lines(code) {
		if line = strings.TrimSpace(line); line != "" {
			lines.WriteString(line + "\n")
		}
	}
	return lines.String()
}

// The page lists the versions that package wire knows, and those that a started broker serves.
func TestRequestsPage(t *testing.T) {
	cl, err := client.New(client.Cluster(fakebroker.Start(t)))
	require.NoError(t, err)
	defer cl.Close()
	adm := admin.New(cl)
	cluster, err := adm.DescribeCluster(t.Context())
	require.NoError(t, err)
	rows, err := adm.APIVersions(t.Context(), cluster.Brokers[0].ID)
	require.NoError(t, err)
	served := map[wire.Key]string{}
	for _, r := range rows {
		served[r.Key] = fmt.Sprintf("%d–%d", r.Min, r.Max)
	}
	page := strings.Builder{}
	fmt.Fprintf(&page, "# Requests\n\nThe broker handles %d kinds of requests:\n\n| request | versions |\n|---|---|\n", len(served))
	var rest strings.Builder
	for k := wire.Key(0); k < wire.Keys; k++ {
		if served[k] != "" {
			fmt.Fprintf(&page, "| %s | %s |\n", k, served[k])
		} else if first, last, ok := wire.Versions(k); ok {
			fmt.Fprintf(&rest, "| %s | %d–%d |\n", k, first, last)
		}
	}
	page.WriteString("\nPackage wire also encodes and decodes these, which only controller listeners handle:\n\n| request | versions |\n|---|---|\n" + rest.String())
	const file = "../fakebroker/REQUESTS.md"
	if os.Getenv("OTTLA_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(page.String()), 0o644))
	}
	now, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, page.String(), string(now), "run: OTTLA_UPDATE=1 go test ./examples -run Page")
}

// Every name of this repository that the README uses in its text and tables is exported, every key is a key, and every link
// leads somewhere.
func TestReadmeNamesExist(t *testing.T) {
	text := regexp.MustCompile("(?s)```.*?```").ReplaceAllString(readme(t), "")
	names, packages := map[string]bool{}, map[string]bool{}
	for _, pkg := range []string{"admin", "client", "client/sasl", "consumer", "fakebroker", "fakebroker/fault", "fakebroker/harness", "groupmember", "producer", "txn"} {
		packages[filepath.Base(pkg)] = true
		files, err := filepath.Glob("../" + pkg + "/*.go")
		require.NoError(t, err)
		for _, f := range files {
			if !strings.HasSuffix(f, "_test.go") {
				exported(t, f, filepath.Base(pkg), names)
			}
		}
	}
	var keys strings.Builder
	pages, err := filepath.Glob("../*/KEYS.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		keys.Write(text)
	}
	for _, code := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(text, -1) {
		for _, name := range regexp.MustCompile(`\b[a-z]+\.[A-Z]\w*`).FindAllString(code[1], -1) {
			pkg, _, _ := strings.Cut(name, ".")
			require.True(t, names[name] || !packages[pkg], "README: there is no %s", name)
		}
		if key := code[1]; regexp.MustCompile(`^[a-z]+(\.[a-z]+)+$`).MatchString(key) {
			require.Contains(t, keys.String(), "`"+key+"`", "README: there is no such key")
		}
	}
	for _, link := range regexp.MustCompile(`\]\(([^)]+)\)`).FindAllStringSubmatch(text, -1) {
		if !strings.Contains(link[1], "://") {
			file, _, _ := strings.Cut(link[1], "#")
			_, err := os.Stat("../" + file)
			require.NoError(t, err, "README: a link leads nowhere")
		}
	}
}

// exported adds the exported names that a file declares at its top, as pkg.Name.
func exported(t *testing.T, file, pkg string, names map[string]bool) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	for _, d := range parsed.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil {
				names[pkg+"."+d.Name.Name] = true
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names[pkg+"."+spec.Name.Name] = true
				case *ast.ValueSpec:
					for _, n := range spec.Names {
						names[pkg+"."+n.Name] = true
					}
				}
			}
		}
	}
}
