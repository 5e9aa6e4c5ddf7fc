package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/txtar"
)

// api is the exported names of the promised packages of a tree, and those that its nested modules need.
type api struct {
	sources map[string]string // from declare, by import path
	foreign types.Importer    // for Go's packages and those of other modules
}

// readAPI compiles those packages of the modules below root.
func readAPI(root string) (*api, error) {
	promised, err := readPromised(root)
	if err != nil {
		return nil, err
	}
	modules := map[string][]string{}
	for _, path := range slices.AppendSeq(slices.Clone(promised), maps.Keys(neededByModules)) {
		// The comparison reports a package that is gone, and the manual's tests one that only its index has.
		if dir := filepath.Join(root, strings.TrimPrefix(path, modulePath)); exists(dir) {
			modules[moduleOf(dir)] = append(modules[moduleOf(dir)], dir)
		}
	}

	var own []string
	exports := map[string]string{}
	for _, module := range slices.Sorted(maps.Keys(modules)) {
		list := []string{"list", "-export", "-deps", "-f", "{{.DepOnly}}\t{{.ImportPath}}\t{{.Export}}"}
		out, err := output(module, "go", append(list, modules[module]...)...)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(out) {
			f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
			if f[0] == "false" {
				own = append(own, f[1])
			}
			if exports[f[1]] == "" {
				exports[f[1]] = f[2]
			}
		}
	}
	// The importer of the standard library always fits the compiler, however new that is.
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, errors.New("no package imports it now, so the names that used it were changed or removed")
		}
		return os.Open(exports[path])
	})
	a := &api{sources: map[string]string{}, foreign: compiled}
	for _, path := range own {
		pkg, err := compiled.Import(path)
		if err != nil {
			return nil, err
		}
		a.sources[path] = declare(pkg, neededByModules[path], promised)
	}
	return a, nil
}

const apiHeader = "The exported names of the baseline, as Go declarations. '.ci/compat baseline' writes this file.\n"

func (a *api) format() []byte {
	archive := &txtar.Archive{Comment: []byte(apiHeader)}
	for _, path := range slices.Sorted(maps.Keys(a.sources)) {
		archive.Files = append(archive.Files, txtar.File{Name: path, Data: []byte(a.sources[path])})
	}
	return txtar.Format(archive)
}

// breaks returns the changes since the golden file that can break a program, and the number of packages compared.
func (a *api) breaks(golden []byte) (changes []breakage, packages int, err error) {
	released := &api{sources: map[string]string{}, foreign: a.foreign}
	for _, f := range txtar.Parse(golden).Files {
		released.sources[f.Name] = string(f.Data)
	}
	if len(released.sources) == 0 {
		return nil, 0, errors.New("the golden file has no packages: restore it from git")
	}
	before, now := &checker{released, map[string]*types.Package{}}, &checker{a, map[string]*types.Package{}}
	for _, path := range slices.Sorted(maps.Keys(released.sources)) {
		if a.sources[path] == "" {
			changes = append(changes, breakageOf(path, packageRemoved))
			continue
		}
		old, errOld := before.Import(path)
		current, errNow := now.Import(path)
		if err := errors.Join(errOld, errNow); err != nil {
			return nil, 0, err
		}
		for _, c := range apidiff.Changes(old, current).Changes {
			if !c.Compatible && !isNewVersion(path, c.Message) {
				changes = append(changes, breakageOf(path, c.Message))
			}
		}
	}
	return changes, len(released.sources), nil
}

const packageRemoved = "the package was removed, or has left the manual's index"

// changedName matches the start of a message of apidiff: Name, Type.Member or (*Type).Method, with any type parameters.
var changedName = regexp.MustCompile(`^(?:\(\*)?(\w+)(?:\[[^]]*\])?\)?(?:\.(\w+))?`)

// breakageOf returns a change of a package, with the names by which a step may call it.
func breakageOf(pkg, change string) breakage {
	b := breakage{change: pkg + ": " + change}
	name := changedName.FindStringSubmatch(change)
	switch {
	case neededByModules[pkg] != nil && pkg != journalDriver:
	case change == packageRemoved || name == nil:
		b.names = []string{strings.TrimPrefix(pkg, modulePath+"/")}
	case name[2] == "":
		b.names = []string{path.Base(pkg) + "." + name[1]}
	default:
		member := name[1] + "." + name[2]
		b.names = []string{path.Base(pkg) + "." + member, member}
	}
	return b
}

// isNewVersion reports whether a change is only that of the value of client.SoftwareVersion, which each release makes.
// The constant must still exist, and keep its type.
func isNewVersion(path, change string) bool {
	return path == clientPackage && strings.HasPrefix(change, "SoftwareVersion: value changed from ")
}

const clientPackage = modulePath + "/client"

// checker type-checks the sources of an api.
type checker struct {
	*api
	done map[string]*types.Package
}

// Import implements types.Importer.
func (c *checker) Import(path string) (*types.Package, error) {
	if c.sources[path] == "" {
		return c.foreign.Import(path)
	}
	if c.done[path] != nil {
		return c.done[path], nil
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, c.sources[path], parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	pkg, err := (&types.Config{Importer: c, IgnoreFuncBodies: true}).Check(path, fset, []*ast.File{file}, nil)
	if err != nil {
		return nil, err
	}
	c.done[path] = pkg
	return pkg, nil
}

// checkAPI compares the tree at root with its golden file.
func checkAPI(w io.Writer, root string, upgrade steps) error {
	golden, err := os.ReadFile(filepath.Join(root, apiFile))
	if err != nil {
		return err
	}
	a, err := readAPI(root)
	if err != nil {
		return err
	}
	changes, packages, err := a.breaks(golden)
	if err != nil {
		return fmt.Errorf("compare with %s: %w", apiFile, err)
	}
	if err := upgrade.excuse(w, changes); err != nil {
		return err
	}
	fmt.Fprintf(w, "ok  exported names of %d packages\n", packages)
	return nil
}
