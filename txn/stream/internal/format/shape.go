package format

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Shape describes what the bytes of a value depend on, to notice that a program has changed it. It is the same after a
// type is renamed, its fields are reordered, or a number in JSON gets more bits.
func (f *Format) Shape() string {
	if !f.Custom && f.Name != jsonName {
		return f.Name
	}
	return f.Name + " " + shapeOf(f.Type, 0)
}

// maxDepth is how many levels of a type its shape describes. Types may contain themselves, and generated ones do so in
// very many ways.
const maxDepth = 6

func shapeOf(t reflect.Type, depth int) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if depth > maxDepth {
		return ""
	}

	switch zero := reflect.Zero(t); {
	case marshals(t):
		return "method"
	case t.Kind() == reflect.Struct:
		return "{" + strings.Join(fieldShapes(t, depth), ",") + "}"
	case t.Kind() == reflect.Map:
		return "{*:" + shapeOf(t.Elem(), depth+1) + "}"
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		return "[" + shapeOf(t.Elem(), depth+1) + "]"
	case zero.CanInt() || zero.CanUint():
		return "integer"
	case zero.CanFloat():
		return "float"
	}
	return t.Kind().String()
}

// fieldShapes describes the fields of a struct under their names in JSON, sorted. Embedded structs add their fields.
func fieldShapes(t reflect.Type, depth int) (list []string) {
	for f := range t.Fields() {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case !isStored(f):
		case f.Anonymous && tag == "" && f.Type.Kind() == reflect.Struct:
			list = append(list, fieldShapes(f.Type, depth)...)
		case f.IsExported():
			list = append(list, fmt.Sprintf("%q:%s", cmp.Or(tag, f.Name), shapeOf(f.Type, depth+1)))
		}
	}
	slices.Sort(list)
	return list
}
