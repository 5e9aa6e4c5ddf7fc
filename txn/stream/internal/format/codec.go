// Package format chooses how the keys and values of a stream application are encoded, from their Go types.
// It also has the fixed formats in which Delay and Regroup wrap them.
package format

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// Codec is the format of one type in one topic.
type Codec[T any] struct {
	// Name is for people. Two codecs with the same ID give the same bytes.
	Name, ID string

	topic   string
	encode  producer.Encoder[T]
	decode  consumer.Decoder[T]
	aliases bool // a decoded value may point into the data
	json    bool
}

// Set has the codecs that the user has given. The zero value has none.
type Set struct{ custom []custom }

type custom struct {
	of     reflect.Type
	topics []string // all if it is empty
	codec  any      // a Codec[T]
	encode producer.Encoder[any]
}

// Add sets the format of T in some topics, or in all.
func Add[T any](s *Set, e producer.Encoder[T], d consumer.Decoder[T], topics []string) {
	c := Codec[T]{Name: customName, ID: fmt.Sprint("Codec ", len(s.custom)), encode: e, decode: d, aliases: true}
	s.custom = append(s.custom, custom{reflect.TypeFor[T](), slices.Clone(topics), c,
		func(dst []byte, v any) ([]byte, bool, error) { return e(dst, v.(T)) }})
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

// For returns the format of T in a topic.
func For[T any](s *Set, topic string) Codec[T] {
	c := builtin[T]()
	if found := s.find(reflect.TypeFor[T](), topic); found != nil {
		c = found.codec.(Codec[T])
	}
	c.topic = topic
	return c
}

// EncodeAny encodes a value in the format of its type. The result is nil for null.
func (s *Set) EncodeAny(topic string, v any) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	c := Codec[any]{encode: func(dst []byte, v any) ([]byte, bool, error) { return producer.JSON(dst, pointerTo(v)) }}
	if found := s.find(reflect.TypeOf(v), topic); found != nil {
		c.encode = found.encode
	} else if plainName(reflect.TypeOf(v)) != "" {
		c.encode = func(dst []byte, v any) ([]byte, bool, error) { return appendPlain(dst, reflect.ValueOf(v)) }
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
		return nil, fmt.Errorf("encoding a %v for %q: %w", reflect.TypeFor[T](), c.topic, err)
	case null:
		return nil, nil
	case len(b) == 0:
		return []byte{}, nil
	case c.aliases: // the user's encoder may have returned memory of its own
		b = append((*buf)[:0], b...)
	}
	*buf = b
	return b, nil
}

// Decode decodes data that is not null, and stays as it is.
func (c *Codec[T]) Decode(headers consumer.Headers, data []byte) (T, error) {
	return c.decode(c.topic, headers, data)
}

// Load decodes data that is not null, and may change afterwards.
func (c *Codec[T]) Load(data []byte) (T, error) {
	if c.aliases {
		data = bytes.Clone(data)
	}
	v, err := c.decode(c.topic, nil, data)
	if err != nil {
		err = fmt.Errorf("decoding a row of %q as %v (a type must read what its earlier versions wrote): %w",
			c.topic, reflect.TypeFor[T](), err)
	}
	return v, err
}

// Untyped returns the codec for samples. Its functions report success, and leave a panic to the task that meets the
// key.
func (c Codec[T]) Untyped() (func(consumer.Headers, []byte) (any, bool), func(any) ([]byte, bool)) {
	decode := func(headers consumer.Headers, data []byte) (v any, ok bool) {
		defer func() { _ = recover() }()
		v, err := c.Decode(headers, data)
		return v, err == nil
	}
	encode := func(v any) (data []byte, ok bool) {
		defer func() { _ = recover() }()
		if typed, isT := v.(T); isT {
			data, _ = c.Encode(new([]byte), typed)
		}
		return data, data != nil
	}
	return decode, encode
}

// IsCustom reports whether the codec is the user's.
func (c *Codec[T]) IsCustom() bool { return c.Name == customName }

const customName = "Codec"

// Decoder returns the decoder.
func (c *Codec[T]) Decoder() consumer.Decoder[T] { return c.decode }

// Check reports a type that JSON cannot hold. With whole, JSON must also give back all of a value.
func (c *Codec[T]) Check(whole bool) error {
	if !c.json {
		return nil
	}
	of := reflect.TypeFor[T]()
	if why := jsonProblem(of, whole, map[reflect.Type]bool{}); why != "" {
		return fmt.Errorf("the type %v cannot be stored as JSON in %q: %s. Change the type, or give it a Codec", of, c.topic, why)
	}
	return nil
}

// Empty returns the encodings of the zero T, and of an empty slice or map.
func (c *Codec[T]) Empty() (list [][]byte) {
	of := reflect.TypeFor[T]()
	values := []reflect.Value{reflect.Zero(of)}
	switch of.Kind() {
	case reflect.Slice:
		values = append(values, reflect.MakeSlice(of, 0, 0))
	case reflect.Map:
		values = append(values, reflect.MakeMap(of))
	case reflect.Pointer, reflect.Interface:
		return nil // nil is null, and an encoder of the user may not expect it
	}
	for _, v := range values {
		if b, err := c.Encode(new([]byte), v.Interface().(T)); err == nil && b != nil {
			list = append(list, b)
		}
	}
	return list
}
