package mutants

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var module = os.DirFS("../../..")

func TestEveryEditAppliesOnce(t *testing.T) {
	files, err := Apply(module)
	require.NoError(t, err)
	var all strings.Builder
	for name, text := range files {
		_, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		all.WriteString(text)
	}
	names := All()
	for i, name := range names {
		require.Equal(t, i, slices.Index(names, name), "two mutants are called %q", name)
		require.True(t, strings.Contains(all.String(), fmt.Sprintf("mutantEnabled(%q)", name)), "%q has no switch", name)
	}
}

func TestOnlyTestsImportThisPackage(t *testing.T) {
	sources, err := readSources(module, "fakebroker")
	require.NoError(t, err)
	require.Contains(t, sources, "fakebroker/doc.go")
	for name, text := range sources {
		if !strings.HasPrefix(name, internal+"/mutants/") {
			require.False(t, strings.Contains(text, `/internal/mutants"`), "%s imports the mutants", name)
		}
	}
	_, err = fs.Stat(module, internal+"/mutants/overlaid.go")
	require.ErrorIs(t, err, fs.ErrNotExist, "this is a mutated copy of the module")
}

func TestEditsFollowTheirAnchors(t *testing.T) {
	sources := map[string]string{"a/a.go": "package a\n\nx := 1\n", "a/b/b.go": "package b\n\nf(x,\n\ty)\nx := 1\n"}
	out := map[string]string{}
	require.NoError(t, apply([]mutant{define("m", after("f(x, y)", "; g($on)"), before("f(x,", "h()"))}, sources, out))
	require.Equal(t, map[string]string{
		"a/b/b.go":             "package b\n\nh()\nf(x,\n\ty); g(mutantEnabled(\"m\"))\nx := 1\n",
		"a/b/mutant_switch.go": "package b\n" + sdkSwitchFile,
	}, out)

	for want, edits := range map[string][]edit{
		"`z` must occur once, and occurs 0 times":                            {after("z", "")},
		"`x := 1` must occur once, and occurs 2 times [a/a.go:3 a/b/b.go:5]": {after("x := 1", "")},
		`mutant "m" edits text that mutant "m" replaces`:                     {replace("f(x, y)", ""), after("f(", "")},
	} {
		require.ErrorContains(t, apply([]mutant{define("m", edits...)}, sources, out), want)
	}
}

func TestAMutantThatCannotBeEnabledIsAnError(t *testing.T) {
	require.ErrorContains(t, check("no such bug"), `there is no mutant "no such bug"`)
	if !overlaid {
		require.ErrorContains(t, check("marker twice"), "needs go test -overlay")
	}
}
