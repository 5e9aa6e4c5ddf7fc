// Package jsonserde writes and reads records in JSON, with a JSON Schema in a schema registry. See package serde.
//
// Package encoding/json encodes the values. A schema without $schema is read as draft 7; drafts 4 to 2020-12 work. A pattern
// that Go's regexp does not support, such as a lookahead, is not checked.
package jsonserde

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// New returns a Serde that writes T as JSON with a JSON Schema, and reads T from any version. Properties that T does not
// have are skipped, and fields that the data does not have stay zero.
//
// Each value is checked against the schema that it is written with, on both sides; serde.Validate turns that off.
// schema may be empty for a Serde that only reads, or that has serde.UseLatest. New sends no request.
func New[T any](r *serde.Registry, schema string, opts ...serde.Option) (*serde.Serde[T], error) {
	schema = strings.TrimPrefix(schema, "\ufeff") // the byte order mark of an embedded file
	f := format.Format[T]{Type: string(serde.JSON), Text: schema, Name: title(schema)}
	f.Compile = func(imports []format.Import, validate bool) (format.Codec[T], error) {
		if schema == "" {
			return codec[T]{nil, validate}, nil
		}
		own, err := compile(format.Source{Text: schema, Imports: imports})
		return codec[T]{own, validate}, err
	}
	s := new(serde.Serde[T])
	if err := format.Init(s, r, f, opts); err != nil {
		return nil, err
	}
	return s, nil
}

func title(schema string) string {
	var s struct{ Title string }
	_ = json.Unmarshal([]byte(schema), &s) // compile reports errors
	return s.Title
}

type codec[T any] struct {
	own      *jsonschema.Schema // may be nil
	validate bool
}

func (c codec[T]) Writer(latest *format.Source) (w format.Writer[T], err error) {
	schema := c.own
	if latest != nil && c.validate {
		schema, err = compile(*latest)
		if err != nil {
			return w, err
		}
	}
	w.Append = func(dst, prefix []byte, v T) ([]byte, error) {
		b, err := appendJSON(dst, prefix, v)
		if err == nil && c.validate {
			err = check(schema, b[len(dst)+len(prefix):])
		}
		return b, err
	}
	return w, nil
}

// appender takes the output of a json.Encoder. That saves the copy that json.Marshal makes.
type appender struct {
	encoder     *json.Encoder
	dst, prefix []byte
}

var appenders = sync.Pool{New: func() any {
	a := &appender{}
	a.encoder = json.NewEncoder(a)
	return a
}}

func (a *appender) Write(b []byte) (int, error) {
	a.dst, a.prefix = append(format.Start(a.dst, a.prefix, len(b)), b...), nil
	return len(b), nil
}

// appendJSON appends prefix and then v. Write adds both, because only it knows how much room they need.
func appendJSON(dst, prefix []byte, v any) ([]byte, error) {
	a := appenders.Get().(*appender)
	a.dst, a.prefix = dst, prefix
	if err := a.encoder.Encode(v); err != nil {
		return nil, err
	}
	dst, a.dst = a.dst, nil
	appenders.Put(a)
	return dst[:len(dst)-1], nil // without the Encoder's newline
}

func (c codec[T]) Reader(written format.Source) (_ []format.Message[T], err error) {
	var schema *jsonschema.Schema
	if c.validate {
		schema, err = compile(written)
		if err != nil {
			return nil, err
		}
	}
	return []format.Message[T]{{Name: title(written.Text), Decode: func(payload []byte) (v T, err error) {
		if c.validate {
			if err := check(schema, payload); err != nil {
				return v, err
			}
		}
		err = json.Unmarshal(payload, &v)
		return v, err
	}}}, nil
}

// check returns the place and the keyword of a violation. The library's own text would put the record's data into logs.
func check(schema *jsonschema.Schema, text []byte) error {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return err
	}
	err = schema.Validate(value)
	e, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return err
	}
	for len(e.Causes) > 0 {
		e = e.Causes[0]
	}
	problem := "is not allowed by the schema"
	switch k := e.ErrorKind.(type) {
	case *kind.Required:
		problem = fmt.Sprintf("lacks the required properties %q", k.Missing)
	case *kind.AdditionalProperties:
		problem = fmt.Sprintf("has the additional properties %q", k.Properties)
	case *kind.Type:
		problem = fmt.Sprintf("is %s, and the schema wants %s", k.Got, strings.Join(k.Want, " or "))
	default:
		if keyword := k.KeywordPath(); len(keyword) > 0 {
			problem = fmt.Sprintf("violates the keyword %q", keyword[0])
		}
	}
	return fmt.Errorf("the JSON at /%s %s", strings.Join(e.InstanceLocation, "/"), problem)
}

// base is the address of a schema without $id. References are relative to it.
const base = "registry:///"

func compile(s format.Source) (*jsonschema.Schema, error) {
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(s.Text))
	if err != nil {
		return nil, err
	}
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	c.UseLoader(loader(s.Imports))
	c.UseRegexpEngine(compilePattern)
	const self = base + "(schema)" // no reference has this name
	if err := c.AddResource(self, doc); err != nil {
		return nil, err
	}
	return c.Compile(self)
}

// loader finds the target of a $ref among the references. It never reads a file or the network.
type loader []format.Import

func (l loader) Load(url string) (any, error) {
	var best format.Import // "b/a.json" wins over "a.json"
	for _, i := range l {
		if (url == i.Name || strings.HasSuffix(url, "/"+strings.TrimLeft(i.Name, "./"))) && len(i.Name) > len(best.Name) {
			best = i
		}
	}
	if best.Name == "" {
		return nil, fmt.Errorf("no reference has the name %q: see serde.References", strings.TrimPrefix(url, base))
	}
	return jsonschema.UnmarshalJSON(strings.NewReader(best.Text))
}

// compilePattern accepts patterns that Go cannot match. Otherwise no record with such a schema could be read.
func compilePattern(text string) (jsonschema.Regexp, error) {
	if re, err := regexp.Compile(text); err == nil {
		return re, nil
	}
	return uncheckedPattern(text), nil
}

type uncheckedPattern string

func (uncheckedPattern) MatchString(string) bool { return true }
func (p uncheckedPattern) String() string        { return string(p) }
