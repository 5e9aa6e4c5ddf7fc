package protobuf

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
)

// Java writes a map as a repeated message with the option map_entry. The compiler takes that only in a descriptor. So
// such a text is compiled without the option, and its descriptor is then compiled again with it.

// declaredEntries returns the entries of maps that a file has as messages of their own.
func declaredEntries(f *seam.File) map[protoreflect.FullName]bool {
	entries := map[protoreflect.FullName]bool{}
	for _, m := range f.Messages {
		if m.MapEntry && m.Declared {
			entries[m.Name] = true
		}
	}
	return entries
}

// markEntries sets the option map_entry of these entries, among the messages that are nested in parent. It gives each
// the name that the compiler demands. The types of the fields must be resolved.
func markEntries(parent *descriptorpb.DescriptorProto, scope protoreflect.FullName,
	entries map[protoreflect.FullName]bool) error {
	for _, m := range parent.GetNestedType() {
		name := scope.Append(protoreflect.Name(m.GetName()))
		if err := markEntries(m, name, entries); err != nil {
			return err
		}
		if !entries[name] {
			continue
		}
		i := slices.IndexFunc(parent.GetField(), func(f *descriptorpb.FieldDescriptorProto) bool {
			return f.GetTypeName() == "."+string(name)
		})
		if i < 0 {
			return fmt.Errorf("%s has the option map_entry, but no field of the message around it has that type", name)
		}
		field := parent.GetField()[i]
		m.Name = new(seam.JSONName("_"+field.GetName()) + "Entry")
		m.Options = &descriptorpb.MessageOptions{MapEntry: new(true)}
		field.TypeName = new("." + string(scope) + "." + m.GetName())
	}
	return nil
}

// checkEntries refuses an entry that map<> could not have defined. The libraries assume that there is none.
func checkEntries(messages []*descriptorpb.DescriptorProto) error {
	for _, m := range messages {
		if m.GetOptions().GetMapEntry() && !isEntry(m) {
			return fmt.Errorf("%s has the option map_entry, so it must have only the fields key = 1 and value = 2, "+
				"and the key must be an integer, a bool or a string", m.GetName())
		}
		if err := checkEntries(m.GetNestedType()); err != nil {
			return err
		}
	}
	return nil
}

func isEntry(m *descriptorpb.DescriptorProto) bool {
	others := len(m.GetNestedType()) + len(m.GetEnumType()) + len(m.GetOneofDecl()) + len(m.GetExtension())
	if len(m.GetField()) != 2 || others > 0 {
		return false
	}
	for i, name := range []string{"key", "value"} {
		f := m.GetField()[i]
		single := f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL
		if f.GetName() != name || int(f.GetNumber()) != i+1 || !single {
			return false
		}
	}
	key := m.GetField()[0]
	noKeys := []protoreflect.Kind{protoreflect.FloatKind, protoreflect.DoubleKind, protoreflect.BytesKind}
	return key.GetTypeName() == "" && !slices.Contains(noKeys, protoreflect.Kind(key.GetType()))
}
