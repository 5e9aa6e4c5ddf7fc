package seam

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/protobuf"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
)

// Frame is the schema of a key or a value, with the wire format in which a record names it:
//
//	00 id(4) [indexes] payload    in the key or value itself
//	01 guid(16) [indexes]         in the header __key_schema_id or __value_schema_id; the payload has no prefix
//
// Only Protobuf has indexes. They select a message of the file. A frame of ProtoFiles has only the payload.
type Frame struct {
	Version
	prefix  []byte            // nil if a header names the schema
	schema  *found            // nil for a message of ProtoFiles
	message *protobuf.Message // nil in the other languages
	branch  string            // of an Avro union, that Encode must write; empty means any
}

// idSize is the size of the magic byte and the id.
const idSize = 5

// named parses the magic byte and the schema id or GUID at the start of b. It returns their length, or 0 if there are
// none.
func named(b []byte, inHeader bool) (address, int) {
	switch {
	case len(b) >= 5 && b[0] == 0 && int32(binary.BigEndian.Uint32(b[1:])) > 0:
		return address{by: "ids", id: strconv.Itoa(int(binary.BigEndian.Uint32(b[1:])))}, 5
	case len(b) >= 17 && b[0] == 1 && inHeader:
		return address{by: "guids", id: fmt.Sprintf("%x-%x-%x-%x-%x", b[1:5], b[5:7], b[7:9], b[9:11], b[11:17])}, 17
	}
	return address{}, 0
}

// Frame returns the frame of a key or a value, or nil if neither the data nor the header names a schema. subject is the
// topic's subject, such as orders-value.
func (c *Client) Frame(ctx context.Context, subject string, data, header []byte) (*Frame, error) {
	name := data
	if header != nil {
		name = header
	}
	a, n := named(name, header != nil)
	if n == 0 {
		return nil, nil
	}
	a.subject = subject
	s := c.find(ctx, a)
	f := &Frame{Version: s.version, schema: s}
	indexes := 0
	err := s.err
	if err == nil && s.file != nil {
		f.message, indexes, err = s.file.Values(name[n:])
		headerHasMore := header != nil && indexes == 0 && len(header) > n
		if err == nil && headerHasMore {
			err = errors.New("the indexes in the header name no message of it")
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the bytes name schema %s: %w", a.id, err)
	}
	if header == nil {
		f.prefix = slices.Clone(data[:n+indexes])
	}
	return f, nil
}

// Newest returns the frame for new records with the newest version of a subject.
func (c *Client) Newest(ctx context.Context, subject string) (*Frame, error) {
	v, err := c.Version(ctx, subject, "latest")
	if err != nil {
		return nil, err
	}
	if v.ID <= 0 {
		return nil, fmt.Errorf("the registry has no id for the subject %s", subject)
	}
	const firstMessage = 0
	return c.Frame(ctx, subject, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(v.ID)), firstMessage), nil)
}

// String returns a name such as "orders-value 3, Avro".
func (f *Frame) String() string {
	if f.schema == nil {
		return f.Type() + ", " + f.Language()
	}
	return f.schema.label
}

// Reading is a decoded key or value.
type Reading struct {
	JSON []byte
	// IsCompact says that JSON is valid, and has no blanks between its values.
	IsCompact bool
	Type      string // see Frame.Type; of an Avro union it is the branch
	// OtherType is the Protobuf message that the data is if its writer counted messages in the other way. Mostly there
	// is none. See Client.CountMapEntries.
	OtherType string
	// Omitted names the fields that the data has and the schema lacks, such as "field 3 of shop.Line".
	Omitted string
	// Violation says why JSON does not fit its JSON Schema. Confluent's serializers do not check that by default.
	Violation string
}

// Read decodes the data that was passed to Client.Frame.
func (f *Frame) Read(data []byte) (r Reading, err error) {
	payload := data[len(f.prefix):]
	if f.message != nil {
		r = Reading{Type: f.message.Name(), OtherType: f.message.Other}
		r.JSON, r.Omitted, err = f.message.Known(payload)
		r.JSON, r.IsCompact = rawjson.Compact(r.JSON), true // the library adds blanks at random
	} else {
		r.Type, r.IsCompact = f.schema.avro.of(payload), f.Kind() != "JSON"
		r.JSON, err = f.schema.values.JSON(payload)
	}
	if err != nil && r.JSON != nil && f.Kind() == "JSON" {
		r.Violation = err.Error()
	} else if err != nil {
		return Reading{}, fmt.Errorf("the bytes do not fit their schema (%v): %w", f, err)
	}
	return r, nil
}

// Decode returns the JSON of Read. It is an error if that omits a field, or violates the schema.
func (f *Frame) Decode(data []byte) ([]byte, error) {
	r, err := f.Read(data)
	if r.Omitted != "" {
		return nil, fmt.Errorf("the bytes do not fit their schema (%v), which lacks %s", f, r.Omitted)
	}
	if r.Violation != "" {
		return nil, fmt.Errorf("the bytes do not fit their schema (%v): %s", f, r.Violation)
	}
	return r.JSON, err
}

// Encode turns JSON into a key or a value with this frame's prefix.
func (f *Frame) Encode(json []byte) ([]byte, error) {
	if !utf8.Valid(json) { // a JSON parser would write U+FFFD
		return nil, errors.New("the text is not UTF-8")
	}
	if f.schema != nil && f.schema.transform != "" {
		return nil, fmt.Errorf("the schema (%v) has the rule %q, which only Confluent's serializers execute, so the record "+
			"would have the plain text: write it with one of them, or disable the rule", f, f.schema.transform)
	}
	payload, err := f.payload(json)
	if err != nil {
		return nil, fmt.Errorf("the text does not fit the schema (%v): %w", f, err)
	}
	return append(append([]byte{}, f.prefix...), payload...), nil // never nil, which would be a tombstone
}

func (f *Frame) payload(json []byte) ([]byte, error) {
	if f.message != nil {
		return f.message.Payload(json)
	}
	payload, err := f.schema.values.Payload(json)
	if f.branch == "" || (err == nil && f.schema.avro.of(payload) == f.branch) {
		return payload, err
	}
	payload, err = f.schema.values.Payload(slices.Concat([]byte("{"+strconv.Quote(f.branch)+":"), json, []byte("}")))
	if err == nil && f.schema.avro.of(payload) != f.branch {
		return nil, fmt.Errorf("it is no %s", f.branch)
	}
	return payload, err
}
