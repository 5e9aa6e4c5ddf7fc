// Package protoserde writes and reads records in Protobuf, with a schema registry. See package serde.
//
// The schema comes from the message's descriptor, so the program needs no .proto file. Files that it imports are registered
// first, each under its path. Those below google/protobuf, google/type and confluent are known to every registry.
package protoserde

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// New returns a Serde for messages of the same type as message, whose content does not matter:
//
//	orders, err := protoserde.New(registry, &shoppb.Order{})
//
// It reads every version of the message, and keeps unknown fields. Data of a message with another full name is an error.
//
// For a topic with several types, New[proto.Message](registry, nil) returns a Serde that only reads. It decodes each record
// as the generated type with the message's name. New sends no request.
func New[T proto.Message](r *serde.Registry, message T, opts ...serde.Option) (*serde.Serde[T], error) {
	var c codec[T]
	f := format.Format[T]{Type: string(serde.Protobuf), Compile: func([]format.Import, bool) (format.Codec[T], error) { return c, nil }}
	if any(message) != nil {
		c.own = message.ProtoReflect().Type()
		d := c.own.Descriptor()
		if d == nil {
			return nil, fmt.Errorf("the %T has no descriptor", message)
		}
		file, err := describe(d.ParentFile(), map[string]format.File{})
		if err != nil {
			return nil, err
		}
		f.Name = string(d.FullName())
		f.Text = file.Text
		f.Files = file.Files
		f.OlderText = file.OlderText
	}
	s := new(serde.Serde[T])
	if err := format.Init(s, r, f, opts); err != nil {
		return nil, err
	}
	return s, nil
}

type codec[T proto.Message] struct {
	own protoreflect.MessageType // nil: any generated type
}

func (c codec[T]) Writer(latest *format.Source) (w format.Writer[T], err error) {
	if c.own == nil {
		return w, errors.New("a Serde for all types only reads: pass a message to protoserde.New")
	}
	name := c.own.Descriptor().FullName()
	for d := protoreflect.Descriptor(c.own.Descriptor()); d.Parent() != nil; d = d.Parent() {
		w.Indexes = slices.Insert(w.Indexes, 0, d.Index())
	}
	if latest != nil {
		messages, err := c.Reader(*latest)
		if err != nil {
			return w, err
		}
		w.Indexes = indexesOf(messages, string(name))
		if w.Indexes == nil {
			return w, fmt.Errorf("it has no message %s", name)
		}
	}
	// A generated type has one descriptor. An interface may hold any, and so may a dynamic message, which is its own reflection.
	mayDiffer := reflect.TypeFor[T]().Kind() == reflect.Interface || reflect.TypeOf(c.own.Zero()) == reflect.TypeFor[T]()
	hint := new(format.SizeHint) // cheaper than proto.Size
	w.Append = func(dst, prefix []byte, v T) ([]byte, error) {
		if mayDiffer && proto.MessageName(v) != name {
			return nil, fmt.Errorf("it is a %s, and the Serde is for %s", proto.MessageName(v), name)
		}
		dst = format.Start(dst, prefix, hint.Size())
		b, err := proto.MarshalOptions{}.MarshalAppend(dst, v)
		hint.Note(max(0, len(b)-len(dst)))
		return b, err
	}
	return w, nil
}

func indexesOf[T any](messages []format.Message[T], name string) []int {
	for i, m := range messages {
		if m.Name == name {
			return []int{i}
		}
		if rest := indexesOf(m.Nested, name); rest != nil {
			return append([]int{i}, rest...)
		}
	}
	return nil
}

func (c codec[T]) Reader(written format.Source) ([]format.Message[T], error) {
	file, err := parse(written.Text)
	if err != nil {
		return nil, err
	}
	if len(file.GetMessageType()) == 0 {
		return nil, errors.New("it has no message")
	}
	return c.messages(protoreflect.FullName(file.GetPackage()), file.GetMessageType()), nil
}

func (c codec[T]) messages(parent protoreflect.FullName, all []*descriptorpb.DescriptorProto) (out []format.Message[T]) {
	for _, d := range all {
		name := parent.Append(protoreflect.Name(d.GetName()))
		m := c.message(name)
		m.Nested = c.messages(name, d.GetNestedType())
		out = append(out, m)
	}
	return out
}

func (c codec[T]) message(name protoreflect.FullName) format.Message[T] {
	refuse := func(why string, args ...any) format.Message[T] {
		return format.Refused[T](string(name), fmt.Errorf("the data is a %s, %s", name, fmt.Sprintf(why, args...)))
	}
	t := c.own
	if t == nil {
		var err error
		t, err = protoregistry.GlobalTypes.FindMessageByName(name)
		if err != nil {
			return refuse("and the program imports no package with that message")
		}
	}
	if own := t.Descriptor().FullName(); own != name {
		return refuse("and the Serde is for %s", own)
	}
	empty := t.New().Interface()
	if _, ok := empty.(T); !ok {
		return refuse("which does not implement %v", reflect.TypeFor[T]())
	}
	goType := reflect.TypeOf(empty)
	generated := goType.Kind() == reflect.Pointer && goType != reflect.TypeOf(t.Zero())
	if generated {
		goType = goType.Elem()
	}
	return format.Message[T]{Name: string(name), Decode: func(payload []byte) (m T, err error) {
		if generated {
			m = reflect.New(goType).Interface().(T) // faster than t.New
		} else {
			m = t.New().Interface().(T)
		}
		return m, proto.UnmarshalOptions{Merge: true}.Unmarshal(payload, m) // m is empty, so it needs no reset
	}}
}
