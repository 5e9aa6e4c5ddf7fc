package model

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// member is a field of a Go struct, as the library maps it.
type member struct {
	index            []int
	tagged, omitZero bool
	contested        bool // another field has the same name and rank, so the library refuses both
}

var structs sync.Map // of reflect.Type to map[string]member

// members returns the fields of a struct by their Avro names, with those of embedded and inlined structs.
func members(t reflect.Type) map[string]member {
	if known, ok := structs.Load(t); ok {
		return known.(map[string]member)
	}
	all := map[string]member{}
	addMembers(all, []reflect.Type{t}, nil)
	structs.Store(t, all)
	return all
}

// addMembers adds the fields of the last type in path. A tagged field wins over others, and then the shallowest.
func addMembers(all map[string]member, path []reflect.Type, index []int) {
	for f := range path[len(path)-1].Fields() {
		parts := strings.Split(f.Tag.Get("avro"), ",")
		m := member{index: slices.Concat(index, f.Index), tagged: parts[0] != ""}
		m.omitZero = slices.Contains(parts[1:], "omitzero")
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		inlined := (f.Anonymous && !m.tagged) || (f.IsExported() && slices.Contains(parts[1:], "inline"))
		switch {
		case parts[0] == "-":
		case inlined && inner.Kind() == reflect.Struct:
			if !slices.Contains(path, inner) {
				addMembers(all, append(path, inner), m.index)
			}
		case f.IsExported():
			name := cmp.Or(parts[0], f.Name)
			if other, taken := all[name]; !taken || m.hides(other) {
				all[name] = m
			} else if !other.hides(m) {
				other.contested = true
				all[name] = other
			}
		}
	}
}

func (m member) hides(other member) bool {
	if m.tagged != other.tagged {
		return m.tagged
	}
	return len(m.index) < len(other.index)
}

// of returns the member of a struct, or a zero value if it is behind a nil pointer.
func (m member) of(v reflect.Value) reflect.Value {
	f, err := v.FieldByIndexErr(m.index)
	if err != nil {
		return reflect.Zero(v.Type().FieldByIndex(m.index).Type)
	}
	return f
}

// isZero is the library's test for the option omitzero.
func isZero(v reflect.Value) bool {
	if !indirect(v).IsValid() {
		return true
	}
	copied := reflect.New(v.Type()) // for a method with a pointer receiver
	copied.Elem().Set(v)
	if z, ok := boxed(copied.Elem()).(interface{ IsZero() bool }); ok {
		return z.IsZero()
	}
	return v.IsZero()
}

// indirect follows pointers and interfaces. The result is invalid for nil.
func indirect(v reflect.Value) reflect.Value {
	for range 10 { // a pointer may lead to itself
		if v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface {
			break
		}
		v = v.Elem()
	}
	return v
}

// boxed returns a value for the library, as a pointer if that gives it more methods or saves a copy.
func boxed(v reflect.Value) any {
	switch {
	case !v.IsValid():
		return nil
	case v.CanAddr() && v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface:
		return v.Addr().Interface()
	}
	return v.Interface()
}

var (
	arrayRecord = reflect.TypeFor[avro.ArrayRecord]()
	genericMap  = reflect.TypeFor[map[string]any]()
)

func isMap(v reflect.Value) bool {
	return v.Kind() == reflect.Map && v.Type().Key().Kind() == reflect.String
}

func isRow(v reflect.Value) bool { return v.IsValid() && v.Type() == arrayRecord }

func isList(v reflect.Value) bool {
	return (v.Kind() == reflect.Slice || v.Kind() == reflect.Array) && !isRow(v)
}

func keyOf(m reflect.Value, name string) reflect.Value {
	return reflect.ValueOf(name).Convert(m.Type().Key())
}

// HoldsAny reports whether a Go type has an interface somewhere, which is where NameBranches can put a name.
func HoldsAny(t reflect.Type) bool { return holds(t, reflect.Interface) }

// HoldsAnyOrMap reports whether a value of a Go type can take hundreds of bytes for one byte of Avro.
func HoldsAnyOrMap(t reflect.Type) bool { return holds(t, reflect.Interface) || holds(t, reflect.Map) }

func holds(t reflect.Type, kind reflect.Kind) (found bool) {
	parts := func(t reflect.Type) (all []reflect.Type) {
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			all = append(all, t.Elem())
		case reflect.Struct:
			for f := range t.Fields() {
				all = append(all, f.Type)
			}
		}
		return all
	}
	hasKind := func(t reflect.Type) bool { return t.Kind() == kind }
	format.Spread(t, parts, hasKind, func(reflect.Type) { found = true })
	return found
}
