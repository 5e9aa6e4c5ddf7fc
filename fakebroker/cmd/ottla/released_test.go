package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

const (
	releasedDir = "../../testdata/released"
	restoreIt   = "restore it; see client/docs/compatibility.md"
)

func releasedList(t *testing.T, name string) []string {
	text, err := os.ReadFile(filepath.Join(releasedDir, name))
	require.NoError(t, err)
	require.NotEmpty(t, text)
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\r' || r == '\n' })
}

// commandLines returns each command, flag and argument of the parser, with the properties that scripts rely on.
func commandLines(t *testing.T) map[string][]string {
	parser, err := kong.New(&commandLine{}, kong.Name("ottla"))
	require.NoError(t, err)
	all := map[string][]string{}
	var visit func(name string, n *kong.Node)
	visit = func(name string, n *kong.Node) {
		all[name] = append([]string{"command"}, n.Aliases...)
		for _, child := range n.Children {
			visit(name+" "+child.Name, child)
		}
		for i, arg := range n.Positional {
			all[fmt.Sprintf("%s <%d>", name, i+1)] = propertiesOf(arg)
		}
		for from := n; from != nil; from = from.Parent {
			for _, f := range from.Flags {
				has := propertiesOf(f.Value)
				if f.Short != 0 {
					has = append(has, "-"+string(f.Short))
				}
				for _, alias := range f.Aliases {
					has = append(has, "--"+alias)
				}
				for _, env := range f.Envs {
					has = append(has, "$"+env)
				}
				all[name+" --"+f.Name] = has
			}
		}
	}
	visit("ottla", parser.Model.Node)
	return all
}

func propertiesOf(v *kong.Value) []string {
	has := []string{"value"}
	if v.IsBool() {
		has = []string{"switch"}
	}
	if !v.Required {
		has = append(has, "optional")
	}
	if v.IsCumulative() {
		has = append(has, "repeatable")
	}
	if v.Enum != "" {
		for _, value := range v.EnumSlice() {
			has = append(has, "="+value)
		}
	}
	return has
}

func TestWriteReleasedCommands(t *testing.T) {
	dir := os.Getenv("OTTLA_WRITE_RELEASED")
	if dir == "" {
		t.Skip("'.ci/compat' runs it")
	}
	var list []byte
	now := commandLines(t)
	for _, name := range slices.Sorted(maps.Keys(now)) {
		list = fmt.Appendf(list, "%s: %s\n", name, strings.Join(now[name], " "))
	}
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "lists"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "lists", "commands.txt"), list, 0o644))
}
