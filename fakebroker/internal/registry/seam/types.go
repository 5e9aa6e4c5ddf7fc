package seam

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// The type of a record is the full name of its Protobuf message, or of its named Avro type. One schema has several
// types if it is a Protobuf file or an Avro union. JSON Schema has none.

// Type returns the type that Encode writes. It is empty for an Avro union, in which the JSON chooses the branch.
func (f *Frame) Type() string {
	if f.message != nil {
		return f.message.Name()
	}
	return f.schema.avro.name
}

// Types returns the types that As takes.
func (f *Frame) Types() []string {
	switch {
	case f.message != nil && f.prefix != nil:
		return f.schema.file.Messages()
	case f.Type() != "":
		return []string{f.Type()}
	}
	return slices.DeleteFunc(slices.Clone(f.schema.avro.branches), func(name string) bool { return name == "" })
}

// As returns a frame of the same schema that encodes a type. The name of a Protobuf message may lack the package.
func (f *Frame) As(name string) (*Frame, error) {
	other := *f
	switch {
	case name == f.Type():
	case f.message != nil && f.prefix != nil:
		indexes, err := f.schema.file.Indexes(name)
		if err == nil {
			other.message, _, err = f.schema.file.Values(indexes)
		}
		if err != nil {
			return nil, fmt.Errorf("the schema (%v): %w", f, err)
		}
		other.prefix = slices.Concat(f.prefix[:idSize], indexes)
	case slices.Contains(f.Types(), name):
		other.branch = name
	default:
		return nil, fmt.Errorf("the schema (%v) has no type %q: it has [%s]", f, name, strings.Join(f.Types(), ", "))
	}
	return &other, nil
}

// CheckSource returns an error if JSON that another frame has decoded would mean another value in this one.
func (f *Frame) CheckSource(source *Frame) error {
	if f.message == nil || source.message == nil {
		return nil
	}
	return f.message.CheckSource(source.message)
}

// avroTypes has the name of an Avro schema, or those of the branches if it is a union. A type may have no name.
type avroTypes struct {
	name     string
	branches []string
}

// of returns the type of a payload.
func (t avroTypes) of(payload []byte) string {
	if i, n := binary.Varint(payload); n > 0 && i >= 0 && i < int64(len(t.branches)) {
		return t.branches[i]
	}
	return t.name
}
