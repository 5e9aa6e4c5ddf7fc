// Package avroserde writes and reads records in Avro, with a schema registry. See package serde.
//
// Values are structs with tags such as `avro:"item"`, maps, or single values. Package github.com/twmb/avro encodes them,
// and its documentation lists the Go type of each Avro type.
//
// A schema may have comments and a byte order mark. If a field's alias is the name of another field, the alias is ignored.
package avroserde

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// New returns a Serde that writes T with an Avro schema, and reads T from every version that the schema can read. Fields
// that the writer did not have get their defaults, and fields that the schema does not have are skipped.
//
// schema may be empty. Records are then read with the schema that wrote them, and Encoder needs serde.UseLatest.
// Otherwise a struct needs a field for each field of the schema. New sends no request.
func New[T any](r *serde.Registry, schema string, opts ...serde.Option) (*serde.Serde[T], error) {
	schema = plainJSON(schema)
	f := format.Format[T]{Type: string(serde.Avro), Text: schema, Name: recordName(schema)}
	f.Compile = func(imports []format.Import, _ bool) (format.Codec[T], error) {
		if schema == "" {
			return codec[T]{}, nil
		}
		own, err := parse(format.Source{Text: schema, Imports: imports})
		if err != nil {
			return nil, err
		}
		// Zeros are a value of nearly every schema. Decoding them finds a misspelt tag before the first record does.
		_, err = own.Decode(make([]byte, 4096), new(T))
		return codec[T]{own}, missingField(err)
	}
	s := new(serde.Serde[T])
	if err := format.Init(s, r, f, opts); err != nil {
		return nil, err
	}
	return s, nil
}

// missingField returns an error if err says that a struct lacks a field of the program's schema, and nil otherwise.
func missingField(err error) error {
	e, ok := errors.AsType[*avro.SemanticError](err)
	if !ok || e.Err == nil || !strings.HasPrefix(e.Err.Error(), "missing field") {
		return nil
	}
	return format.SetupError{Err: fmt.Errorf("%w: add a field with that name in its avro tag, or remove it from the schema", err)}
}

// recordName returns the full name of a named type, and "" for other schemas.
func recordName(schema string) string {
	var named struct{ Name, Namespace string }
	if json.Unmarshal([]byte(schema), &named) != nil || named.Namespace == "" || strings.Contains(named.Name, ".") {
		return named.Name
	}
	return named.Namespace + "." + named.Name
}

func parse(s format.Source) (*avro.Schema, error) {
	var types avro.SchemaCache
	for _, i := range s.Imports {
		// Two references may lead to different versions of one type. The first one counts.
		if _, err := types.Parse(forLibrary(i.Text), avro.WithLaxNames(validName)); err != nil && !strings.Contains(err.Error(), "duplicate") {
			return nil, fmt.Errorf("the reference '%s': %w", i.Name, err)
		}
	}
	return types.Parse(forLibrary(s.Text), avro.WithLaxNames(validName))
}

// isBytes reports the one schema whose values Confluent's serializers write without Avro's length in front.
func isBytes(s *avro.Schema) bool { return string(s.Canonical()) == `"bytes"` }

type codec[T any] struct {
	own *avro.Schema // may be nil
}

func (c codec[T]) Writer(latest *format.Source) (w format.Writer[T], err error) {
	schema := c.own
	if latest != nil {
		schema, err = parse(*latest)
		if err != nil {
			return w, err
		}
		if c.own != nil {
			if err := avro.CheckCompatibility(c.own, schema); err != nil {
				return w, fmt.Errorf("it cannot hold the values of the program's schema: %w", err)
			}
		}
	}
	raw, hint := isBytes(schema), new(format.SizeHint)
	values := &sync.Pool{New: func() any { return new(T) }} // the library is fastest with a pointer, and &v would allocate
	w.Append = func(dst, prefix []byte, v T) ([]byte, error) {
		dst = format.Start(dst, prefix, hint.Size())
		var zero T
		p := values.Get().(*T)
		*p = v
		b, err := schema.AppendEncode(dst, p)
		*p = zero
		values.Put(p)
		hint.Note(max(0, len(b)-len(dst)))
		if raw && err == nil {
			_, n := binary.Varint(b[len(dst):])
			b = slices.Delete(b, len(dst), len(dst)+n)
		}
		return b, err
	}
	return w, nil
}

func (c codec[T]) Reader(written format.Source) ([]format.Message[T], error) {
	schema, err := parse(written)
	if err != nil {
		return nil, err
	}
	name, raw := recordName(plainJSON(written.Text)), isBytes(schema)
	var opts []avro.Opt
	if c.own == nil {
		opts = append(opts, avro.SkipUnknown()) // a newer writer may have fields that T lacks
	} else {
		schema, err = avro.Resolve(schema, c.own)
		if err != nil {
			return []format.Message[T]{format.Refused[T](name, fmt.Errorf("the program's schema cannot read it: %w", err))}, nil
		}
	}
	return []format.Message[T]{{Name: name, Decode: func(payload []byte) (v T, err error) {
		if raw {
			payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
		}
		rest, err := schema.Decode(payload, &v, opts...)
		if err != nil {
			return v, cmp.Or(missingField(err), err)
		}
		if len(rest) > 0 {
			return v, fmt.Errorf("%d bytes are left after the value", len(rest))
		}
		return v, nil
	}}}, nil
}
