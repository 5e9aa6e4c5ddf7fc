package avroserde

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"math/rand/v2"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests are inside the package because reflect makes their Go types, and New needs a type at compile time.

func captureLog(t *testing.T) *bytes.Buffer {
	log, before := new(bytes.Buffer), slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	t.Cleanup(func() { slog.SetDefault(before) })
	return log
}

// read decodes a payload as a Serde for goType does. own is the program's schema, or empty.
func read(own, written string, goType reflect.Type, payload []byte) (reflect.Value, error) {
	b := &binding{goType: goType}
	if err := b.compile(format.Source{Text: own}); err != nil {
		return reflect.Value{}, err
	}
	r, err := b.newReader(format.Source{Text: written})
	if err != nil {
		return reflect.Value{}, err
	}
	v := reflect.New(goType)
	return v.Elem(), r.decode(payload, v.Interface())
}

func isMisfit(err error) bool {
	_, ok := errors.AsType[format.Misfit](err)
	return ok
}

type (
	printsOnly  struct{ text string }
	appendsOnly struct{ text string }
	parsesOnly  struct{ first byte }
	nullString  struct {
		String string
		Valid  bool
	}
)

func (p printsOnly) MarshalText() ([]byte, error)         { return []byte(p.text), nil }
func (p appendsOnly) AppendText(b []byte) ([]byte, error) { return append(b, p.text...), nil }
func (p *parsesOnly) UnmarshalText(b []byte) error        { p.first = b[0]; return nil } // it panics for ""

// The library is the judge: what it reads is read, what it writes passes New, and all else is the program's fault.
func TestEachGoTypeFitsTheAvroTypesThatTheLibraryConverts(t *testing.T) {
	captureLog(t)
	const uuid = "123e4567-e89b-12d3-a456-426614174000"
	logical := func(kind, name string) string { return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, name) }
	fixed := func(size int, more string) string {
		return fmt.Sprintf(`{"type":"fixed","name":"F","size":%d%s}`, size, more)
	}
	const decimal = `,"logicalType":"decimal","precision":4,"scale":0`
	twelve, sixteen := make([]byte, 12), make([]byte, 16)
	anyBytes := []any{[]byte{1}, twelve, sixteen}
	avroValues := map[string][]any{
		`"null"`: {nil}, `"boolean"`: {true}, `"int"`: {1}, `"long"`: {1}, `"float"`: {1}, `"double"`: {1},
		`"string"`: {"1", "192.0.2.1", "2026-01-31T09:30:00Z"}, `"bytes"`: anyBytes,
		`{"type":"enum","name":"E","symbols":["A"]}`: {"A"},
		`{"type":"array","items":"int"}`:             {[]int{1}, make([]int, 12), make([]int, 16)},
		`{"type":"map","values":"int"}`:              {map[string]int{"a": 1}},
		`{"type":"bytes"` + decimal + `}`:            anyBytes,

		fixed(12, ""): {twelve}, fixed(12, decimal): {twelve}, fixed(12, `,"logicalType":"duration"`): {twelve},
		fixed(16, `,"logicalType":"uuid"`): {sixteen}, logical("string", "uuid"): {uuid},
		logical("bytes", "big-decimal"): {big.NewRat(1, 1)}, logical("int", "date"): {1},
		logical("int", "time-millis"): {1}, logical("long", "time-micros"): {1},
		logical("long", "timestamp-micros"): {1}, logical("long", "local-timestamp-millis"): {1},
	}
	goValues := []any{true, int8(0), 0, uint64(0), float32(1), 1.0, "A", "1", uuid, "2026-01-31", "09:30:00",
		"2026-01-31T09:30:00Z", "twelve bytes", json.Number("1"), []byte("A"), twelve, sixteen, [12]byte{}, [16]byte{},
		time.Unix(0, 0), time.Second, *big.NewRat(1, 1), big.NewRat(1, 1), big.NewInt(1), big.NewFloat(1),
		avro.Duration{}, []int{1}, []string{"a"}, map[string]int{"a": 1}, map[int]int{1: 1}, map[string]any{"a": 1},
		net.IPv4(192, 0, 2, 1), printsOnly{"A"}, appendsOnly{"A"}, printsOnly{uuid}, printsOnly{"1"},
		printsOnly{"twelve bytes"}, parsesOnly{}, nullString{}, new(fmt.Stringer), new(any), avro.ArrayRecord{1}}

	for kind, values := range avroValues {
		schema := `{"type":"record","name":"R","fields":[{"name":"v","type":` + kind + `}]}`
		library := avro.MustParse(schema)
		for _, goValue := range goValues {
			name := fmt.Sprintf("%s as %T", kind, goValue)
			field := reflect.StructField{Name: "V", Type: reflect.TypeOf(goValue), Tag: `avro:"v"`}
			goType := reflect.StructOf([]reflect.StructField{field})
			written := reflect.New(goType).Elem()
			written.Field(0).Set(reflect.ValueOf(goValue))
			if _, err := library.Encode(written.Interface()); err == nil {
				if err := (&binding{goType: goType}).compile(format.Source{Text: schema}); err != nil {
					t.Errorf("%s can be written: %v", name, err)
				}
			}

			var readable, misfit bool
			for _, value := range values {
				payload, err := library.Encode(map[string]any{"v": value})
				require.NoError(t, err, name)
				_, bare := library.Decode(payload, reflect.New(goType).Interface())
				_, err = read("", schema, goType, payload)
				require.Equal(t, bare == nil, err == nil, "%s: %v", name, err)
				readable, misfit = readable || err == nil, isMisfit(err)
			}
			// Only a record shows whether a method takes its text, or whether a Go array has its length.
			_, parses := reflect.New(field.Type).Interface().(interface{ UnmarshalText([]byte) error })
			isBig := strings.HasPrefix(field.Type.String(), "*big.")
			undecided := parses || isBig || field.Type.Kind() == reflect.Array
			if !readable && !misfit && !undecided {
				t.Errorf("%s never fits, and the record is blamed", name)
			}
		}
	}
}

// drawn is an Avro type with a value, and a Go type that may have faults.
type drawn struct {
	schema string
	value  any           // in the library's generic form
	whole  reflect.Value // what the Go type has if nothing is lost
}

type drawer struct {
	*rand.Rand
	names  int
	faults int
	// places has for each field of a struct the texts by which a warning may name it.
	places map[string][]string
}

func (d *drawer) name(prefix string) string {
	d.names++
	return fmt.Sprintf("%s%03d", prefix, d.names)
}

func (d *drawer) leaf() drawn {
	at := time.UnixMilli(1 + d.Int64N(1<<40)).UTC()
	all := []struct {
		schema string
		value  any
	}{{`"boolean"`, true}, {`"int"`, 1 + d.Int32N(99)}, {`"long"`, 1 + d.Int64N(1<<60)}, {`"double"`, 1.5},
		{`"string"`, "tea"}, {`"bytes"`, []byte{1, 2}}, {`{"type":"long","logicalType":"timestamp-millis"}`, at},
		{`{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`, big.NewRat(1999, 100)},
		{`{"type":"enum","name":"` + d.name("E") + `","symbols":["NEW","PAID"]}`, "PAID"}}
	one := all[d.IntN(len(all))]
	out := drawn{one.schema, one.value, reflect.ValueOf(one.value)}
	if d.IntN(30) == 0 {
		d.faults++
		out.whole = reflect.ValueOf([]any{nullString{"a", true}, []bool{true}, complex(1, 1)}[d.IntN(3)])
	}
	return out
}

// anyType draws a type. around are the names of the fields that it is inside.
func (d *drawer) anyType(depth int, around []string) drawn {
	choice := d.IntN(9)
	if depth == 0 || choice > 4 {
		return d.leaf()
	}
	if choice > 2 {
		return d.record(depth-1, around)
	}
	in := d.anyType(depth-1, around)
	switch {
	case choice == 0:
		list := reflect.Append(reflect.Zero(reflect.SliceOf(in.whole.Type())), in.whole)
		return drawn{`{"type":"array","items":` + in.schema + `}`, []any{in.value}, list}
	case choice == 1:
		m := reflect.MakeMap(reflect.MapOf(reflect.TypeFor[string](), in.whole.Type()))
		m.SetMapIndex(reflect.ValueOf("k"), in.whole)
		return drawn{`{"type":"map","values":` + in.schema + `}`, map[string]any{"k": in.value}, m}
	case strings.HasPrefix(in.schema, "["):
		return in
	}
	pointer := reflect.New(in.whole.Type())
	pointer.Elem().Set(in.whole)
	return drawn{`["null",` + in.schema + `]`, in.value, pointer}
}

func (d *drawer) record(depth int, around []string) drawn {
	var schemas []string
	var fields []reflect.StructField
	var values []reflect.Value
	generic := map[string]any{}
	untagged := d.IntN(12) == 0
	for i := range 1 + d.IntN(4) {
		name := d.name("f")
		in := d.anyType(depth, append(around[:len(around):len(around)], name))
		tag := `avro:"` + name + `"`
		inSchema, inStruct := true, true
		switch fault := d.IntN(25); {
		case untagged, fault == 0:
			tag = []string{"", `json:"` + name + `"`}[d.IntN(2)]
		case fault == 1:
			tag = `avro:"` + name + `x"`
		case fault == 2 && i > 0:
			inSchema = false
		case fault == 3 && i > 0:
			inStruct = false
		default:
			d.faults--
		}
		d.faults++
		if inSchema {
			schemas = append(schemas, fmt.Sprintf(`{"name":%q,"type":%s}`, name, in.schema))
			generic[name] = in.value
		}
		if inStruct {
			goName := strings.ToUpper(name)
			fields = append(fields, reflect.StructField{Name: goName, Type: in.whole.Type(), Tag: reflect.StructTag(tag)})
			values = append(values, in.whole)
			d.places[goName] = []string{"." + goName + " is neither"}
			if len(around) > 0 { // a struct without a common field is named as a whole
				d.places[goName] = append(d.places[goName], `field \"`+around[len(around)-1]+`\" of `)
			}
		}
	}
	whole := reflect.New(reflect.StructOf(fields)).Elem()
	for i, v := range values {
		whole.Field(i).Set(v)
	}
	schema := fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, d.name("R"), strings.Join(schemas, ","))
	return drawn{schema, generic, whole}
}

// unnamedLosses returns the fields in which got differs from whole, and which the log does not name.
func (d *drawer) unnamedLosses(whole, got reflect.Value, field, log string) (lost []string) {
	if reflect.DeepEqual(whole.Interface(), got.Interface()) {
		return nil
	}
	switch kind := whole.Kind(); {
	case got.IsZero() && (kind != reflect.Struct || whole.Type().Name() != ""):
	case kind == reflect.Pointer:
		return d.unnamedLosses(whole.Elem(), got.Elem(), field, log)
	case kind == reflect.Slice:
		return d.unnamedLosses(whole.Index(0), got.Index(0), field, log)
	case kind == reflect.Map:
		return d.unnamedLosses(whole.MapIndex(reflect.ValueOf("k")), got.MapIndex(reflect.ValueOf("k")), field, log)
	case kind == reflect.Struct && whole.Type().Name() == "":
		for f, v := range whole.Fields() {
			lost = append(lost, d.unnamedLosses(v, got.FieldByIndex(f.Index), f.Name, log)...)
		}
	default:
		return []string{field + " has changed"}
	}
	for _, place := range d.places[field] {
		if got.IsZero() && strings.Contains(log, place) {
			return nil
		}
	}
	if len(lost) == 0 && whole.Type().Name() == "" && whole.Kind() == reflect.Struct {
		return nil
	}
	return append(lost, field)
}

func TestAValueArrivesWholeOrAnErrorOrTheWarningSaysWhy(t *testing.T) {
	log := captureLog(t)
	outcomes := map[string]int{}
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 200, 2000)) {
		d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0)), places: map[string][]string{}}
		r := d.record(3, nil)
		goType, library := r.whole.Type(), avro.MustParse(r.schema)
		name := fmt.Sprintf("seed %d: %s as %v", seed, r.schema, goType)
		judge := func(got reflect.Value, err error) {
			require.True(t, d.faults > 0 || (err == nil && log.Len() == 0), "%s: %v %s", name, err, log)
			require.LessOrEqual(t, strings.Count(log.String(), "\n"), 1, name)
			switch {
			case err != nil:
				require.True(t, isMisfit(err), "%s: the record is blamed: %v", name, err)
				outcomes["error"]++
			case reflect.DeepEqual(r.whole.Interface(), got.Interface()):
				outcomes["whole"]++
			default:
				require.Empty(t, d.unnamedLosses(r.whole, got, "", log.String()), "%s\n%s", name, log)
				outcomes["warning"]++
			}
			log.Reset()
		}

		payload, err := library.Encode(r.value)
		require.NoError(t, err, name)
		judge(read("", r.schema, goType, payload))
		judge(read(r.schema, r.schema, goType, payload))

		// What New lets the program write must come back too. An error of the encoder is enough.
		if (&binding{goType: goType}).compile(format.Source{Text: r.schema}) == nil {
			if payload, err := library.Encode(r.whole.Interface()); err == nil {
				got := reflect.New(goType)
				_, err = library.Decode(payload, got.Interface())
				judge(got.Elem(), err)
			}
		}
		log.Reset()
	}
	t.Log(outcomes)
}
