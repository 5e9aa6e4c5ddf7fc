package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/txtar"
)

// api is the exported names of all importable packages of a tree.
type api struct {
	sources map[string]string // from declare, by import path
	foreign types.Importer    // for Go's packages and those of other modules
}

// readAPI compiles the importable packages of all modules below root.
func readAPI(root string) (*api, error) {
	modules, err := importable(root)
	if err != nil {
		return nil, err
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
		a.sources[path] = declare(pkg)
	}
	return a, nil
}

// importable returns the directories of the packages that other modules can import, by the directory of their module.
func importable(root string) (map[string][]string, error) {
	modules := map[string][]string{}
	return modules, walk(root, func(dir string, d fs.DirEntry) error {
		if !d.IsDir() {
			return nil
		}
		if d.Name() == "internal" && dir != root {
			return fs.SkipDir
		}
		pkg, err := build.ImportDir(dir, 0)
		if _, empty := errors.AsType[*build.NoGoError](err); err != nil && !empty {
			return err
		}
		if !pkg.IsCommand() && len(pkg.GoFiles) > 0 {
			module := moduleOf(dir)
			modules[module] = append(modules[module], dir)
		}
		return nil
	})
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
func (a *api) breaks(golden []byte) (changes []string, packages int, err error) {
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
			changes = append(changes, path+": package removed")
			continue
		}
		old, errOld := before.Import(path)
		current, errNow := now.Import(path)
		if err := errors.Join(errOld, errNow); err != nil {
			return nil, 0, err
		}
		for _, c := range apidiff.Changes(old, current).Changes {
			if !c.Compatible && !isNewVersion(path, c.Message) {
				changes = append(changes, path+": "+c.Message)
			}
		}
	}
	return changes, len(released.sources), nil
}

// isNewVersion reports whether a change is only that of the value of client.SoftwareVersion, which each release makes.
// The constant must still exist, and keep its type.
func isNewVersion(path, change string) bool {
	return path == clientPackage && strings.HasPrefix(change, "SoftwareVersion: value changed from ")
}

const clientPackage = "github.com/ottla-kafka/ottla/client"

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
func checkAPI(w io.Writer, root string) error {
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
	if changes != nil {
		return fmt.Errorf("released names were removed or changed:\n\t%s\n"+
			"Restore them, and add new names beside them. See %s", strings.Join(changes, "\n\t"), docsPage)
	}
	fmt.Fprintf(w, "ok  exported names of %d packages\n", packages)
	return nil
}
