// Package protobuf parses and prints Protobuf schemas, as text or as a serialized descriptor, and checks their
// compatibility. It also converts records to JSON and back, with those schemas or with local files.
//
// The library protocompile validates and links schemas. The printed text must compile to the same types again.
package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"sync"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// Schema is a .proto file.
type Schema struct {
	file      linker.File
	proto     *descriptorpb.FileDescriptorProto
	types     linker.Resolver // of the file and its imports
	outline   *seam.File      // of the text as it was given
	canonical string

	rebuilding sync.Once // at the first record; the registry reads none
	rebuilt    *rebuilt
}

// self is the file name under which the schema itself is compiled.
const self = "default"

// edition2024 finds the files that protocompile cannot compile yet. Their new keywords are syntax errors to it.
var edition2024 = lazy.Regexp(`edition\s*=\s*.2024`)

var errEdition2024 = errors.New("edition 2024 is not supported: use edition 2023, proto3 or proto2")

// Parse reads a schema: text, or a FileDescriptorProto in base64. imports are the files that it imports.
//
// Custom options play no part in bytes, JSON or compatibility, so none is refused. Kafka Connect uses some without
// importing them. Those of a file that protoc accepts are still resolved: that gives its text and its descriptor
// the same stored form, which is also the form of earlier releases.
func Parse(text string, imports []schema.Import) (*Schema, error) {
	if err := withinLimits(text); err != nil {
		return nil, err
	}
	files := &resolver{texts: append([]schema.Import{{Name: self, Text: text}}, imports...)}
	linked, err := files.compile(self)
	if err != nil {
		files = &resolver{texts: files.texts, optionsAsText: true}
		linked, err = files.compile(self)
	}
	if err != nil && edition2024().MatchString(text) {
		return nil, errEdition2024
	}
	if err != nil {
		return nil, explain(err)
	}
	result := linked[0].(linker.Result) // the compiler has linked it itself
	types := withImports(linked).AsResolver()
	d, err := withOptionsOf(types, result)
	if err != nil {
		return nil, err
	}
	d.SourceCodeInfo = nil
	s := &Schema{file: result, proto: d, types: types, outline: files.parsed[self]}
	s.outline.Tree = nil // it is large
	s.canonical = seam.Print(s.file, s.proto, false, s.countedEntries())
	return s, nil
}

// countedEntries returns the entries of maps that the indexes of records count, by their compiled names.
func (s *Schema) countedEntries() map[protoreflect.FullName]bool {
	entries := map[protoreflect.FullName]bool{}
	next := 0 // the outline has the same messages in the same order
	var visit func(protoreflect.MessageDescriptors)
	visit = func(messages protoreflect.MessageDescriptors) {
		for i := range messages.Len() {
			m := messages.Get(i)
			entries[m.FullName()] = m.IsMapEntry() && s.outline.Messages[next].Declared
			next++
			visit(m.Messages())
		}
	}
	visit(s.file.Messages())
	return entries
}

// withImports returns files and all their direct and indirect imports, each once.
func withImports(files linker.Files) (all linker.Files) {
	for _, f := range files {
		all = dependencies(f, all)
	}
	return all
}

// dependencies appends a file and all its direct and indirect imports to seen.
func dependencies(f linker.File, seen []linker.File) []linker.File {
	for _, s := range seen {
		if s.Path() == f.Path() {
			return seen
		}
	}
	seen = append(seen, f)
	for i := range f.Imports().Len() {
		if next := f.FindImportByPath(f.Imports().Get(i).Path()); next != nil {
			seen = dependencies(next, seen)
		}
	}
	return seen
}

// explain rewrites a compiler error into the form "line N, column N: ...", as for the other schema types.
func explain(err error) error {
	if at, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		pos, where := at.GetPosition(), ""
		if pos.Filename != self {
			where = "the referenced schema " + pos.Filename + ": "
		}
		if pos.Line == 0 {
			return fmt.Errorf("%s%w", where, at.Unwrap())
		}
		return fmt.Errorf("%sline %d, column %d: %w", where, pos.Line, pos.Col, at.Unwrap())
	}
	return err
}

// Canonical implements schema.Schema: the text in one layout, without comments.
func (s *Schema) Canonical() string { return s.canonical }

// Former returns the text that the first releases stored for this schema. For a descriptor it had every map as map<>.
func (s *Schema) Former() string {
	if s.outline.Descriptor == nil {
		return s.canonical
	}
	return seam.Print(s.file, s.proto, false, nil)
}

// Normal implements schema.Schema: the canonical text with fields sorted by number, and imports by name.
func (s *Schema) Normal() string { return seam.Print(s.file, s.proto, true, nil) }

// Format implements schema.Schema: "serialized" is a FileDescriptorProto in base64.
func (s *Schema) Format(name string) string {
	if name != "serialized" {
		return s.canonical
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(s.proto)
	if err != nil {
		return s.canonical
	}
	return base64.StdEncoding.EncodeToString(b)
}
