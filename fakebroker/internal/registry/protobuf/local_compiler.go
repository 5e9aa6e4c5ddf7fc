package protobuf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// unit is one local file, compiled with those of its imports that exist and compile.
type unit struct {
	name     string
	messages []protoreflect.FullName // also if it has an error
	file     linker.File             // nil while it is compiled, and with an error
	err      error

	public        linker.Files                    // the files that its importers see too
	failedImports []*failedImport                 // also the public imports of its imports
	failedPublic  []*failedImport                 // those that its importers would see too
	incomplete    map[protoreflect.FullName]error // the messages that have a field of an unknown type

	rivals       []*rival                          // also those of the public imports of its imports
	publicRivals []*rival                          // those that matter to its importers too
	doubts       map[protoreflect.FullName][]doubt // by message
}

// localCompiler compiles each file once. protocompile's own compiler has one table of names for all files, and no
// result for a file with any error. So this one uses its parser, and links each file alone.
type localCompiler struct {
	files    *localFiles
	units    map[string]*unit
	finished []*unit // each after its imports
}

func (c *localCompiler) unit(name string) *unit {
	if u := c.units[name]; u != nil {
		return u
	}
	u := &unit{name: name, incomplete: map[protoreflect.FullName]error{}, doubts: map[protoreflect.FullName][]doubt{}}
	c.units[name] = u
	file, err := c.compile(u)
	if err != nil {
		u.err, u.messages = c.explain(name, err), scanMessages(c.files.texts[name])
	} else {
		u.file, u.messages = file, messagesOf(file)
	}
	c.finished = append(c.finished, u)
	return u
}

func (c *localCompiler) compile(u *unit) (_ linker.File, err error) {
	defer func() { // as protocompile does around its parser
		if p := recover(); p != nil {
			err = fmt.Errorf("the Protobuf library has failed on this file: %v", p)
		}
	}()
	if standard, err := findStandard(u.name); err == nil {
		for i := range standard.Desc.Imports().Len() {
			c.unit(standard.Desc.Imports().Get(i).Path())
		}
		return linker.NewFileRecursive(standard.Desc)
	}

	parsed, entries, err := c.files.parse(u.name)
	if err != nil {
		return nil, err
	}
	d := parsed.FileDescriptorProto()
	d.Service = nil // no record needs one
	imports := c.imports(u, d)
	resolveTypes(c.files, u, parsed, imports)
	root := &descriptorpb.DescriptorProto{NestedType: d.GetMessageType()}
	if err := markEntries(root, protoreflect.FullName(d.GetPackage()), entries); err != nil {
		return nil, err
	}
	if err := checkEntries(d.GetMessageType()); err != nil {
		return nil, err
	}
	return linkAlone(d, imports)
}

// linkAlone links a file whose imports are linked. Go's library refuses some files that compilers accept, such as one
// with similar names in an enum. protocompile then decides. It comes second because it walks all indirect imports.
func linkAlone(d *descriptorpb.FileDescriptorProto, imports linker.Files) (linker.File, error) {
	file, refusal := protodesc.NewFile(d, imports.AsResolver())
	if refusal == nil {
		return linker.NewFile(file, imports)
	}
	find := func(path string) (protocompile.SearchResult, error) {
		if path == d.GetName() {
			return protocompile.SearchResult{Proto: d}, nil
		}
		if imported := imports.FindFileByPath(path); imported != nil {
			return protocompile.SearchResult{Desc: imported}, nil
		}
		return findStandard(path)
	}
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(find)}
	linked, err := compiler.Compile(context.Background(), d.GetName())
	if err != nil {
		return nil, refusal
	}
	return linked[0], nil
}

// imports returns the files whose types a file may use, and makes them its only imports.
func (c *localCompiler) imports(u *unit, d *descriptorpb.FileDescriptorProto) (visible linker.Files) {
	for i, path := range d.GetDependency() {
		isPublic := slices.Contains(d.GetPublicDependency(), int32(i))
		files, failed, rivals := c.imported(u.name, path, c.files.usableTypes(u.name, d, path, isPublic))
		visible, u.failedImports = union(visible, files), union(u.failedImports, failed)
		u.rivals = union(u.rivals, rivals)
		if isPublic {
			u.public, u.failedPublic = union(u.public, files), union(u.failedPublic, failed)
			u.publicRivals = union(u.publicRivals, rivals)
		}
	}
	d.Dependency, d.OptionDependency = nil, nil
	d.PublicDependency, d.WeakDependency = nil, nil
	for _, file := range visible {
		d.Dependency = append(d.Dependency, file.Path())
	}
	return visible
}

// imported returns the file of an import with its public imports, those of them that have failed, and their rivals.
func (c *localCompiler) imported(importer, path string, usable func(string) []string) (linker.Files, []*failedImport, []*rival) {
	name, others, err := c.files.locate(importer, path, usable)
	if err == nil {
		u := c.unit(name)
		if u.file != nil {
			rivals := slices.Clone(u.publicRivals)
			for _, other := range others {
				rivals = append(rivals, &rival{importer, path, name, other})
			}
			return append(linker.Files{u.file}, u.public...), u.failedPublic, rivals
		}
		err = cmp.Or(u.err, fmt.Errorf("%s imports %q, which leads back to it: remove one import of that cycle", importer, path))
	}
	return nil, []*failedImport{newFailedImport(path, c.files.texts[name], err)}, nil
}

func union[S ~[]F, F comparable](files, more S) S {
	for _, file := range more {
		if !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	return files
}

func messagesOf(file linker.File) (names []protoreflect.FullName) {
	_ = walk.Descriptors(file, func(d protoreflect.Descriptor) error { // it has only the function's errors
		if m, ok := d.(protoreflect.MessageDescriptor); ok && !m.IsMapEntry() {
			names = append(names, m.FullName())
		}
		return nil
	})
	return names
}

// explain rewrites an error into the form "FILE: line N, column N: ...".
func (c *localCompiler) explain(name string, err error) error {
	if edition2024().MatchString(c.files.texts[name]) {
		return fmt.Errorf("%s: edition 2024 is not supported as text: %s", name, useDescriptorSet)
	}
	return inFile(name, err)
}

func inFile(name string, err error) error {
	at, ok := errors.AsType[reporter.ErrorWithPos](err)
	switch {
	case !ok:
		return fmt.Errorf("%s: %.500v", name, err)
	case at.GetPosition().Line == 0:
		return inFile(name, at.Unwrap())
	}
	return fmt.Errorf("%s: line %d, column %d: %.500v", name, at.GetPosition().Line, at.GetPosition().Col, at.Unwrap())
}
