package records

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// recordJSON is a line of appendRecordJSON, as produce reads it. produce does not use Topic and LogAppendTime.
type recordJSON struct {
	Topic                        string
	Partition, Offset, Timestamp wholeNumber // the last in milliseconds since 1970
	LogAppendTime                bool
	Cluster                      string // its id; set if the bytes of a side seem to name a schema
	bytesJSON
	KeySchema, ValueSchema string // set if the side was decoded: it is then JSON of any type
	KeyType, ValueType     string // the Protobuf message or the named Avro type
	KeyOmits, ValueOmits   string // the fields that the bytes have and the schema lacks
	Headers                []bytesJSON
}

// bytesJSON holds a key and a value, each either as JSON or in base64.
type bytesJSON struct {
	Key, Value             json.RawMessage // consume prints a string or null, unless it decodes
	KeyBase64, ValueBase64 []byte
}

// wholeNumber may also be in quotes, or end with ".0", as programs that know only floats write it.
type wholeNumber struct {
	n   int64
	set bool // false for null and for a missing field
}

// notWhole stands for any other JSON.
const notWhole = math.MinInt64

func parseWholeNumber(value []byte) wholeNumber {
	if string(value) == "null" {
		return wholeNumber{}
	}
	n, err := when.Int(strings.TrimSuffix(strings.Trim(string(value), `"`), ".0"), 64)
	if err != nil {
		n = notWhole
	}
	return wholeNumber{n, true}
}

// wrongNumber returns the name of a field that is notWhole, or "".
func (r *recordJSON) wrongNumber() string {
	for i, w := range [...]wholeNumber{r.Partition, r.Offset, r.Timestamp} {
		if w.n == notWhole {
			return [...]string{"partition", "offset", "timestamp"}[i]
		}
	}
	return ""
}

// field returns a pointer to the field with a name in lower case, or nil.
func (r *recordJSON) field(name []byte) any {
	switch string(name) {
	case "topic":
		return &r.Topic
	case "cluster":
		return &r.Cluster
	case "partition":
		return &r.Partition
	case "offset":
		return &r.Offset
	case "timestamp":
		return &r.Timestamp
	case "log_append_time":
		return &r.LogAppendTime
	case "key_schema":
		return &r.KeySchema
	case "key_type":
		return &r.KeyType
	case "key_omits":
		return &r.KeyOmits
	case "value_schema":
		return &r.ValueSchema
	case "value_type":
		return &r.ValueType
	case "value_omits":
		return &r.ValueOmits
	case "headers":
		return &r.Headers
	}
	return r.bytesJSON.field(name)
}

func (b *bytesJSON) field(name []byte) any {
	switch string(name) {
	case "key":
		return &b.Key
	case "key_base64":
		return &b.KeyBase64
	case "value":
		return &b.Value
	case "value_base64":
		return &b.ValueBase64
	}
	return nil
}

// parse fills r from a line. It follows the rules of encoding/json for a struct: a name may be in any case, and a
// repeated field is read into the earlier one. r then shares the memory of the line.
func (r *recordJSON) parse(object []byte) error {
	if err := checkUnicode(object); err != nil {
		return err
	}
	if object[0] != '{' { // null would become a tombstone
		return errNoObject
	}
	*r = recordJSON{}
	in := fieldReader{json: rawjson.NewReader(object)}
	in.object("", r.field)

	switch name := r.wrongNumber(); {
	case in.json.Failed():
		return syntaxError(object)
	case name != "" && (in.err == nil || in.unknown):
		return fmt.Errorf("%q cannot be this value: expected %s", name, expectedType(name))
	case in.err != nil:
		return in.err
	case !in.json.IsWhole():
		return errors.New("this line goes on after its JSON record: expected one record per line")
	}
	return nil
}

// syntaxError lets encoding/json describe a line that is not JSON.
func syntaxError(object []byte) error {
	err := json.NewDecoder(bytes.NewReader(object)).Decode(new(json.RawMessage))
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("this line ends inside a JSON record: expected one record per line")
	}
	return fmt.Errorf("this line is not a JSON record: %w", err)
}

// fieldReader reads a whole record even if a field is wrong, because a later syntax error explains more.
type fieldReader struct {
	json    *rawjson.Reader[[]byte]
	err     error // of the first wrong field
	unknown bool  // err is about the field's name
}

// object reads members into their fields. In errors, prefix stands before their names.
func (f *fieldReader) object(prefix string, field func(name []byte) any) {
	for written := range f.json.Members() {
		name := written
		to := field(name)
		if to == nil {
			name = bytes.Map(foldCase, written)
			to = field(name)
		}
		if to == nil { // a misspelt "value" would become a tombstone
			f.refuseName(written)
			f.json.Skip()
		} else if err := f.read(to); err != nil {
			f.refuseValue(prefix+string(name), err)
		}
	}
}

// foldCase returns the letter from a to z that equals r but for its case, or else r.
func foldCase(r rune) rune {
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		if 'a' <= other && other <= 'z' {
			return other
		}
	}
	return r
}

// read reads the next value into a field.
func (f *fieldReader) read(field any) (err error) {
	first := f.json.Peek()
	if headers, ok := field.(*[]bytesJSON); ok && first == '[' {
		f.headers(headers)
		return nil
	}
	value := f.json.Value()
	if f.json.Failed() {
		return nil
	}
	switch to := field.(type) {
	case *json.RawMessage:
		*to = value
		return nil
	case *wholeNumber:
		*to = parseWholeNumber(value)
		return nil
	case *string:
		if first == '"' {
			*to = string(rawjson.Unquote(value))
			return nil
		}
	case *[]byte:
		if first == '"' {
			*to, err = base64.StdEncoding.AppendDecode([]byte{}, rawjson.Unquote(value))
			return err
		}
	}
	return json.Unmarshal(value, field) // null, a bool, bytes as a list of numbers, or the wrong type
}

func (f *fieldReader) headers(to *[]bytesJSON) {
	list := (*to)[:0]
	for range f.json.Elements() {
		list = slices.Grow(list, 1)[:len(list)+1]
		header := &list[len(list)-1]
		if f.json.Peek() == '{' {
			f.object("headers.", header.field)
		} else if err := f.read(header); err != nil {
			f.refuseValue("headers", err)
		}
	}
	if len(list) == 0 {
		list = nil
	}
	*to = list
}

func (f *fieldReader) refuseName(name []byte) {
	if f.err != nil {
		return
	}
	f.unknown = true
	if string(name) == "incomplete" {
		f.err = errors.New("the download was cut here: to write only this part, remove this line")
		return
	}
	f.err = fmt.Errorf("unknown field %q: a record has key, value, headers, timestamp and partition. "+
		"To write each line as a value, leave out --input", name)
}

func (f *fieldReader) refuseValue(name string, cause error) {
	if f.err != nil {
		return
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](cause); ok {
		f.err = fmt.Errorf("%q cannot be this %s: expected %s", name, wrong.Value, expectedType(name))
		return
	}
	f.err = fmt.Errorf("key_base64 or value_base64: %w", cause)
}

func expectedType(field string) string {
	switch field {
	case "headers":
		return `a list such as [{"key":"a","value":"b"}]`
	case "timestamp":
		return "a whole number of milliseconds since 1970"
	case "partition", "offset":
		return "a whole number"
	case "log_append_time":
		return "true or false"
	}
	return "a string"
}
