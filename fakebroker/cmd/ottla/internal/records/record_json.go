package records

import (
	"encoding/json"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// recordJSON is a record as consume prints it and produce reads it:
//
//	{"topic":"t","partition":0,"offset":7,"timestamp":1700000000000,"key":"k","value":"v","headers":[...]}
//
// The form loses nothing: null stays null, and bytes that are not UTF-8 go into key_base64 or value_base64. produce
// ignores topic and offset.
type recordJSON struct {
	Topic         string       `json:"topic,omitempty"`
	Partition     *wholeNumber `json:"partition,omitempty"`
	Offset        *wholeNumber `json:"offset,omitempty"`
	Timestamp     *wholeNumber `json:"timestamp,omitempty"` // milliseconds since 1970
	LogAppendTime bool         `json:"log_append_time,omitempty"`
	bytesJSON
	KeySchema   string       `json:"key_schema,omitempty"` // set if the key was decoded: it is then JSON of any type
	KeyType     string       `json:"key_type,omitempty"`   // the Protobuf message or the named Avro type
	KeyOmits    string       `json:"key_omits,omitempty"`  // the fields that the bytes have and the schema lacks
	ValueSchema string       `json:"value_schema,omitempty"`
	ValueType   string       `json:"value_type,omitempty"`
	ValueOmits  string       `json:"value_omits,omitempty"`
	Headers     []headerJSON `json:"headers,omitempty"`
}

// wholeNumber may also be in quotes, or end with ".0", as programs that know only floats write it.
type wholeNumber int64

// notWhole stands for any other JSON. An error of UnmarshalJSON would not get the field's name since Go 1.27.
const notWhole wholeNumber = math.MinInt64

// UnmarshalJSON implements json.Unmarshaler.
func (w *wholeNumber) UnmarshalJSON(data []byte) error {
	n, err := when.Int(strings.TrimSuffix(strings.Trim(string(data), `"`), ".0"), 64)
	*w = wholeNumber(n)
	if err != nil {
		*w = notWhole
	}
	return nil
}

// wrongNumber returns the name of a field that is notWhole, or "".
func (r *recordJSON) wrongNumber() string {
	for i, w := range [...]*wholeNumber{r.Partition, r.Offset, r.Timestamp} {
		if w != nil && *w == notWhole {
			return [...]string{"partition", "offset", "timestamp"}[i]
		}
	}
	return ""
}

type headerJSON struct {
	bytesJSON
}

// bytesJSON holds a key and a value, each either as JSON or in base64.
type bytesJSON struct {
	Key         json.RawMessage `json:"key,omitempty"` // consume prints a string or null, unless it decodes
	KeyBase64   []byte          `json:"key_base64,omitempty"`
	Value       json.RawMessage `json:"value,omitempty"`
	ValueBase64 []byte          `json:"value_base64,omitempty"`
}

// textOrBytes returns b as a JSON string if it is UTF-8, and otherwise as the bytes for a base64 field.
func textOrBytes(b []byte) (text json.RawMessage, base64 []byte) {
	switch {
	case b == nil:
		return json.RawMessage("null"), nil
	case utf8.Valid(b):
		return cli.JSON(string(b)), nil
	}
	return nil, b
}

// recordToJSON encodes a record on one line, without a line feed.
func recordToJSON(r *decodedRecord) []byte {
	out := recordJSON{Topic: r.Topic, Partition: new(wholeNumber(r.Partition)), Offset: new(wholeNumber(r.Offset)),
		LogAppendTime: r.TimestampType == consumer.LogAppendTime}
	if r.TimestampType != consumer.NoTimestamp {
		out.Timestamp = new(wholeNumber(TimestampMs(r.Record)))
	}
	out.Key, out.KeyBase64 = textOrBytes(r.Key)
	out.Value, out.ValueBase64 = textOrBytes(r.Value)
	if r.key.unfit && len(r.Key) > 0 { // produce would encode a text as the type
		out.Key, out.KeyBase64 = nil, r.Key
	}
	if r.value.unfit && len(r.Value) > 0 {
		out.Value, out.ValueBase64 = nil, r.Value
	}
	if r.key.schema != "" {
		out.Key = r.key.data
		out.KeyBase64 = nil
		out.KeySchema = r.key.schema
		out.KeyType = r.key.read.Type
		out.KeyOmits = r.key.read.Omitted
	}
	if r.value.schema != "" {
		out.Value = r.value.data
		out.ValueBase64 = nil
		out.ValueSchema = r.value.schema
		out.ValueType = r.value.read.Type
		out.ValueOmits = r.value.read.Omitted
	}
	for _, header := range r.Headers {
		var h headerJSON
		h.Key, h.KeyBase64 = textOrBytes([]byte(header.Key))
		h.Value, h.ValueBase64 = textOrBytes(header.Value)
		out.Headers = append(out.Headers, h)
	}
	return cli.JSON(out)
}
