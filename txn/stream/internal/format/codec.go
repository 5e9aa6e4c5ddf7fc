// Package format chooses how the keys and values of a stream application are encoded, from their Go types.
// It also has the fixed formats in which Delay and Regroup wrap them.
package format

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// Format is the format of one type in one topic. It has all that needs no type parameter, because programs compile a
// Codec again for each type.
type Format struct {
	// Name is for people. Two formats with the same ID give the same bytes.
	Name, ID string
	Type     reflect.Type
	Custom   bool       // it is the user's
	Untyped  Codec[any] // its encoder panics for another type

	topic   string
	aliases bool // a decoded value may point into the data
}

// Codec is a Format for the path of a record, where values must not be boxed.
type Codec[T any] struct {
	Format  *Format // not embedded: Go would compile its methods again for each T
	Decoder consumer.Decoder[T]
	encode  producer.Encoder[T]
}

// Set has the codecs that the user has given. The zero value has none.
type Set struct{ custom []custom }

type custom struct {
	of     reflect.Type
	id     string
	topics []string // all if it is empty
	codec  any      // a Codec[T] without its Format
	encode producer.Encoder[any]
}

// Add sets the format of T in some topics, or in all.
func Add[T any](s *Set, e producer.Encoder[T], d consumer.Decoder[T], topics []string) {
	s.custom = append(s.custom, custom{reflect.TypeFor[T](), fmt.Sprint("Codec ", len(s.custom)), slices.Clone(topics),
		Codec[T]{encode: e, Decoder: d}, untyped(e)})
}

//go:noinline // or each caller compiles the closure again
func untyped[T any](e producer.Encoder[T]) producer.Encoder[any] {
	return func(dst []byte, v any) ([]byte, bool, error) { return e(dst, v.(T)) }
}

// Topics returns the topics that codecs name.
func (s *Set) Topics() (topics []string) {
	for _, c := range s.custom {
		topics = append(topics, c.topics...)
	}
	return topics
}

// find prefers a codec that names the topic, and then the later one.
func (s *Set) find(of reflect.Type, topic string) (found *custom) {
	for i, c := range slices.Backward(s.custom) {
		if c.of == of && slices.Contains(c.topics, topic) {
			return &s.custom[i]
		}
		if c.of == of && len(c.topics) == 0 && found == nil {
			found = &s.custom[i]
		}
	}
	return found
}

// choose returns the Format of a type, without its functions. codec is a Codec of the type, or nil.
func (s *Set) choose(of reflect.Type, topic string) (f *Format, codec any) {
	name := cmp.Or(plainName(of), jsonName)
	f = &Format{Name: name, ID: name, Type: of, topic: topic, aliases: name == "bytes"}
	if found := s.find(of, topic); found != nil {
		f.Name, f.ID = "Codec", found.id
		f.Custom, f.aliases = true, true
		return f, found.codec
	}
	return f, common[of]
}

const jsonName = "JSON"

// For returns the format of T in a topic.
func For[T any](s *Set, topic string) Codec[T] {
	f, known := s.choose(reflect.TypeFor[T](), topic)
	c, ok := known.(Codec[T])
	switch {
	case ok:
	case f.Name == jsonName:
		c.encode, c.Decoder = encodeJSON[T], consumer.JSON[T]
	default:
		c.encode, c.Decoder = encodePlain[T], decodePlain[T]
	}
	c.Format = f
	decode := func(topic string, headers consumer.Headers, data []byte) (any, error) {
		return c.Decoder(topic, headers, data)
	}
	f.Untyped = Codec[any]{f, decode, untyped(c.encode)}
	return c
}

// EncodeAny encodes a value in the format of its type. The result is nil for null.
func (s *Set) EncodeAny(topic string, v any) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	c := Codec[any]{Format: &Format{Type: reflect.TypeFor[any]()}}
	c.encode = func(dst []byte, v any) ([]byte, bool, error) { return producer.JSON(dst, pointerTo(v)) }
	if found := s.find(reflect.TypeOf(v), topic); found != nil {
		c.encode = found.encode
	} else if plainName(reflect.TypeOf(v)) != "" {
		c.encode = encodePlain[any]
	}
	return c.Encode(new([]byte), v)
}

func pointerTo(v any) any {
	p := reflect.New(reflect.TypeOf(v))
	p.Elem().Set(reflect.ValueOf(v))
	return p.Interface()
}

// Encode encodes v into a buffer, which it reuses. The result is nil for null.
func (c *Codec[T]) Encode(buf *[]byte, v T) ([]byte, error) {
	b, null, err := c.encode((*buf)[:0], v)
	switch {
	case err != nil:
		return nil, fmt.Errorf("encoding a %v for %q: %w", c.Format.Type, c.Format.topic, err)
	case null:
		return nil, nil
	case len(b) == 0:
		return []byte{}, nil
	case c.Format.aliases: // the user's encoder may have returned memory of its own
		b = append((*buf)[:0], b...)
	}
	*buf = b
	return b, nil
}

// Decode decodes data that is not null, and stays as it is.
func (c *Codec[T]) Decode(headers consumer.Headers, data []byte) (T, error) {
	return c.Decoder(c.Format.topic, headers, data)
}

// Load decodes data that is not null, and may change afterwards.
func (c *Codec[T]) Load(data []byte) (T, error) {
	if c.Format.aliases {
		data = bytes.Clone(data)
	}
	v, err := c.Decode(nil, data)
	if err != nil {
		err = fmt.Errorf("decoding a row of %q as %v (a type must read what its earlier versions wrote): %w",
			c.Format.topic, c.Format.Type, err)
	}
	return v, err
}

// Respell returns the bytes that a key has in another format. Decoding and encoding need not give the same bytes. It
// reports success, and leaves a panic to the task that meets the key.
func (f *Format) Respell(headers consumer.Headers, key []byte, to *Format) (data []byte, ok bool) {
	defer func() { _ = recover() }()
	v, err := f.Untyped.Decode(headers, key)
	if err != nil {
		return nil, false
	}
	return to.Spell(v)
}

// Spell is the second half of Respell. It fails for a key of another type.
func (f *Format) Spell(key any) (data []byte, ok bool) {
	defer func() { _ = recover() }()
	data, _ = f.Untyped.Encode(new([]byte), key)
	return data, data != nil
}

// Check reports a type that JSON cannot hold. With whole, JSON must also give back all of a value.
func (f *Format) Check(whole bool) error {
	if f.Name != jsonName {
		return nil
	}
	if why := jsonProblem(f.Type, whole, map[reflect.Type]bool{}); why != "" {
		return fmt.Errorf("the type %v cannot be stored as JSON in %q: %s. Change the type, or give it a Codec",
			f.Type, f.topic, why)
	}
	return nil
}

// Empty returns the encodings of the zero value, and of an empty slice or map.
func (f *Format) Empty() (list [][]byte) {
	values := []reflect.Value{reflect.Zero(f.Type)}
	switch f.Type.Kind() {
	case reflect.Slice:
		values = append(values, reflect.MakeSlice(f.Type, 0, 0))
	case reflect.Map:
		values = append(values, reflect.MakeMap(f.Type))
	case reflect.Pointer, reflect.Interface:
		return nil // nil is null, and an encoder of the user may not expect it
	}
	for _, v := range values {
		if b, err := f.Untyped.Encode(new([]byte), v.Interface()); err == nil && b != nil {
			list = append(list, b)
		}
	}
	return list
}
