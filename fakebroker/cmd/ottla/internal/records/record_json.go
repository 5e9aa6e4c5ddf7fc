package records

import (
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// appendRecordJSON appends a record on one line, without a line feed, as consume prints it and produce reads it:
//
//	{"topic":"t","partition":0,"offset":7,"timestamp":1700000000000,"key":"k","value":"v","headers":[...]}
//
// The form loses nothing: null stays null, and bytes that are not UTF-8 go into key_base64 or value_base64. recordJSON
// describes the other fields.
func appendRecordJSON(b []byte, r *decodedRecord) []byte {
	b = append(b, '{')
	b = appendText(b, "topic", r.Topic)
	b = strconv.AppendInt(appendName(b, "partition"), int64(r.Partition), 10)
	b = strconv.AppendInt(appendName(b, "offset"), r.Offset, 10)
	if r.TimestampType != consumer.NoTimestamp {
		b = strconv.AppendInt(appendName(b, "timestamp"), TimestampMs(r.Record), 10)
	}
	if r.TimestampType == consumer.LogAppendTime {
		b = append(appendName(b, "log_append_time"), "true"...)
	}
	keepsID := r.key.keepsID(schemajson.Key, r.Headers) || r.value.keepsID(schemajson.Value, r.Headers)
	if keepsID {
		b = appendText(b, "cluster", r.cluster)
	}
	b = appendSide(b, "key", &r.key)
	b = appendSide(b, "value", &r.value)
	b = appendSchema(b, "key", &r.key)
	b = appendSchema(b, "value", &r.value)
	if len(r.Headers) > 0 {
		b = append(appendName(b, "headers"), '[')
		for _, h := range r.Headers {
			b = append(b, '{')
			b = appendBytes(b, "key", []byte(h.Key))
			b = appendBytes(b, "value", h.Value)
			b = append(b, "},"...)
		}
		b[len(b)-1] = ']'
	}
	return append(b, '}')
}

// keepsID reports whether the side is printed as bytes that seem to name a schema.
func (s *decodedSide) keepsID(side schemajson.Side, headers consumer.Headers) bool {
	return s.schema == "" && side.SeemsNamed(s.data, headers)
}

// appendName begins a member of the object that is open at the end of b.
func appendName(b []byte, name string) []byte {
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	b = append(b, '"')
	b = append(b, name...)
	return append(b, '"', ':')
}

// appendText appends a member, unless its text is empty.
func appendText(b []byte, name, text string) []byte {
	if text == "" {
		return b
	}
	return rawjson.AppendString(appendName(b, name), text)
}

func appendSide(b []byte, name string, side *decodedSide) []byte {
	switch {
	case side.schema != "":
		return rawjson.AppendVisible(appendName(b, name), side.data)
	case side.unfit && len(side.data) > 0: // produce would encode a text as the type
		return appendBase64(b, name, side.data)
	}
	return appendBytes(b, name, side.data)
}

func appendSchema(b []byte, name string, side *decodedSide) []byte {
	if side.schema == "" {
		return b
	}
	b = appendText(b, name+"_schema", side.schema)
	b = appendText(b, name+"_type", side.read.Type)
	return appendText(b, name+"_omits", side.read.Omitted)
}

// appendBytes appends data as a string if it is UTF-8, and otherwise in base64.
func appendBytes(b []byte, name string, data []byte) []byte {
	switch {
	case data == nil:
		return append(appendName(b, name), "null"...)
	case utf8.Valid(data):
		return rawjson.AppendString(appendName(b, name), data)
	}
	return appendBase64(b, name, data)
}

func appendBase64(b []byte, name string, data []byte) []byte {
	b = append(appendName(b, name+"_base64"), '"')
	return append(base64.StdEncoding.AppendEncode(b, data), '"')
}
