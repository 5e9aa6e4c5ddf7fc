// Package protoserde writes and reads records in Protobuf. Without a schema registry, use [Encode] and [Decode]. With
// one, make a Serde with [New], and use it as package [serde] shows.
//
// A Serde's schema comes from the message's descriptor, so the program needs no .proto file. Files that it imports are
// registered first, each under its path. Those that registries have built in, such as google/protobuf/timestamp.proto, are not.
//
// client/docs/protobuf.md has the rules for subjects and for nested messages.
package protoserde

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
)

// New returns a Serde for messages of the same type as message, whose content does not matter:
//
//	orders, err := protoserde.New(registry, &shoppb.Order{})
//
// It reads every version of the message, and keeps unknown fields. A message with another full name is an error:
// see serde.Serde.Decode.
//
// For a topic with several types, New[proto.Message](registry, nil) returns a Serde that only reads. It decodes each record
// as the generated type with the message's name. New sends no request.
func New[T proto.Message](r *serde.Registry, message T, opts ...serde.Option) (*serde.Serde[T], error) {
	f, err := newFormat(message, reflect.TypeFor[T]())
	if err != nil {
		return nil, err
	}
	s := new(serde.Serde[T])
	if err := format.Init(s, r, f, opts); err != nil {
		return nil, err
	}
	return s, nil
}

func newFormat(message proto.Message, goType reflect.Type) (format.Format, error) {
	c := &codec{goType: goType}
	f := format.Format{Type: string(serde.Protobuf), GoType: goType}
	f.Compile = func(format.Source) (format.Codec, error) { return c, nil }
	if message == nil {
		return f, nil
	}

	c.own = message.ProtoReflect().Type()
	d := c.own.Descriptor()
	if d == nil {
		return f, fmt.Errorf("the %T has no descriptor", message)
	}
	file, err := describe(d.ParentFile(), map[string]format.File{})
	if err != nil {
		return f, err
	}
	f.Name = string(d.FullName())
	f.Text = file.Text
	f.File = file
	f.NeedsStored = besideImplicitMessage(d)
	c.descriptor = file.Descriptors[0]
	return f, nil
}

type codec struct {
	goType     reflect.Type
	own        protoreflect.MessageType // nil: any generated type
	descriptor string                   // of its file, in base64
}

func (c *codec) Writer(latest *format.Source) (w format.Writer, err error) {
	if c.own == nil {
		return w, errors.New("a Serde for all types only reads: pass a message to protoserde.New")
	}
	name := c.own.Descriptor().FullName()
	stored := format.Source{Text: c.descriptor}
	if latest != nil {
		stored = *latest
	}
	file, err := parse(stored)
	if err == nil {
		w.Indexes, err = file.Indexes(name)
	}
	if err == nil && stored.Own && stored.CountMapEntries {
		err = c.checkFormerIndexes(w.Indexes)
	}
	if err != nil {
		return w, err
	}
	// A generated type has one descriptor. An interface may hold any, and so may a dynamic message, which is its own reflection.
	mayDiffer := c.goType.Kind() == reflect.Interface || reflect.TypeOf(c.own.Zero()) == c.goType
	hint := new(format.SizeHint) // cheaper than proto.Size
	w.Append = func(dst, prefix []byte, value any) ([]byte, error) {
		v := value.(proto.Message)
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

// checkFormerIndexes refuses indexes that are not those of the program's descriptor. A text with map<> has lost the
// order of maps and messages, so they would mean another message than in the older records.
func (c *codec) checkFormerIndexes(indexes []byte) error {
	file, err := parse(format.Source{Text: c.descriptor})
	if err != nil {
		return err
	}
	name := c.own.Descriptor().FullName()
	former, err := file.Indexes(name)
	if err == nil && !slices.Equal(former, indexes) {
		err = fmt.Errorf("serde.CountMapEntries would change the indexes of %s, because its file declares a map after "+
			"a nested message: remove the option, and see client/docs/protobuf.md", name)
	}
	return err
}

func parse(stored format.Source) (*seam.File, error) {
	file, err := seam.Parse("schema", stored.Text)
	if err != nil {
		return nil, err
	}
	file.Tree = nil // it is large
	file.CountMapEntries = stored.CountMapEntries
	return file, nil
}

// besideImplicitMessage reports whether the indexes of a message depend on the text that the registry stores. That is
// so if it is declared beside a map or a group, or is nested in such a message.
func besideImplicitMessage(m protoreflect.Descriptor) bool {
	parent, ok := m.Parent().(interface {
		protoreflect.Descriptor
		Messages() protoreflect.MessageDescriptors
		Extensions() protoreflect.ExtensionDescriptors
	})
	if !ok {
		return false
	}
	var fields []protoreflect.FieldDescriptor
	for i := range parent.Extensions().Len() {
		fields = append(fields, parent.Extensions().Get(i))
	}
	if around, ok := parent.(protoreflect.MessageDescriptor); ok {
		for i := range around.Fields().Len() {
			fields = append(fields, around.Fields().Get(i))
		}
	}
	definesMessage := func(f protoreflect.FieldDescriptor) bool { return f.IsMap() || f.Kind() == protoreflect.GroupKind }
	return slices.ContainsFunc(fields, definesMessage) || besideImplicitMessage(parent)
}

func (c *codec) Reader(written format.Source) ([]format.Message, error) {
	file, err := parse(written)
	if err != nil {
		return nil, err
	}
	first, _, _, err := file.Find([]byte{0})
	if err != nil {
		return nil, err
	}
	messages := make([]format.Message, len(file.Messages))
	for i, m := range file.Messages {
		messages[i] = c.message(m.Name, !written.LimitValues)
	}
	messages[0].Choose = func(b []byte) (*format.Message, int, error) {
		if len(b) > 0 && b[0] == 0 {
			return &messages[first], 1, nil
		}
		found, other, size, err := file.Find(b)
		if err != nil {
			return nil, 0, err
		}
		if other >= 0 && c.own != nil && file.Messages[other].Name == c.own.Descriptor().FullName() {
			return otherMessage(file, found, other), size, nil
		}
		return &messages[found], size, nil
	}
	return messages, nil
}

func (c *codec) Names(written format.Source) (names []string, _ error) {
	file, err := parse(written)
	if err != nil {
		return nil, err
	}
	for _, m := range file.Messages {
		names = append(names, string(m.Name))
	}
	return names, nil
}

func (c *codec) Reads(name string) bool {
	if c.own != nil {
		return name == string(c.own.Descriptor().FullName())
	}
	t, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(name))
	return err == nil && reflect.TypeOf(t.New().Interface()).AssignableTo(c.goType)
}

// otherMessage refuses a record that would be the Serde's own message in the other way to count.
func otherMessage(file *seam.File, found, own int) *format.Message {
	name := file.Messages[found].Name
	m := format.Refused(string(name), fmt.Sprintf("the data is a %s, and the Serde is for %s: "+
		"if its writer counts messages in the other way, use serde.CountMapEntries(%t)",
		name, file.Messages[own].Name, !file.CountMapEntries))
	m.MayBeOwn = true
	return &m
}

func (c *codec) message(name protoreflect.FullName, large bool) format.Message {
	refuse := func(why string, args ...any) format.Message {
		return format.Refused(string(name), fmt.Sprintf("the data is a %s, %s", name, fmt.Sprintf(why, args...)))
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
	goType := reflect.TypeOf(t.New().Interface())
	if !goType.AssignableTo(c.goType) {
		return refuse("which does not implement %v", c.goType)
	}
	generated := goType.Kind() == reflect.Pointer && goType != reflect.TypeOf(t.Zero())
	if generated {
		goType = goType.Elem()
	}
	checkValues := func(payload []byte) error {
		if generated {
			return seam.CheckValues(payload, t.Descriptor(), nil)
		}
		return seam.CheckValues(payload, t.Descriptor(), protoregistry.GlobalTypes)
	}
	return format.Message{Name: string(name), Make: func(payload []byte) (any, error) {
		if len(payload) > format.MaxValues && !large {
			if err := checkValues(payload); err != nil {
				return nil, err
			}
		}
		var m proto.Message
		if generated {
			m = reflect.New(goType).Interface().(proto.Message) // faster than t.New
		} else {
			m = t.New().Interface()
		}
		return m, proto.UnmarshalOptions{Merge: true}.Unmarshal(payload, m) // m is empty, so it needs no reset
	}}
}
