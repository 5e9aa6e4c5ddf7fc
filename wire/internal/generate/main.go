// Command generate turns the schema files of wire/message and of the broker's own records into Go code. It writes one
// Go file for each schema file, the registries of both packages and the API table of package wire.
//
//	go generate ./wire/...                           writes the code
//	go run ./wire/internal/generate -readme          prints the table of supported APIs for the README
//
// The flag -wire names the directory wire, and packageDirs locates the two packages from there. parse.go explains the
// notation.
package main

import (
	"flag"
	"fmt"
	"go/format"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	dir := flag.String("wire", "wire", "directory of package wire")
	readme := flag.Bool("readme", false, "print the table of APIs for the README instead")
	flag.Parse()
	if err := run(*dir, *readme); err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func run(dir string, readme bool) error {
	set, err := load(dir)
	if err != nil {
		return err
	}
	if readme {
		_, err := os.Stdout.WriteString(readmeTable(set.message))
		return err
	}
	files, err := generate(set)
	if err != nil {
		return err
	}
	for name, content := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.WriteFile(path, content, 0o644); err != nil {
			return err
		}
	}
	return removeStale(dir, files)
}

// packageDirs has the directory of each generated package, relative to wire.
var packageDirs = map[string]string{"message": "message", "logrecord": "../fakebroker/internal/logrecord"}

// schemas are all definitions, by package.
type schemas struct{ message, logrecord []*message }

// load reads and resolves the schemas of both packages: struct names must be unique over all of them.
func load(dir string) (schemas, error) {
	var set schemas
	var err error
	set.message, err = loadPackage(filepath.Join(dir, packageDirs["message"], "schema"))
	if err != nil {
		return set, err
	}
	set.logrecord, err = loadPackage(filepath.Join(dir, packageDirs["logrecord"], "schema"))
	if err != nil {
		return set, err
	}
	return set, resolve(slices.Concat(set.message, set.logrecord))
}

func loadPackage(dir string) ([]*message, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("no schema files in %s", dir)
	}

	var all []*message
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		messages, err := parse(strings.TrimSuffix(filepath.Base(name), ".txt"), string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, messages...)
	}
	return all, nil
}

// generate builds every file in memory. The names are relative to the directory wire, with slashes.
func generate(set schemas) (map[string][]byte, error) {
	printed := map[string]*printer{
		"apis.go":                                 emitAPIs(set.message),
		packageDirs["message"] + "/registry.go":   emitMessageRegistry(set.message),
		packageDirs["logrecord"] + "/registry.go": emitRecordRegistry(set.logrecord),
	}
	for pkg, all := range map[string][]*message{"message": set.message, "logrecord": set.logrecord} {
		byFile := map[string][]*message{}
		for _, m := range all {
			if !m.valid.empty() {
				byFile[m.file] = append(byFile[m.file], m)
			}
		}
		for file, messages := range byFile {
			printed[packageDirs[pkg]+"/"+file+".go"] = emitFile(pkg, file, messages)
		}
	}

	files := map[string][]byte{}
	for name, p := range printed {
		content, err := format.Source(p.Bytes())
		if err != nil {
			return nil, fmt.Errorf("%s: %w in:\n%s", name, err, p)
		}
		files[name] = content
	}
	return files, nil
}

// removeStale deletes generated files whose schema is gone.
func removeStale(dir string, files map[string][]byte) error {
	for _, pkgDir := range packageDirs {
		names, err := filepath.Glob(filepath.Join(dir, pkgDir, "*.go"))
		if err != nil {
			return err
		}
		for _, name := range names {
			content, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			if strings.HasPrefix(string(content), generatedMark) && files[pkgDir+"/"+filepath.Base(name)] == nil {
				if err := os.Remove(name); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
