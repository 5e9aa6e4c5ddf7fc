package format

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An outline says what the stored bytes of a type mean, so that the next version of a program can tell whether it reads
// them correctly. It is stored; FORMATS.md has its grammar. It has no name of a Go type, and nothing that an encoder
// has produced, so neither a renamed type nor another version of Go changes it.
//
//	{cents:N;lines:[{sku:S;}];note!:S;at:T;}

// The outlines that are no JSON. A binary number has the name of its format, such as int64.
const (
	codecOutline = "?"
	textOutline  = "text"
)

// The kinds of JSON values. Those with elements or fields are their opening brackets.
const (
	unknownKind = '*' // it has methods of its own
	stringKind  = 'S'
	integerKind = 'N'
	floatKind   = 'F'
	float32Kind = 'G'
	timeKind    = 'T'
	boolKind    = 'B'
	bytesKind   = 'Y'
	quotedKind  = 'Q' // it has the option "string"
	listKind    = '['
	mapKind     = '<'
	structKind  = '{'
)

const (
	// repeatMark and a number stand for a struct that has begun earlier in the outline. So an outline grows only with
	// the number of types, however they contain each other.
	repeatMark = "@"
	digestMark = "#"
)

// Digest returns a short text that stands for an outline. It shows only whether that has changed.
func Digest(outline string) string {
	return fmt.Sprintf("%s%08x", digestMark, crc32.ChecksumIEEE([]byte(outline)))
}

func isDigest(outline string) bool { return strings.HasPrefix(outline, digestMark) }

// KeyOutline returns the outline of a format whose bytes must stay the same.
func (f *Format) KeyOutline() string { return f.outline(marshals) }

// ValueOutline returns the outline of a format whose old bytes must only be decoded.
func (f *Format) ValueOutline() string {
	return f.outline(func(t reflect.Type) bool { return marshals(t) || unmarshals(t) })
}

func (f *Format) outline(isOpaque func(reflect.Type) bool) string {
	switch {
	case f.Custom:
		return codecOutline
	case f.Name == "string" || f.Name == "bytes":
		return textOutline
	case f.Name != jsonName:
		return f.Name
	}

	o := outliner{isOpaque: isOpaque}
	return o.value(f.Type, nil)
}

func unmarshals(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// outliner writes the outline of a JSON type.
type outliner struct {
	isOpaque func(reflect.Type) bool
	structs  []reflect.Type // in the order in which they have begun
}

// value describes a type. open are the pointers, lists and maps that lead to it from the last struct.
func (o *outliner) value(t reflect.Type, open []reflect.Type) string {
	if t == reflect.TypeFor[time.Time]() {
		return string(timeKind)
	}
	if o.isOpaque(t) || slices.Contains(open, t) {
		return string(unknownKind)
	}
	if i := slices.Index(o.structs, t); i >= 0 {
		return repeatMark + strconv.Itoa(i)
	}
	open = append(open, t)

	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.Pointer:
		return o.value(t.Elem(), open)
	case t.Kind() == reflect.Struct:
		o.structs = append(o.structs, t)
		return "{" + o.fields(t, nil) + "}"
	case t.Kind() == reflect.Map:
		return "<" + o.value(t.Elem(), open) + ">"
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && !marshals(t.Elem()):
		return string(bytesKind)
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		return "[" + o.value(t.Elem(), open) + "]"
	case zero.CanInt() || zero.CanUint():
		return string(integerKind)
	case t.Kind() == reflect.Float32:
		return string(float32Kind)
	case zero.CanFloat() || t == reflect.TypeFor[json.Number]():
		return string(floatKind)
	case t.Kind() == reflect.String:
		return string(stringKind)
	case t.Kind() == reflect.Bool:
		return string(boolKind)
	}
	return string(unknownKind)
}

// fields describes the fields of a struct, in their order. Embedded structs add theirs. open are those that embed t.
func (o *outliner) fields(t reflect.Type, open []reflect.Type) (text string) {
	open = append(open, t)
	for f := range t.Fields() {
		name, rest, _ := strings.Cut(f.Tag.Get("json"), ",")
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}

		switch isEmbedded := f.Anonymous && inner.Kind() == reflect.Struct; {
		case !isStored(f):
		case isEmbedded && name == "":
			if !slices.Contains(open, inner) {
				text += o.fields(inner, open)
			}
		case isEmbedded || f.IsExported():
			text += fieldText(cmp.Or(name, f.Name), strings.Split(rest, ","), o.value(f.Type, nil))
		}
	}
	return text
}

func fieldText(name string, options []string, value string) string {
	name = url.QueryEscape(name)
	if slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero") {
		name += "!"
	}
	isScalar := slices.Contains([]byte{integerKind, floatKind, float32Kind, boolKind, stringKind}, value[0])
	if isScalar && slices.Contains(options, "string") {
		value = string(quotedKind)
	}
	return name + ":" + value + ";"
}

// value is a parsed outline of JSON. It may contain itself.
type value struct {
	kind   byte
	elem   *value // of a list or map
	fields []field
}

type field struct {
	name     string
	optional bool // JSON leaves its zero value out
	*value
}

// parse reads an outline of JSON. What it cannot read is of the unknown kind.
func parse(outline string) *value {
	v, _ := new(parser).value(outline)
	return v
}

type parser struct {
	structs []*value // in the order in which they have begun
}

// value reads one from the start of text.
func (p *parser) value(text string) (v *value, rest string) {
	if number, ok := strings.CutPrefix(text, repeatMark); ok {
		rest = strings.TrimLeft(number, "0123456789")
		if i, err := strconv.Atoi(strings.TrimSuffix(number, rest)); err == nil && i < len(p.structs) {
			return p.structs[i], rest
		}
	}
	if text == "" {
		return &value{kind: unknownKind}, ""
	}
	v, rest = &value{kind: text[0]}, text[1:]
	switch v.kind {
	case stringKind, integerKind, floatKind, float32Kind, timeKind, boolKind, bytesKind, quotedKind, unknownKind:
		return v, rest
	case listKind, mapKind:
		v.elem, rest = p.value(rest)
	case structKind:
		p.structs = append(p.structs, v)
		for rest != "" && rest[0] != '}' {
			var f field
			f.name, rest, _ = strings.Cut(rest, ":")
			f.name, f.optional = strings.CutSuffix(f.name, "!")
			f.name, _ = url.QueryUnescape(f.name)
			f.value, rest = p.value(rest)
			v.fields, rest = append(v.fields, f), strings.TrimPrefix(rest, ";")
		}
	default:
		rest = ""
	}

	if rest == "" { // it has no closing bracket
		return &value{kind: unknownKind}, ""
	}
	return v, rest[1:]
}
