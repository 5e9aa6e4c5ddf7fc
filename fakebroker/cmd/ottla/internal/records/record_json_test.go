package records

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// taggedRecord is the form of a record for encoding/json.
type taggedRecord struct {
	Topic         string           `json:"topic,omitempty"`
	Partition     *json.RawMessage `json:"partition,omitempty"`
	Offset        *json.RawMessage `json:"offset,omitempty"`
	Timestamp     *json.RawMessage `json:"timestamp,omitempty"`
	LogAppendTime bool             `json:"log_append_time,omitempty"`
	Cluster       string           `json:"cluster,omitempty"`
	taggedPair
	KeySchema   string       `json:"key_schema,omitempty"`
	KeyType     string       `json:"key_type,omitempty"`
	KeyOmits    string       `json:"key_omits,omitempty"`
	ValueSchema string       `json:"value_schema,omitempty"`
	ValueType   string       `json:"value_type,omitempty"`
	ValueOmits  string       `json:"value_omits,omitempty"`
	Headers     []taggedPair `json:"headers,omitempty"`
}

type taggedPair struct {
	Key         json.RawMessage `json:"key,omitempty"`
	KeyBase64   []byte          `json:"key_base64,omitempty"`
	Value       json.RawMessage `json:"value,omitempty"`
	ValueBase64 []byte          `json:"value_base64,omitempty"`
}

func (p taggedPair) plain() bytesJSON { return bytesJSON{p.Key, p.Value, p.KeyBase64, p.ValueBase64} }

func (r taggedRecord) plain() recordJSON {
	number := func(value *json.RawMessage) wholeNumber {
		if value == nil {
			return wholeNumber{}
		}
		return parseWholeNumber(*value)
	}
	out := recordJSON{r.Topic, number(r.Partition), number(r.Offset), number(r.Timestamp), r.LogAppendTime, r.Cluster, r.taggedPair.plain(),
		r.KeySchema, r.ValueSchema, r.KeyType, r.ValueType, r.KeyOmits, r.ValueOmits, nil}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, h.plain())
	}
	return out
}

// decodeTagged reads a line with encoding/json. refusal is a part of the error that the line deserves.
func decodeTagged(line []byte) (_ recordJSON, refusal string) {
	var tagged taggedRecord
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	err := d.Decode(&tagged)
	in := tagged.plain()
	if corrupt, ok := errors.AsType[base64.CorruptInputError](err); ok {
		return in, corrupt.Error()
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return in, fmt.Sprintf(`" cannot be this %s: expected `, wrong.Value)
	}
	switch name := in.wrongNumber(); {
	case name != "":
		return in, fmt.Sprintf("%q cannot be this value", name)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return in, "ends inside"
	case err != nil && strings.HasSuffix(err.Error(), `unknown field "incomplete"`):
		return in, "the download was cut"
	case err != nil:
		return in, strings.TrimPrefix(err.Error(), "json: ")
	}
	if _, err := d.Token(); err != io.EOF {
		return in, "goes on after"
	}
	return in, ""
}

func FuzzRecordsAreReadAsByEncodingJSON(f *testing.F) {
	for _, members := range []string{``, `"key":"k","value":{"a":[1, 2]}`, `"KEY":1,"Value":null,"\u212aey_ſchema":"s"`, `"value":1,"value":2`,
		`"topic":"t","topic":null,"log_append_time":true`, `"topic":1`, `"log_append_time":"yes"`, `"offset":1,"offset":null`,
		`"partition":"1,000","timestamp":12.0`, `"offset":1e3`, `"offset":{},"valeu":1`, `"valeu":1,"topic":2,"offset":[]`,
		`"topic":2,"offset":[]`, `"incomplete":"x"`, `"key_base64":"","value_base64":"\/w=="`, `"key_base64":"!"`, `"key_base64":[1,2]`,
		`"key_base64":[300]`, `"key_base64":"AA==","key_base64":null`, `"headers":[]`, `"headers":{}`, `"headers":[null,1]`,
		`"headers":[[]]`, `"headers":[{"topic":1}]`, `"headers":[{"key_base64":1}]`, `"headers":[{"key":"a"}],"headers":null`,
		`"headers":[{"key":"a"},{"key":"b"}],"headers":[{"value":1}]`, `"key_type":"a","key_omits":"b","value_schema":"c"`,
		`"value_type":"d","value_omits":"e"`, `"topic":1,`, `"value":"`, `"key":1} {`} {
		f.Add([]byte("{" + members + "}"))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		if !bytes.HasPrefix(line, []byte("{")) || checkUnicode(line) != nil {
			return
		}
		want, refusal := decodeTagged(line)
		got := recordJSON{Topic: "of the line before"}
		err := got.parse(line)
		if refusal != "" {
			require.ErrorContains(t, err, refusal)
			return
		}
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}

func TestAWrongTypeNamesItsField(t *testing.T) {
	for line, want := range map[string]string{
		`{"TOPIC":1}`:                       `"topic" cannot be this number: expected a string`,
		`{"headers":["a"]}`:                 `"headers" cannot be this string: expected a list such as [{"key":"a","value":"b"}]`,
		`{"headers":[{"value_base64":{}}]}`: `"headers.value_base64" cannot be this object: expected a string`,
	} {
		require.EqualError(t, new(recordJSON).parse([]byte(line)), want)
	}
}

func FuzzRecordsAreWrittenAsByEncodingJSON(f *testing.F) {
	for flags := range 64 {
		f.Add("t", []byte(`{"a":"<\u2028>"}`), []byte("\"\u2028\u202e\x7fé\""), byte(flags))
		f.Add("", []byte{}, []byte("\xff\n"), byte(flags))
	}
	f.Fuzz(func(t *testing.T, name string, key, value []byte, flags byte) {
		name = strings.ToValidUTF8(name, "")
		has := func(bit int) bool { return flags>>bit&1 == 1 }
		if has(0) {
			key = nil
		}
		side := func(b []byte) (json.RawMessage, []byte) {
			switch {
			case b == nil:
				return json.RawMessage("null"), nil
			case utf8.Valid(b):
				return cli.JSON(string(b)), nil
			}
			return nil, b
		}
		pair := func(key, value []byte) (p taggedPair) {
			p.Key, p.KeyBase64 = side(key)
			p.Value, p.ValueBase64 = side(value)
			return p
		}

		r := decodedRecord{Record: &consumer.Record{Topic: name, Partition: 1, Offset: 2, TimestampType: consumer.NoTimestamp},
			key: decodedSide{data: key, unfit: has(1)}, value: decodedSide{data: value}}
		want := taggedRecord{Topic: name, Partition: new(json.RawMessage("1")), Offset: new(json.RawMessage("2")), taggedPair: pair(key, value)}
		if has(1) && len(key) > 0 {
			want.Key, want.KeyBase64 = nil, key
		}
		if has(2) {
			r.Timestamp, r.TimestampType = time.UnixMilli(3), consumer.LogAppendTime
			want.Timestamp, want.LogAppendTime = new(json.RawMessage("3")), true
		}
		if has(3) {
			r.Headers = consumer.Headers{{Key: string(value), Value: key}, {Key: "", Value: value}}
			want.Headers = []taggedPair{pair([]byte(string(value)), key), pair([]byte{}, value)}
		}
		var decoded bytes.Buffer
		if has(4) && json.Compact(&decoded, value) == nil {
			r.value = decodedSide{data: decoded.Bytes(), schema: "v", read: seam.Reading{Type: name, Omitted: "field 1"}}
			want.Value, want.ValueBase64 = decoded.Bytes(), nil
			want.ValueSchema, want.ValueType, want.ValueOmits = "v", name, "field 1"
		}
		if has(5) {
			r.key = decodedSide{data: []byte("7"), schema: "k", read: seam.Reading{Type: "Key", Omitted: name}}
			want.Key, want.KeyBase64 = []byte("7"), nil
			want.KeySchema, want.KeyType, want.KeyOmits = "k", "Key", name
		}
		require.Equal(t, string(cli.JSON(want)), string(appendRecordJSON(nil, &r)))
	})
}
