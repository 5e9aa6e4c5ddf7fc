package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// fileScope has the types that one file can name.
type fileScope struct {
	files      *localFiles
	unit       *unit
	parsed     parser.Result
	own        map[protoreflect.FullName]protoreflect.Kind
	imports    linker.Files
	extensible map[protoreflect.FullName]bool // of the own messages
}

// resolveTypes gives each field of a file the full name and the kind of its type. It lists the messages with an unknown
// type in u.incomplete, and removes such extensions.
func resolveTypes(files *localFiles, u *unit, parsed parser.Result, imports linker.Files) {
	d := parsed.FileDescriptorProto()
	s := fileScope{files, u, parsed, map[protoreflect.FullName]protoreflect.Kind{}, imports, map[protoreflect.FullName]bool{}}
	_ = walk.DescriptorProtos(d, func(name protoreflect.FullName, element proto.Message) error { // as in messagesOf
		switch element := element.(type) {
		case *descriptorpb.DescriptorProto:
			s.own[name] = protoreflect.MessageKind
			if element.GetOptions().GetMessageSetWireFormat() { // Go refuses this format of proto1: its items become unknown fields
				element.Options, element.ExtensionRange = nil, nil
			}
			s.extensible[name] = len(element.GetExtensionRange()) > 0
		case *descriptorpb.EnumDescriptorProto:
			s.own[name] = protoreflect.EnumKind
		}
		return nil
	})
	root := &descriptorpb.DescriptorProto{NestedType: d.GetMessageType(), Extension: d.GetExtension()}
	s.resolveMessage(protoreflect.FullName(d.GetPackage()), root)
	d.Extension = root.GetExtension()
}

func (s fileScope) resolveMessage(name protoreflect.FullName, m *descriptorpb.DescriptorProto) {
	incomplete := s.unit.incomplete
	for _, nested := range m.GetNestedType() {
		s.resolveMessage(name.Append(protoreflect.Name(nested.GetName())), nested)
	}
	for _, f := range m.GetField() {
		if s.resolveField(name, f) {
			// markEntries may rename a nested type, which then could not be found in incomplete.
			incomplete[name] = cmp.Or(incomplete[name], incomplete[protoreflect.FullName(strings.TrimPrefix(f.GetTypeName(), "."))])
			continue
		}
		incomplete[name] = cmp.Or(incomplete[name], s.unknownType(name, f))
		f.Type = descriptorpb.FieldDescriptorProto_TYPE_INT32.Enum() // any valid field lets the other messages compile
		f.TypeName, f.DefaultValue = nil, nil
	}
	m.Extension = slices.DeleteFunc(m.GetExtension(), func(f *descriptorpb.FieldDescriptorProto) bool {
		extended, _ := s.find(name, f.GetExtendee())
		f.Extendee = new("." + string(extended))
		return !s.isExtensible(extended) || !s.resolveField(name, f)
	})
}

func (s fileScope) resolveField(scope protoreflect.FullName, f *descriptorpb.FieldDescriptorProto) (ok bool) {
	if f.GetTypeName() == "" {
		return true
	}
	full, kind := s.find(scope, f.GetTypeName())
	if kind == 0 {
		return false
	}
	s.noteDoubts(scope, f, full)
	f.TypeName = new("." + string(full))
	f.Type = cmp.Or(f.Type, new(descriptorpb.FieldDescriptorProto_Type(kind)))
	return true
}

// find looks for a type from the innermost scope outwards. The kind is 0 if there is none, or if a failed import
// may have a nearer one.
func (s fileScope) find(scope protoreflect.FullName, name string) (protoreflect.FullName, protoreflect.Kind) {
	name, absolute := strings.CutPrefix(name, ".")
	if absolute {
		scope = ""
	}
	for ; ; scope = scope.Parent() {
		full := scope.Append(protoreflect.Name(name))
		kind := s.kindOf(full)
		if kind != 0 && !absolute && s.mayBeHidden(scope, name) {
			return "", 0
		}
		if kind != 0 || scope == "" {
			return full, kind
		}
	}
}

// mayBeHidden reports whether a failed import may declare a name in a package that is nearer than the scope foundIn.
func (s fileScope) mayBeHidden(foundIn protoreflect.FullName, name string) bool {
	first, _, _ := strings.Cut(name, ".")
	hasPackage := s.kindOf(foundIn.Append(protoreflect.Name(first))) == 0
	own := protoreflect.FullName(s.parsed.FileDescriptorProto().GetPackage())
	for scope := own; len(scope) > len(foundIn); scope = scope.Parent() {
		for _, failed := range s.unit.failedImports {
			if failed.mayDeclare(scope, name, hasPackage, foundIn == "") {
				return true
			}
		}
	}
	return false
}

func (s fileScope) kindOf(name protoreflect.FullName) protoreflect.Kind {
	if kind, ok := s.own[name]; ok {
		return kind
	}
	for _, file := range s.imports {
		switch file.FindDescriptorByName(name).(type) {
		case protoreflect.MessageDescriptor:
			return protoreflect.MessageKind
		case protoreflect.EnumDescriptor:
			return protoreflect.EnumKind
		}
	}
	return 0
}

func (s fileScope) isExtensible(name protoreflect.FullName) bool {
	return s.extensible[name] || slices.ContainsFunc(s.imports, func(file linker.File) bool {
		m, ok := file.FindDescriptorByName(name).(protoreflect.MessageDescriptor)
		return ok && m.ExtensionRanges().Len() > 0
	})
}

// unknownType names the imports that have failed, because any of them may declare the type.
func (s fileScope) unknownType(message protoreflect.FullName, f *descriptorpb.FieldDescriptorProto) error {
	const most = 5
	at := s.parsed.FileNode().NodeInfo(s.parsed.FieldNode(f).FieldType())
	err := inFile(s.unit.name, reporter.Errorf(at, "field %s.%s: unknown type %s", message, f.GetName(), f.GetTypeName()))
	failed := s.unit.failedImports
	if len(failed) == 0 {
		return fmt.Errorf("%w: import the file that declares it", err)
	}
	for _, cause := range failed[:min(most, len(failed))] {
		err = fmt.Errorf("%w\n  %w", err, cause.err)
	}
	return err
}
