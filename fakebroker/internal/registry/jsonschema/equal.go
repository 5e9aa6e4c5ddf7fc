package jsonschema

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strconv"

	js "github.com/santhosh-tekuri/jsonschema/v6"
)

// equal reports whether two schemas have the same keywords at every depth, apart from annotations.
func (j *comparison) equal(a, b *js.Schema) bool {
	return a == b || (j.classes[a] != 0 && j.classes[a] == j.classes[b])
}

// annotations are the fields of a schema that allow and forbid nothing.
var annotations = []string{"Location", "ID", "Anchor", "Title", "Description", "Default", "Comment", "ReadOnly",
	"WriteOnly", "Examples", "Deprecated"}

// shape is a schema as its own keywords and the list of its subschemas.
type shape struct {
	label    []byte
	children []*js.Schema
}

// maxRefinements limits the work for recursive schemas. Beyond it they get no class, and are compared keyword by keyword.
const maxRefinements = 1_000_000

// classify numbers all schemas at and below the roots, so that equal ones have the same number.
//
// A schema without a cycle below it is numbered once, after its subschemas. The others start in one class, which is
// split by the classes of their subschemas until nothing changes.
func classify(roots ...*js.Schema) map[*js.Schema]int {
	classes := map[*js.Schema]int{}
	shapes := map[*js.Schema]*shape{}
	numbers := map[string]int{}
	signature := func(s *js.Schema) string {
		b := append(binary.AppendUvarint(nil, uint64(len(shapes[s].label))), shapes[s].label...)
		for _, child := range shapes[s].children {
			b = binary.AppendUvarint(b, uint64(classes[child]))
		}
		return string(b)
	}
	var recursive []*js.Schema
	var visit func(s *js.Schema)
	visit = func(s *js.Schema) {
		if shapes[s] != nil {
			return
		}
		shapes[s] = &shape{}
		shapes[s].addFields(reflect.ValueOf(s).Elem())
		finite := true
		for _, child := range shapes[s].children {
			visit(child)
			finite = finite && classes[child] != 0
		}
		if finite {
			classes[s] = intern(numbers, signature(s))
		} else {
			recursive = append(recursive, s)
		}
	}
	for _, root := range roots {
		visit(root)
	}
	for work, before := 0, 0; work <= maxRefinements; work += len(recursive) {
		round, next := map[string]int{}, make([]int, len(recursive))
		for i, s := range recursive {
			next[i] = len(numbers) + intern(round, signature(s))
		}
		for i, s := range recursive {
			classes[s] = next[i]
		}
		if len(round) == before {
			return classes
		}
		before = len(round)
	}
	for _, s := range recursive {
		delete(classes, s)
	}
	return classes
}

// intern returns the number of a key, from 1.
func intern[K comparable](numbers map[K]int, key K) int {
	if numbers[key] == 0 {
		numbers[key] = len(numbers) + 1
	}
	return numbers[key]
}

// keywordFields are the indexes of the fields of js.Schema that matter. Reflection finds them, so that a keyword which
// the library adds is not overlooked.
var keywordFields = func() (indexes []int) {
	for i, f := range reflect.VisibleFields(reflect.TypeFor[js.Schema]()) {
		if f.IsExported() && !slices.Contains(annotations, f.Name) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}()

func (s *shape) addFields(schema reflect.Value) {
	for _, i := range keywordFields {
		if f := schema.Field(i); !f.IsZero() {
			s.addText(strconv.Itoa(i))
			s.add(f)
		}
	}
}

func (s *shape) addText(text string) {
	s.label = append(binary.AppendUvarint(s.label, uint64(len(text))), text...)
}

func (s *shape) add(v reflect.Value) {
	switch value := v.Interface().(type) {
	case *js.Schema:
		s.addText("schema")
		s.children = append(s.children, value)
	case *js.DynamicRef:
		s.addText(value.Anchor)
		s.children = append(s.children, value.Ref)
	case *any:
		s.addText(valueKey(*value))
	case *enum:
		s.add(reflect.ValueOf(slices.Sorted(maps.Keys(value.keys))))
	case *js.Enum:
		s.addText(valueKey(value.Values))
	case *big.Rat:
		s.addText(value.RatString())
	case js.Regexp:
		s.addText(fmt.Sprint(value))
	case *js.Format:
		s.addText(value.Name)
	case *js.Decoder:
		s.addText(value.Name)
	case *js.MediaType:
		s.addText(value.Name)
	default:
		s.addPlain(v)
	}
}

func (s *shape) addPlain(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		s.add(v.Elem())
	case reflect.Slice:
		s.addText("list of " + strconv.Itoa(v.Len()))
		for i := range v.Len() {
			s.add(v.Index(i))
		}
	case reflect.Map:
		s.addText("map of " + strconv.Itoa(v.Len()))
		members := make(map[string]reflect.Value, v.Len())
		for key, value := range v.Seq2() {
			members[fmt.Sprint(key.Interface())] = value
		}
		for _, key := range slices.Sorted(maps.Keys(members)) {
			s.addText(key)
			s.add(members[key])
		}
	default:
		s.addText(fmt.Sprint(v.Interface()))
	}
}
