// Package avroserde writes and reads records in Avro, with a schema registry. See package serde.
//
// Values are structs with tags such as `avro:"item"`, maps, or single values. Package github.com/twmb/avro encodes them,
// and its documentation lists the Go type of each Avro type. A value such as map[string]any{"shop.Paid": v} names the
// branch of a union. Decode returns that form in an interface, if the bare value would be written as another branch.
//
// A schema may have comments and a byte order mark. If a field's alias is the name of another field, the alias is ignored.
// client/docs/avro.md explains unions, the changes of a schema, and topics with several types.
package avroserde

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde/internal/model"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// New returns a Serde that writes T with an Avro schema, and reads T from other versions too. Fields that the writer did
// not have get their defaults, and fields that the schema does not have are skipped. A symbol or a branch that the schema
// lacks fails only the records that have it.
//
// schema may be empty. Records are then read with the schema that wrote them, and Encoder needs serde.UseLatest.
// Otherwise a struct needs a field for each field of the schema. New sends no request.
func New[T any](r *serde.Registry, schema string, opts ...serde.Option) (*serde.Serde[T], error) {
	schema = model.PlainJSON(schema)
	f := format.Format[T]{Type: string(serde.Avro), Text: schema, Name: model.RecordName(schema)}
	f.Compile = compile[T]
	s := new(serde.Serde[T])
	if err := format.Init(s, r, f, opts); err != nil {
		return nil, err
	}
	return s, nil
}

type codec[T any] struct {
	own *model.Schema // may be nil
}

// compile parses the program's own schema. Unlike a stored one, it must be valid.
func compile[T any](source format.Source) (_ format.Codec[T], err error) {
	var c codec[T]
	if source.Text == "" {
		return c, nil
	}
	c.own, err = parse(source)
	if err != nil {
		return c, err
	}
	if err := model.Validate(source.Text, importTexts(source)); err != nil {
		return c, err
	}
	library, err := c.own.Library()
	if err != nil {
		return c, err
	}
	// Zeros are a value of nearly every schema. Decoding them finds a misspelt tag before the first record does.
	zeros := make([]byte, 4096)
	if c.own.Check(zeros, model.MaxValues) == nil {
		_, err = library.Decode(zeros, new(T))
	}
	return c, missingField(err)
}

// missingField returns an error if err says that a struct lacks a field of the program's schema, and nil otherwise.
func missingField(err error) error {
	if !model.IsMissingField(err) {
		return nil
	}
	const advice = "add a field with that name in its avro tag, or remove it from the schema"
	return format.SetupError{Err: fmt.Errorf("%w: %s", err, advice)}
}

func parse(s format.Source) (*model.Schema, error) { return model.Parse(s.Text, importTexts(s)) }

func importTexts(s format.Source) (all []string) {
	for _, i := range s.Imports {
		all = append(all, i.Text)
	}
	return all
}
