package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
)

// Message converts the records of one message.
type Message struct {
	// Other is the message that the record's indexes name in the other way to count them. Mostly there is none.
	Other string

	types      linker.Resolver // of its file and the imports
	descriptor protoreflect.MessageDescriptor
	forReading protoreflect.MessageDescriptor // the same message; see rebuilt
}

// CountMapEntries makes the schema count messages as a descriptor does. Call it before the schema is shared.
func (s *Schema) CountMapEntries() { s.outline.CountMapEntries = true }

// Values returns the message that the indexes at the start of b name. n is their size, or 0 if there are none.
func (s *Schema) Values(b []byte) (m *Message, n int, err error) {
	at, other, n, err := s.outline.Find(b)
	if err != nil {
		return nil, 0, err
	}
	name := s.outline.Messages[at].Name
	d, ok := s.file.FindDescriptorByName(name).(protoreflect.MessageDescriptor)
	if !ok {
		return nil, 0, fmt.Errorf("the schema has no message %s", name)
	}
	s.rebuilding.Do(func() { s.rebuilt = rebuild(s.file) })
	m = &Message{types: s.types, descriptor: d, forReading: s.rebuilt.message(d)}
	if other >= 0 {
		m.Other = string(s.outline.Messages[other].Name)
	}
	return m, n, nil
}

// Messages returns the full names of the messages that a record can be.
func (s *Schema) Messages() (names []string) {
	for _, m := range s.outline.Messages {
		if m.Declared && !m.MapEntry {
			names = append(names, string(m.Name))
		}
	}
	return names
}

// Indexes returns the bytes that name a message. The name may lack the package.
func (s *Schema) Indexes(name string) ([]byte, error) {
	full := protoreflect.FullName(strings.TrimPrefix(name, "."))
	if s.file.FindDescriptorByName(full) == nil {
		full = s.file.Package().Append(protoreflect.Name(full))
	}
	if _, ok := s.file.FindDescriptorByName(full).(protoreflect.MessageDescriptor); !ok {
		return nil, fmt.Errorf("there is no message %q: it has [%s]", name, s.shortNames())
	}
	return s.outline.Indexes(full)
}

func (s *Schema) shortNames() string {
	names := s.Messages()
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, string(s.file.Package())+".")
	}
	return strings.Join(names, ", ")
}

// Name returns the message's full name.
func (v *Message) Name() string { return string(v.descriptor.FullName()) }

// Known returns the fields that the schema has as JSON. omitted names the others, such as "field 3 of shop.Line".
func (v *Message) Known(payload []byte) (text []byte, omitted string, err error) {
	m, types := dynamicpb.NewMessage(v.forReading), &anyTypes{Resolver: v.types}
	if err := seam.CheckValues(payload, v.descriptor, types); err != nil {
		return nil, "", err
	}
	if err := (proto.UnmarshalOptions{Resolver: v.types}).Unmarshal(payload, m); err != nil {
		return nil, "", err
	}
	if !isPlain(m, 0) {
		if err := types.wrapUnknown(m); err != nil {
			return nil, "", err
		}
		omitted = types.unknownFields(m)
	}
	// Unmarshal has checked the required fields.
	options := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true, AllowPartial: true, Resolver: types}
	text, err = options.Marshal(m)
	return text, omitted, err
}

// isPlain reports whether a message has no Any and no unknown field, and is far from maxValueDepth. Most records are,
// and this walk costs much less than those of protorange, which would find nothing in them.
func isPlain(m protoreflect.Message, depth int) bool {
	plain := depth < maxValueDepth/10 && len(m.GetUnknown()) == 0 && m.Descriptor().FullName() != "google.protobuf.Any"
	if !plain {
		return false
	}
	m.Range(func(f protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case f.Message() == nil, f.IsMap() && f.MapValue().Message() == nil:
		case f.IsMap():
			value.Map().Range(func(_ protoreflect.MapKey, entry protoreflect.Value) bool {
				plain = isPlain(entry.Message(), depth+1)
				return plain
			})
		case f.IsList():
			for i, list := 0, value.List(); plain && i < list.Len(); i++ {
				plain = isPlain(list.Get(i).Message(), depth+1)
			}
		default:
			plain = isPlain(value.Message(), depth+1)
		}
		return plain
	})
	return plain
}

// unknownFields names the first few fields that the schema lacks, at any depth.
func (t *anyTypes) unknownFields(m protoreflect.Message) string {
	const most = 5
	var names []string
	_ = protorange.Options{Resolver: knownTypes{t}, Stable: true}.Range(m, func(path protopath.Values) error {
		inner, ok := path.Index(-1).Value.Interface().(protoreflect.Message)
		if !ok {
			return nil
		}
		for b := inner.GetUnknown(); len(b) > 0 && len(names) <= most; {
			number, _, size := protowire.ConsumeField(b) // it was parsed before
			b = b[size:]
			name := fmt.Sprintf("field %d of %s", number, inner.Descriptor().FullName())
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		return nil
	}, nil) // fails only if the function does
	if len(names) > most {
		names[most] = "and more"
	}
	return strings.Join(names, ", ")
}

// Payload encodes a value that is given as JSON.
func (v *Message) Payload(json []byte) ([]byte, error) {
	m, types := dynamicpb.NewMessage(v.descriptor), &anyTypes{Resolver: v.types}
	err := protojson.UnmarshalOptions{Resolver: types, RecursionLimit: maxValueDepth}.Unmarshal(json, m)
	if err != nil && types.unknown != "" {
		return nil, fmt.Errorf(`%w: the schema and its imports have no message %q, so an Any of that type takes only `+
			`"value", with its bytes in base64`, err, types.unknown)
	}
	if err == nil {
		err = types.unwrapUnknown(m)
	}
	if err == nil {
		err = types.checkFloats(json, v.descriptor)
	}
	if err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(m)
}

// CheckSource returns an error if the JSON of another version would mean other bytes here. That is so if a field is a
// string in one of them and bytes in the other, because JSON has bytes in base64.
func (v *Message) CheckSource(source *Message) error {
	return checkStrings(source.descriptor, v.descriptor, map[[2]protoreflect.FullName]bool{})
}

func checkStrings(from, to protoreflect.MessageDescriptor, seen map[[2]protoreflect.FullName]bool) error {
	pair := [2]protoreflect.FullName{from.FullName(), to.FullName()}
	if seen[pair] {
		return nil
	}
	seen[pair] = true
	for i := range from.Fields().Len() {
		old := from.Fields().Get(i)
		f := to.Fields().ByName(old.Name())
		switch {
		case f == nil:
		case f.Message() != nil && old.Message() != nil:
			if err := checkStrings(old.Message(), f.Message(), seen); err != nil {
				return err
			}
		case f.Kind() != old.Kind() && group(f) == stringOrBytes && group(old) == stringOrBytes:
			return fmt.Errorf("the field %s has changed from %v to %v", f.FullName(), old.Kind(), f.Kind())
		}
	}
	return nil
}
