package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTopPackagesImportDownwards(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || within(s.dir, unrestricted) {
			continue // tests may import any package
		}
		from := topPackage(s.dir)
		allowed, known := topImports[from]
		if !known {
			t.Errorf("%s: %q is not in topImports", &s, from)
			continue
		}
		for _, i := range s.imports {
			if dir, ok := ours(i); ok && topPackage(dir) != from && !slices.Contains(allowed, topPackage(dir)) {
				t.Errorf("%s: %s may not import %s", &s, from, dir)
			}
		}
	}
}

func TestBrokerPackagesImportLowerLayers(t *testing.T) {
	const internal = "fakebroker/internal/"
	height := map[string]int{}
	for i, layer := range brokerLayers {
		for _, p := range layer {
			height[p] = i
		}
	}
	for _, s := range sources(t) {
		if within(s.dir, brokerShared) && !s.test {
			for _, i := range s.imports {
				if dir, _ := ours(i); topPackage(dir) == "fakebroker" && dir != s.dir {
					t.Errorf("%s: %s may not import %s", &s, s.dir, dir)
				}
			}
		}
		rest, ok := strings.CutPrefix(s.dir, internal)
		if !ok || within(s.dir, unrestricted) { // not a part of the broker, so it has no layer
			continue
		}
		from := topPackage(rest)
		if _, known := height[from]; !known {
			t.Errorf("%s: package %s is not in brokerLayers", &s, from)
			continue
		}
		if s.test {
			continue
		}
		for _, i := range s.imports {
			dir, _ := ours(i)
			rest, ok := strings.CutPrefix(dir, internal)
			if !ok {
				if dir != "" && topPackage(dir) == "fakebroker" && !within(dir, brokerShared) {
					t.Errorf("%s: %s may not import %s, which is above it", &s, from, dir)
				}
				continue
			}
			if to := topPackage(rest); within(dir, unrestricted) || to != from && (height[to] >= height[from] || slices.Contains(forbiddenImports[from], to)) {
				t.Errorf("%s: %s may not import %s", &s, from, to)
			}
		}
	}
}

func TestTopLevelIsClosed(t *testing.T) {
	entries, err := os.ReadDir(root(t))
	require.NoError(t, err)
	for _, e := range entries {
		if e.Name() != ".git" && !slices.Contains(topLevel, e.Name()) {
			t.Errorf("%s does not belong at the top level", e.Name())
		}
	}
}

// testHelp returns the internal packages that only tests import. They may use the modules that tests use.
func testHelp(all []source) []string {
	byProgram, help := map[string]bool{}, []string{}
	for _, s := range all {
		for _, i := range s.imports {
			if dir, ok := ours(i); ok && !s.test {
				byProgram[dir] = true
			}
		}
	}
	for _, s := range all {
		if strings.Contains(s.dir, "/internal/") && !byProgram[s.dir] {
			help = append(help, s.dir)
		}
	}
	return help
}

func TestModulesAreTheListedOnes(t *testing.T) {
	all := sources(t)
	help := testHelp(all)
	direct := directRequirements(t)
	require.NotEmpty(t, direct, "direct requirements in go.mod")
	for _, m := range direct {
		require.Contains(t, modules, m, "direct requirement in go.mod")
	}
	for _, s := range all {
		for _, i := range s.imports {
			if _, ok := ours(i); ok || !strings.Contains(topPackage(i), ".") {
				continue // our own or the standard library
			}
			module := moduleOf(i)
			dirs, known := modules[module]
			if !known {
				t.Errorf("%s: imports %s, of a module that is not listed", &s, i)
				continue
			}
			if dirs == nil || within(s.dir, dirs) || slices.Contains(dirs, testFiles) && (s.test || slices.Contains(help, s.dir)) {
				continue
			}
			t.Errorf("%s: only %v may import %s", &s, dirs, i)
		}
	}
}

// moduleOf returns the listed module of a package, or the package if none is listed.
func moduleOf(importPath string) string {
	for m := range modules {
		if importPath == m || strings.HasPrefix(importPath, m+"/") {
			return m
		}
	}
	return importPath
}

// directRequirements are the modules in go.mod that are not marked indirect.
func directRequirements(t *testing.T) []string {
	text, err := os.ReadFile(filepath.Join(root(t), "go.mod"))
	require.NoError(t, err)
	var direct []string
	block := false
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0:
		case words[0] == "require" && words[len(words)-1] == "(":
			block = true
		case words[0] == ")":
			block = false
		case strings.Contains(line, "// indirect"):
		case words[0] == "require":
			direct = append(direct, words[1])
		case block:
			direct = append(direct, words[0])
		}
	}
	return direct
}

// The go command lists the transitive imports, because build constraints and other modules count.
func TestClientPullsInNeitherBrokerNorHTTPNorKerberos(t *testing.T) {
	goTool, err := exec.LookPath("go")
	require.NoError(t, err, "the go command is needed to list what client pulls in")
	for _, line := range list(t, goTool, "-f", `{{.ImportPath}},{{join .Deps ","}}`, "./client/...") {
		pkg, deps, _ := strings.Cut(line, ",")
		dir, _ := ours(pkg)
		if within(dir, clientOptional) {
			continue
		}
		for dep := range strings.SplitSeq(deps, ",") {
			if within(dep, forbiddenInClient) {
				t.Errorf("%s pulls in %s", pkg, dep)
			}
		}
	}
}

// A program links the library of the format that it uses, and no other.
func TestEachSerdePullsInOnlyItsFormat(t *testing.T) {
	goTool, err := exec.LookPath("go")
	require.NoError(t, err)
	top := "./" + serdes
	lines := list(t, goTool, "-f", `{{.ImportPath}},{{join .Deps ","}}`,
		top, top+"/avroserde", top+"/protoserde", top+"/jsonserde")
	require.Len(t, lines, 4)
	for _, line := range lines {
		pkg, deps, _ := strings.Cut(line, ",")
		dir, _ := ours(pkg)
		for dep := range strings.SplitSeq(deps, ",") {
			if within(dep, []string{modulePath + "/fakebroker"}) || within(dep, schemas) && !slices.Contains(modules[moduleOf(dep)], dir) {
				t.Errorf("%s pulls in %s", dir, dep)
			}
		}
	}
}

// A test that starts a broker does not carry Kerberos and HTTP, unless it imports the packages that are for them.
func TestBrokerPullsInNeitherClientNorHTTPNorKerberos(t *testing.T) {
	goTool, err := exec.LookPath("go")
	require.NoError(t, err, "the go command is needed to list what fakebroker pulls in")
	for _, dep := range list(t, goTool, "-deps", "./fakebroker") {
		if within(dep, forbiddenInBroker) {
			t.Errorf("fakebroker pulls in %s", dep)
		}
	}
}

// A program that imports client keeps its versions of the modules that only the schema registry needs. The version of
// x/text is the one that x/crypto and x/net require for Kerberos.
func TestImportersKeepTheirVersions(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root(t), "go.mod"))
	require.NoError(t, err)
	for module, version := range maxVersions {
		require.Contains(t, string(text), "\t"+module+" "+version+"\n", "hold %s at %s", module, version)
	}
	goTool, err := exec.LookPath("go")
	require.NoError(t, err)
	cmd := exec.Command(goTool, "mod", "graph")
	cmd.Dir = root(t)
	out, err := cmd.Output()
	require.NoError(t, err)
	const module = "golang.org/x/text"
	selected := module + "@" + wordAfter(string(text), module)
	required := slices.ContainsFunc(strings.Split(string(out), "\n"), func(edge string) bool {
		from, to, _ := strings.Cut(edge, " ")
		return to == selected && (strings.HasPrefix(from, "golang.org/x/crypto@") || strings.HasPrefix(from, "golang.org/x/net@"))
	})
	require.True(t, required, "neither x/crypto nor x/net asks for %s: go get the version that they do", selected)
}

// wordAfter is the word that follows another one.
func wordAfter(text, word string) string {
	words := strings.Fields(text)
	if i := slices.Index(words, word); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

func list(t *testing.T, goTool string, args ...string) []string {
	cmd := exec.Command(goTool, append([]string{"list", "-e"}, args...)...)
	cmd.Dir = root(t)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	require.NoError(t, err)
	return strings.Fields(string(out))
}

// A hooks package opens private code of its parent. Only the parent, its seam, the command and txn/stream may use that.
func TestHooksStayWithTheirOwner(t *testing.T) {
	seen := 0
	for _, s := range sources(t) {
		for _, i := range s.imports {
			dir, _ := ours(i)
			owner, isHooks := strings.CutSuffix(dir, "/internal/hooks")
			if !isHooks || s.test {
				continue
			}
			seen++
			if s.dir != owner && !within(s.dir, []string{owner + "/seam", owner + "/cmd", owner + "/stream"}) {
				t.Errorf("%s may not import %s", &s, dir)
			}
		}
	}
	require.NotZero(t, seen)
}
