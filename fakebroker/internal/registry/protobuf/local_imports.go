package protobuf

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// An import is relative to the root of its project, which people seldom name. And the files of several projects may be
// given together, each with its own common.proto. So an import can have several candidates.

// candidate is a file that an import may mean.
type candidate struct {
	name string
	dir  string // the import is relative to it; empty for a file of a descriptor set

	named      bool // the user has named dir
	forImports bool // and has done so with --proto-path
	own        bool // the importer is below dir
}

func isBelow(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// candidates returns the files that an import of a text may mean: that of a descriptor set, those in the named
// directories, those in the importer's directory and above it, and last the given files whose paths end with the import.
func (f *localFiles) candidates(importer, imported string) (all []candidate) {
	add := func(c candidate) {
		i := slices.IndexFunc(all, func(earlier candidate) bool { return earlier.name == c.name })
		if i >= 0 {
			all[i].own = all[i].own || c.own
		} else if c.name != importer {
			all = append(all, c)
		}
	}
	addIn := func(dir string, c candidate) {
		path := filepath.Join(dir, imported)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			c.name = nameOf(path)
			c.dir = dir
			c.own = isBelow(importer, dir)
			add(c)
		}
	}

	if f.descriptors[imported] != nil {
		add(candidate{name: imported})
	}
	for _, dir := range f.importDirs {
		addIn(dir, candidate{named: true, forImports: true})
	}
	for _, dir := range f.givenDirs {
		addIn(dir, candidate{named: true})
	}
	for at := importer; at != filepath.Dir(at); at = filepath.Dir(at) {
		addIn(filepath.Dir(at), candidate{})
	}

	bySuffix, hasOthers := f.bySuffix[imported], all != nil
	differ := slices.ContainsFunc(bySuffix, func(name string) bool { return f.texts[name] != f.texts[bySuffix[0]] })
	if differ && isIncluded(imported) { // the built-in file is a better guess than any of these
		return all
	}
	for _, name := range bySuffix {
		if !hasOthers || f.inOneProject(importer, name) {
			add(candidate{name: name, dir: filepath.Dir(name)})
		}
	}
	return all
}

// inOneProject reports whether a named directory has both paths.
func (f *localFiles) inOneProject(a, b string) bool {
	return slices.ContainsFunc(slices.Concat(f.importDirs, f.givenDirs), func(dir string) bool { return isBelow(a, dir) && isBelow(b, dir) })
}

// choose returns the file to compile an import with, and its rivals: the files that the import may mean just as well.
// usable returns those of the importer's type names that a file declares, and no other import does.
func (f *localFiles) choose(importer string, all []candidate, usable func(file string) []string) (chosen string, rivals []string) {
	first := all[0]
	if len(all) == 1 {
		return first.name, nil
	}
	if first.own {
		// A directory of --proto may be a project, or may only hold some. No project declares a type twice.
		return first.name, namesOf(all[1:], func(c candidate) bool {
			return first.named && !first.forImports && c.own && isBelow(c.dir, first.dir) && f.shareType(first.name, c.name)
		})
	}

	fitting := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return len(usable(c.name)) == 0 })
	if len(fitting) == 0 { // another project's file could only bring types that clash
		return all[max(0, indexOfOwn(all))].name, nil
	}
	if fitting[0] != first {
		return f.choose(importer, all[1:], usable)
	}

	// A library on the --proto-path comes first, as for protoc. It must not shadow a file of the importer's own root.
	isLibrary := first.forImports && !slices.ContainsFunc(f.given, func(name string) bool { return isBelow(name, first.dir) })
	if isLibrary {
		return first.name, namesOf(fitting[1:], func(c candidate) bool { return c.own && c.named })
	}

	// The first file is of another project. If the importer's project has a whole version of its own, it means that one.
	own := slices.DeleteFunc(slices.Clone(fitting), func(c candidate) bool { return !c.own || !f.inOneProject(importer, c.dir) })
	if len(own) > 0 && !isBelow(first.name, own[0].dir) && f.shareType(first.name, own[0].name) {
		inOwn := usable(own[0].name)
		if !slices.ContainsFunc(usable(first.name), func(name string) bool { return !slices.Contains(inOwn, name) }) {
			return f.choose(importer, own, usable)
		}
	}
	return first.name, namesOf(fitting[1:], func(c candidate) bool { return !first.forImports || c.forImports || c.own || !c.named })
}

func indexOfOwn(all []candidate) int {
	return slices.IndexFunc(all, func(c candidate) bool { return c.own })
}

func namesOf(all []candidate, wanted func(candidate) bool) (names []string) {
	for _, c := range all {
		if wanted(c) {
			names = append(names, c.name)
		}
	}
	return names
}

// typeSet has the full names of messages and enums.
type typeSet map[protoreflect.FullName]bool

// resolve returns the type that a name means in a scope, or "".
func (s typeSet) resolve(scope protoreflect.FullName, name string) protoreflect.FullName {
	name, absolute := strings.CutPrefix(name, ".")
	if absolute {
		scope = ""
	}
	for ; ; scope = scope.Parent() {
		if full := scope.Append(protoreflect.Name(name)); s[full] {
			return full
		}
		if scope == "" {
			return ""
		}
	}
}

// typesOf returns the types that a file's importers see. It compiles nothing, because a file that an import does not
// mean may import the importer.
func (f *localFiles) typesOf(name string) typeSet {
	if types, known := f.types[name]; known {
		return types
	}
	types := typeSet{}
	f.types[name] = types // ends a cycle

	declared, public := f.outline(name)
	for _, full := range declared {
		types[full] = true
	}
	for _, imported := range public {
		for _, c := range f.candidates(name, imported) {
			for full := range f.typesOf(c.name) {
				types[full] = true
			}
		}
	}
	return types
}

// typesBeside returns the types that a file gets from all of its imports but one, if its project is compiled alone. An
// import counts if the project has its file, or if it has only one candidate.
func (f *localFiles) typesBeside(importer, except string, imports []string) typeSet {
	types := typeSet{}
	seen := map[string]bool{importer: true}
	for _, c := range f.candidates(importer, except) { // another import may lead to the same file
		seen[c.name] = true
	}

	var add func(importer string, imports []string)
	add = func(importer string, imports []string) {
		for _, imported := range imports {
			all := f.candidates(importer, imported)
			i := indexOfOwn(all)
			if len(all) == 1 {
				i = 0
			}
			if i < 0 || seen[all[i].name] {
				continue
			}
			seen[all[i].name] = true

			declared, public := f.outline(all[i].name)
			for _, full := range declared {
				types[full] = true
			}
			add(all[i].name, public)
		}
	}
	add(importer, imports)
	return types
}

func (f *localFiles) shareType(a, b string) bool {
	inB := f.typesOf(b)
	for full := range f.typesOf(a) {
		if inB[full] {
			return true
		}
	}
	return false
}
