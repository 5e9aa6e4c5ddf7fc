package protobuf

import (
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const (
	// maxValueDepth limits the nesting of a record.
	maxValueDepth = 1000
	// maxAnyDepth limits the nesting of Any. Each level holds a copy of the bytes below it.
	maxAnyDepth = 16
)

// anyTypes finds the message type in a google.protobuf.Any, for one record.
//
// A type that the schema does not know is treated as a BytesValue. JSON then has {"@type": URL, "value": BASE64}, and
// the rest of the record stays readable.
type anyTypes struct {
	linker.Resolver
	unknown string // the last URL that was not found
}

// find looks in the file and its imports, and then among Google's well-known types. It returns nil for other types.
func (t *anyTypes) find(url string) protoreflect.MessageType {
	if found, err := t.Resolver.FindMessageByURL(url); err == nil {
		return found
	}
	found, err := protoregistry.GlobalTypes.FindMessageByURL(url)
	if err != nil || found.Descriptor().ParentFile().Package() != "google.protobuf" {
		return nil
	}
	return found
}

// FindMessageByURL implements protoregistry.MessageTypeResolver.
func (t *anyTypes) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if found := t.find(url); found != nil {
		return found, nil
	}
	t.unknown = url
	return new(wrapperspb.BytesValue).ProtoReflect().Type(), nil
}

// knownTypes resolves the same types as anyTypes, but reports the others as missing.
type knownTypes struct{ *anyTypes }

// FindMessageByURL implements protoregistry.MessageTypeResolver.
func (t knownTypes) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if found := t.find(url); found != nil {
		return found, nil
	}
	return nil, protoregistry.NotFound
}

// wrapUnknown puts the bytes of each Any of an unknown type into a BytesValue.
func (t *anyTypes) wrapUnknown(m protoreflect.Message) error {
	return t.rewrite(m, func(url string, value []byte) (_ string, _ []byte, err error) {
		if t.find(url) == nil {
			value, err = proto.Marshal(wrapperspb.Bytes(value))
		}
		return url, value, err
	})
}

// unwrapUnknown undoes wrapUnknown. It also completes a bare type name, because Java cannot unpack one.
func (t *anyTypes) unwrapUnknown(m protoreflect.Message) error {
	return t.rewrite(m, func(url string, value []byte) (_ string, _ []byte, err error) {
		if t.find(url) == nil {
			var wrapper wrapperspb.BytesValue
			err = proto.Unmarshal(value, &wrapper)
			return url, wrapper.Value, err
		}
		if !strings.Contains(url, "/") {
			url = "type.googleapis.com/" + url
		}
		return url, value, nil
	})
}

// rewrite changes each Any in m that is not empty, also those inside another Any.
func (t *anyTypes) rewrite(m protoreflect.Message, change func(url string, value []byte) (string, []byte, error)) error {
	return protorange.Options{Resolver: knownTypes{t}}.Range(m, func(path protopath.Values) error {
		if path.Len() > maxValueDepth {
			return fmt.Errorf("the value is nested more than %d levels deep", maxValueDepth)
		}
		packed, ok := path.Index(-1).Value.Interface().(protoreflect.Message)
		if !ok || packed.Descriptor().FullName() != "google.protobuf.Any" {
			return nil
		}
		urlField, valueField := packed.Descriptor().Fields().ByNumber(1), packed.Descriptor().Fields().ByNumber(2)
		if !isSingle(urlField, protoreflect.StringKind) || !isSingle(valueField, protoreflect.BytesKind) {
			return fmt.Errorf("the schema defines its own %s, with other fields", packed.Descriptor().FullName())
		}
		if !packed.Has(urlField) {
			return nil
		}
		if anyDepth(path.Path) >= maxAnyDepth {
			return fmt.Errorf("the value has more than %d levels of Any", maxAnyDepth)
		}
		url, value, err := change(packed.Get(urlField).String(), packed.Get(valueField).Bytes())
		packed.Set(urlField, protoreflect.ValueOfString(url))
		packed.Set(valueField, protoreflect.ValueOfBytes(value))
		return err
	}, nil)
}

// anyDepth returns how many values of Any a path has unpacked.
func anyDepth(path protopath.Path) (n int) {
	for _, step := range path {
		if step.Kind() == protopath.AnyExpandStep {
			n++
		}
	}
	return n
}

func isSingle(f protoreflect.FieldDescriptor, kind protoreflect.Kind) bool {
	return f != nil && f.Kind() == kind && !f.IsList()
}
