package protobuf

import (
	"fmt"
	"maps"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

type checkedMessage struct {
	descriptor protoreflect.MessageDescriptor
	err        error
}

// usable returns a message if all its types are known, and all files that declare it agree.
func (l *Local) usable(name protoreflect.FullName) (protoreflect.MessageDescriptor, error) {
	if l.declared[name] == nil { // the name may come from a record, so it is not kept
		return nil, protoregistry.NotFound
	}
	known, ok := l.checked.Load(name)
	if !ok {
		m, err := l.check(name)
		known, _ = l.checked.LoadOrStore(name, checkedMessage{m, err})
	}
	return known.(checkedMessage).descriptor, known.(checkedMessage).err
}

func (l *Local) check(name protoreflect.FullName) (first protoreflect.MessageDescriptor, _ error) {
	var firstNeeds needs
	for _, u := range l.declared[name] {
		if u.err != nil {
			return nil, u.err
		}
		m := u.file.FindDescriptorByName(name).(protoreflect.MessageDescriptor)
		n := l.newNeeds()
		if err := n.add(m); err != nil {
			return nil, err
		}
		if first == nil {
			first, firstNeeds = m, n
		} else if !maps.Equal(n.shape, firstNeeds.shape) {
			return nil, fmt.Errorf("there are two versions of %s, in %s and in %s: name only one of these files with --proto",
				name, first.ParentFile().Path(), u.name)
		}
	}
	return first, nil
}

// needs collects the types that a message needs.
type needs struct {
	local *Local
	seen  map[protoreflect.Descriptor]bool
	shape map[string]bool // a line for each field and enum value, with all that decides its bytes and its JSON

	settled map[doubt]bool
}

func (l *Local) newNeeds() needs {
	return needs{l, map[protoreflect.Descriptor]bool{}, map[string]bool{}, map[doubt]bool{}}
}

func (n needs) add(m protoreflect.MessageDescriptor) error {
	if m == nil || n.seen[m] {
		return nil
	}
	n.seen[m] = true
	if u := n.local.units[m.ParentFile().Path()]; u != nil {
		if err := u.incomplete[m.FullName()]; err != nil {
			return err
		}
		for _, d := range u.doubts[m.FullName()] {
			if err := n.settle(m, d); err != nil {
				return err
			}
		}
	}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		n.shape[fmt.Sprintln(f.FullName(), f.Number(), f.Kind(), f.Cardinality(), f.JSONName(), f.HasPresence(), f.IsPacked(),
			f.IsMap(), nameOrNone(f.ContainingOneof()), nameOrNone(f.Message()), nameOrNone(f.Enum()))] = true
		n.addEnum(f.Enum())
		if err := n.add(f.Message()); err != nil {
			return err
		}
	}
	return nil
}

func (n needs) addEnum(e protoreflect.EnumDescriptor) {
	if e == nil || n.seen[e] {
		return
	}
	n.seen[e] = true
	for i := range e.Values().Len() {
		v := e.Values().Get(i)
		n.shape[fmt.Sprintln(e.FullName(), v.Name(), v.Number())] = true
	}
}

func nameOrNone(d protoreflect.Descriptor) protoreflect.FullName {
	if d == nil {
		return "-"
	}
	return d.FullName()
}

// localTypes finds the types that only a record names, in an Any or as an extension. One that is not usable counts as
// unknown, so its bytes are never read with a wrong type.
type localTypes struct {
	linker.Resolver
	local *Local
}

// FindMessageByName implements protoregistry.MessageTypeResolver.
func (t localTypes) FindMessageByName(name protoreflect.FullName) (protoreflect.MessageType, error) {
	m, err := t.local.usable(name)
	if err != nil {
		return nil, protoregistry.NotFound
	}
	return dynamicpb.NewMessageType(m), nil
}

// FindMessageByURL implements protoregistry.MessageTypeResolver.
func (t localTypes) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	return t.FindMessageByName(protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:]))
}

// FindExtensionByName implements protoregistry.ExtensionTypeResolver.
func (t localTypes) FindExtensionByName(name protoreflect.FullName) (protoreflect.ExtensionType, error) {
	return t.ifUsable(t.Resolver.FindExtensionByName(name))
}

// FindExtensionByNumber implements protoregistry.ExtensionTypeResolver.
func (t localTypes) FindExtensionByNumber(message protoreflect.FullName,
	number protoreflect.FieldNumber) (protoreflect.ExtensionType, error) {
	return t.ifUsable(t.Resolver.FindExtensionByNumber(message, number))
}

func (t localTypes) ifUsable(x protoreflect.ExtensionType, err error) (protoreflect.ExtensionType, error) {
	if err == nil && x.TypeDescriptor().Message() != nil {
		_, err = t.FindMessageByName(x.TypeDescriptor().Message().FullName())
	}
	if err != nil {
		return nil, err
	}
	return x, nil
}
