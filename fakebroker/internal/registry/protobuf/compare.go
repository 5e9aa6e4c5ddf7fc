package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// comparison walks the messages of a reader's and a writer's file together.
type comparison struct {
	seen  map[[2]protoreflect.FullName]bool
	found []schema.Problem
}

// CanRead implements schema.Schema. Fields are matched by their numbers.
func (s *Schema) CanRead(written schema.Schema) []schema.Problem {
	old := written.(*Schema).file
	c := comparison{seen: map[[2]protoreflect.FullName]bool{}}
	if s.file.Package() != old.Package() {
		c.add("PACKAGE_CHANGED", string(old.Package()), fmt.Sprintf("the package is '%s' in {reader} and '%s' in {writer}", s.file.Package(), old.Package()),
			fmt.Sprintf("keep package %s", old.Package()), fmt.Sprintf("keep package %s", s.file.Package()))
	}
	c.messages(s.file.Messages(), old.Messages())
	return c.found
}

func (c *comparison) add(rule, name, text, reader, writer string) {
	c.found = append(c.found, schema.Problem{Rule: rule, Path: "#/" + strings.ReplaceAll(name, ".", "/"), Text: text, Reader: reader, Writer: writer})
}

// addField adds a problem whose text continues a sentence about a field.
func (c *comparison) addField(rule string, f protoreflect.FieldDescriptor, text, reader, writer string) {
	c.add(rule, local(f), fmt.Sprintf("the field '%s' (%d) %s", local(f), f.Number(), text), reader, writer)
}

// local returns a full name without its package.
func local(d protoreflect.Descriptor) string {
	return strings.TrimPrefix(strings.TrimPrefix(string(d.FullName()), string(d.ParentFile().Package())), ".")
}

func (c *comparison) messages(reader, writer protoreflect.MessageDescriptors) {
	for i := range writer.Len() {
		old := writer.Get(i)
		if old.IsMapEntry() {
			continue
		}
		m := reader.ByName(old.Name())
		if m == nil {
			name := local(old)
			c.add("MESSAGE_REMOVED", name, fmt.Sprintf("the message '%s' is in {writer} and not in {reader}", name), "keep the message", "leave it out")
			continue
		}
		c.message(m, old)
	}
}

func (c *comparison) message(reader, writer protoreflect.MessageDescriptor) {
	key := [2]protoreflect.FullName{reader.FullName(), writer.FullName()}
	if c.seen[key] {
		return
	}
	c.seen[key] = true
	c.choices(reader, writer)
	for i := range writer.Fields().Len() {
		old := writer.Fields().Get(i)
		if f := reader.Fields().ByNumber(old.Number()); f != nil {
			c.field(f, old)
		} else {
			c.removed(reader, old)
		}
	}
	for i := range reader.Fields().Len() {
		if f := reader.Fields().Get(i); f.Cardinality() == protoreflect.Required && writer.Fields().ByNumber(f.Number()) == nil {
			c.addField("REQUIRED_FIELD_ADDED", f, "is required in {reader}, and {writer} does not have it", "make it optional", "keep the field")
		}
	}
	c.messages(reader.Messages(), writer.Messages())
}

// oneof returns the oneof around a field, or nil. It ignores the synthetic oneof of a proto3 optional.
func oneof(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return o
	}
	return nil
}

// removed checks a field that the writer has and the reader lacks.
func (c *comparison) removed(reader protoreflect.MessageDescriptor, old protoreflect.FieldDescriptor) {
	if old.Cardinality() == protoreflect.Required {
		c.addField("REQUIRED_FIELD_REMOVED", old, "is required in {writer}, and {reader} does not have it", "keep the field", "make it optional first")
		return
	}
	o := oneof(old)
	if o == nil {
		return
	}
	left := reader.Oneofs().ByName(o.Name()) != nil
	for i := range o.Fields().Len() {
		left = left || reader.Fields().ByNumber(o.Fields().Get(i).Number()) != nil
	}
	if left { // removing a whole oneof with all its fields is compatible
		c.addField("ONEOF_FIELD_REMOVED", old, fmt.Sprintf("of the oneof '%s' is in {writer} and not in {reader}", o.Name()), "keep the field", "leave it out")
	}
}

// choices checks that no oneof of the reader has two fields that the writer can set together.
func (c *comparison) choices(reader, writer protoreflect.MessageDescriptor) {
	for i := range reader.Oneofs().Len() {
		o := reader.Oneofs().Get(i)
		if o.IsSynthetic() {
			continue
		}
		from, alone := map[string]bool{}, 0
		for i := range o.Fields().Len() {
			old := writer.Fields().ByNumber(o.Fields().Get(i).Number())
			if old == nil {
				continue
			}
			if was := oneof(old); was != nil {
				from["oneof "+string(was.Name())] = true
			} else {
				alone++
				from["field "+string(old.Name())] = true
			}
		}
		if len(from) > 1 {
			rule := "FIELD_MOVED_TO_EXISTING_ONEOF"
			if alone > 1 {
				rule = "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
			}
			name := local(o)
			c.add(rule, name, fmt.Sprintf("the oneof '%s' in {reader} has fields that can be set together in {writer}", name),
				"leave the fields outside of the oneof", "put the fields into the same oneof")
		}
	}
}

const stringOrBytes = "string or bytes"

// group names the set of types that have the same wire encoding as f.
func group(f protoreflect.FieldDescriptor) string {
	switch f.Kind() {
	case protoreflect.Int32Kind, protoreflect.Int64Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return "int32, int64, uint32, uint64, bool or an enum"
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		return "sint32 or sint64"
	case protoreflect.StringKind, protoreflect.BytesKind:
		return stringOrBytes
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return "fixed32 or sfixed32"
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return "fixed64 or sfixed64"
	case protoreflect.MessageKind:
		if f.IsMap() {
			return "a map"
		}
		return "a message"
	}
	return f.Kind().String()
}

func (c *comparison) field(f, old protoreflect.FieldDescriptor) {
	if group(f) != group(old) {
		rule := "FIELD_SCALAR_KIND_CHANGED"
		if f.Message() != nil || old.Message() != nil {
			rule = "FIELD_KIND_CHANGED"
		}
		c.addField(rule, f, fmt.Sprintf("is %s in {reader} and %s in {writer}", f.Kind(), old.Kind()),
			"use "+group(old)+", or a new number", "use "+group(f)+", or a new number")
		return
	}
	switch {
	case f.IsMap():
		c.field(f.MapKey(), old.MapKey())
		c.field(f.MapValue(), old.MapValue())
		return
	case f.Cardinality() == protoreflect.Required && old.Cardinality() != protoreflect.Required:
		c.addField("FIELD_BECAME_REQUIRED", f, "is required in {reader} and not in {writer}", "leave it optional", "make it required")
	case f.Kind() == protoreflect.StringKind && old.Kind() == protoreflect.BytesKind:
		c.addField("FIELD_SCALAR_KIND_CHANGED", f, "is string in {reader}, and its bytes in {writer} may be no UTF-8",
			"keep bytes, or use a new number", "keep string, or use a new number")
	case f.IsList() != old.IsList() && f.Message() == nil && group(f) != stringOrBytes:
		c.addField("FIELD_NUMERIC_LABEL_CHANGED", f, "is repeated in one of {reader} and {writer} only",
			"keep the label, or use a new number", "keep the label, or use a new number")
	}
	if f.Message() == nil {
		return
	}
	if local(f.Message()) != local(old.Message()) {
		c.addField("FIELD_NAMED_TYPE_CHANGED", f, fmt.Sprintf("is '%s' in {reader} and '%s' in {writer}", local(f.Message()), local(old.Message())),
			"keep the type '"+local(old.Message())+"', or use a new number", "keep the type '"+local(f.Message())+"', or use a new number")
		return
	}
	c.message(f.Message(), old.Message())
}
