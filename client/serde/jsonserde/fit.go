package jsonserde

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// fit compares a schema with a Go type, by walking both. Records may have more than their schema declares, so a
// difference never fails a record that decodes. It says who is at fault for one that does not.
type fit struct {
	warnings []string
	misfits  []misfit
	disjoint error // the Go type is a struct that shares no field with the whole record

	seen map[place]bool
}

// place is where the values of a schema go. field is the JSON name of the struct field around them, if there is one.
type place struct {
	schema *jsonschema.Schema
	goType reflect.Type
	field  string
}

func (p place) String() string {
	if p.field == "" {
		return "the value"
	}
	return fmt.Sprintf("the field %q", p.field)
}

// misfit is a place where only null fits.
type misfit struct {
	place
	err error
}

// explains reports whether e is about the Go type of m, in its field. Go 1.26 gives a path of the struct's names.
// Go 1.27 gives the record's own keys, in their case, and with the indexes of arrays and the keys of maps.
func (m misfit) explains(e *json.UnmarshalTypeError) bool {
	inField := m.field == "" || strings.Contains(strings.ToLower("."+e.Field+"."), strings.ToLower("."+m.field+"."))
	return inField && e.Type != nil && format.Pointee(e.Type) == m.goType
}

var timeType = reflect.TypeFor[time.Time]()

// blame returns the error of json.Unmarshal, as a format.Misfit if it comes from a place where no value fits.
func (f *fit) blame(err error) error {
	wrongType, hasPath := errors.AsType[*json.UnmarshalTypeError](err)
	_, isTime := errors.AsType[*time.ParseError](err)
	isTime = isTime || strings.HasPrefix(err.Error(), "Time.UnmarshalJSON") // that error has no type
	for _, m := range f.misfits {
		explained := hasPath && m.explains(wrongType)
		if explained || (isTime && m.goType == timeType) {
			return fmt.Errorf("%w: %w", m.err, err)
		}
	}
	return err
}

func (f *fit) warn(text string, args ...any) format.Misfit {
	text = fmt.Sprintf(text, args...)
	f.warnings = append(f.warnings, text)
	return format.Misfit(text)
}

// compare compares a Go type with the schemas that its values may have.
func (f *fit) compare(goType reflect.Type, field string, schemas ...*jsonschema.Schema) {
	all := applying(schemas)
	if len(all) == 0 {
		return
	}
	p := place{all[0], format.Pointee(goType), field}
	takes := jsonTypes(p.goType)
	if takes == nil || f.seen[p] {
		return
	}
	f.seen[p] = true

	declared := declaredTypes(all, p.goType)
	if len(declared) > 0 && !slices.ContainsFunc(declared, func(t string) bool { return slices.Contains(takes, t) }) {
		err := f.warn("%v is %s, which does not fit the Go type %v", p, strings.Join(declared, " or "), p.goType)
		f.misfits = append(f.misfits, misfit{p, err})
		return
	}

	switch {
	case takes[0] == "object" && p.goType.Kind() == reflect.Struct:
		f.compareFields(p, all)
	case takes[0] == "object", takes[0] == "array":
		var elements []*jsonschema.Schema
		for _, s := range all {
			values, _ := s.AdditionalProperties.(*jsonschema.Schema)
			items, _ := s.Items.(*jsonschema.Schema)
			elements = append(elements, values, items, s.Items2020)
		}
		f.compare(p.goType.Elem(), field, elements...)
	}
}

func (f *fit) compareFields(p place, all []*jsonschema.Schema) {
	if err := f.checkShared(p, all); err != nil {
		if len(f.seen) == 1 {
			f.disjoint = err
		}
		return
	}
	for _, s := range all {
		for _, branch := range slices.Concat(s.OneOf, s.AnyOf) {
			_ = f.checkShared(p, applying([]*jsonschema.Schema{branch})) // the struct reads other branches
		}
	}

	properties, fields := propertiesOf(all), jsonFields(p.goType)
	if len(properties) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		field, schemas := fields[name], properties[strings.ToLower(name)]
		switch {
		case !field.IsExported() && !field.Anonymous:
			f.warn("%v.%s is not exported, so it is neither read nor written", p.goType, field.Name)
		case schemas == nil:
			f.warn("the schema has no property %q for %v.%s: correct its tag", name, p.goType, field.Name)
		case !strings.Contains(field.Tag.Get("json"), ",string"):
			f.compare(field.Type, name, schemas...)
		}
	}
}

// checkShared warns if the schemas have properties, and a struct with fields has none of them.
func (f *fit) checkShared(p place, all []*jsonschema.Schema) error {
	properties := propertiesOf(all)
	for name := range jsonFields(p.goType) {
		if properties[strings.ToLower(name)] != nil {
			return nil
		}
	}
	for _, s := range all {
		if len(s.Properties) > 0 && p.goType.NumField() > 0 {
			example := slices.Min(slices.Collect(maps.Keys(s.Properties)))
			return f.warn("%v shares no field with the Go type %v: add tags such as json:%q", p, p.goType, example)
		}
	}
	return nil
}

// propertiesOf returns the properties by their names in lower case, because package json ignores the case.
func propertiesOf(all []*jsonschema.Schema) map[string][]*jsonschema.Schema {
	properties := map[string][]*jsonschema.Schema{}
	for _, s := range all {
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			key := strings.ToLower(name)
			properties[key] = append(properties[key], s.Properties[name])
		}
	}
	return properties
}

// applying returns the schemas that are not nil, and all others that describe the same value.
func applying(todo []*jsonschema.Schema) (all []*jsonschema.Schema) {
	for i := 0; i < len(todo); i++ {
		if s := todo[i]; s != nil && !slices.Contains(all, s) {
			all = append(all, s)
			todo = slices.Concat(todo, []*jsonschema.Schema{s.Ref, s.Then, s.Else}, s.AllOf, s.AnyOf, s.OneOf)
		}
	}
	return all
}

// declaredTypes returns the types that the schemas name, without null.
func declaredTypes(all []*jsonschema.Schema, goType reflect.Type) (types []string) {
	for _, s := range all {
		if goType == timeType && s.Format != nil && slices.Contains([]string{"date", "time"}, s.Format.Name) {
			return []string{"a " + s.Format.Name} // a time.Time needs both
		}
		if s.Types != nil {
			types = append(types, s.Types.ToStrings()...)
		}
	}
	return slices.DeleteFunc(types, func(t string) bool { return t == "null" })
}

// jsonTypes returns the JSON types that package json decodes into t, or nil if that may be any.
func jsonTypes(t reflect.Type) []string {
	switch zero := reflect.Zero(t); {
	case t != timeType && decodesItself(t):
		return nil
	case t == reflect.TypeFor[json.Number]():
		return []string{"number", "integer", "string"}
	case t.Kind() == reflect.String, reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return []string{"string"}
	case t.Kind() == reflect.Bool:
		return []string{"boolean"}
	case zero.CanInt(), zero.CanUint(), zero.CanFloat():
		return []string{"number", "integer"}
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return []string{"array", "string"}
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		return []string{"array"}
	case t.Kind() == reflect.Struct, t.Kind() == reflect.Map:
		return []string{"object"}
	}
	return nil
}

// jsonFields returns the exported or tagged fields of a struct by their JSON names, with those of embedded structs.
func jsonFields(t reflect.Type) map[string]reflect.StructField {
	fields := map[string]reflect.StructField{}
	structs := []reflect.Type{t}
	for i := 0; i < len(structs); i++ {
		for field := range structs[i].Fields() {
			tag, inner := field.Tag.Get("json"), format.Pointee(field.Type)
			name, _, _ := strings.Cut(tag, ",")
			_, hidden := fields[cmp.Or(name, field.Name)]
			switch {
			case field.Anonymous && name == "" && inner.Kind() == reflect.Struct:
				if !slices.Contains(structs, inner) {
					structs = append(structs, inner)
				}
			case tag == "-", hidden:
			case field.IsExported(), name != "":
				fields[cmp.Or(name, field.Name)] = field
			}
		}
	}
	return fields
}
