// Package records reads, decodes and filters a topic's records for the console and the command, and builds records
// from the console's forms.
//
// Nothing in it runs in the background. Each call waits for its goroutines, and limits the records that it keeps.
package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// Source is where records and their schemas come from.
type Source struct {
	Client   *client.Client
	Registry *seam.Client   // may be nil
	Types    *datatypes.Set // they win over the registry; may be nil
}

// The formats of Data.
const (
	Null = "null"
	Text = "text"
	JSON = "json"
	Hex  = "hex"
)

// Data is a key, a value or a header's value, as the console shows it.
type Data struct {
	Format    string      `json:"format"`
	Text      string      `json:"text"`
	Size      int         `json:"size"`                 // of the bytes in the record
	Cut       bool        `json:"cut,omitempty"`        // Text is truncated
	Schema    string      `json:"schema,omitempty"`     // the schema that Text was decoded with
	Type      string      `json:"type,omitempty"`       // the Protobuf message or the named Avro type
	OtherType string      `json:"other_type,omitempty"` // as in seam.Reading
	Omitted   string      `json:"omitted,omitempty"`    // the fields that Text lacks
	Violation string      `json:"violation,omitempty"`  // as in seam.Reading
	Problem   string      `json:"problem,omitempty"`    // why it was not decoded
	Frame     *seam.Frame `json:"-"`                    // nil unless the schema is the registry's

	decoded bool
	// mayBePlain says that nothing but its first bytes suggests a schema, so its Problem may be none.
	mayBePlain bool
	raw        []byte // for filters: the record's bytes, if Text does not show all that they have
	encoded    []byte // for filters: the record's bytes, if Text was decoded from them
}

// Header is a header of a Record.
type Header struct {
	Key   string `json:"key"`
	Value Data   `json:"value"`
}

// Record is a record as the console shows it. The result of Within does not keep the memory of its fetch response alive.
type Record struct {
	Topic       string    `json:"topic"`
	Partition   int32     `json:"partition"`
	Offset      int64     `json:"offset"`
	Time        time.Time `json:"time"`
	Key         Data      `json:"key"`
	Value       Data      `json:"value"`
	Headers     []Header  `json:"headers"`
	MoreHeaders int       `json:"more_headers,omitempty"` // how many headers were left out
	Transaction string    `json:"transaction,omitempty"`  // its result, see Resolve; empty outside of a transaction
	Source      string    `json:"-"`                      // the topic that a dead letter came from
}

// Limits for the text of a key or a value, in bytes.
const (
	InList  = 4 << 10
	InPanel = 64 << 10
	inForm  = 1 << 20
)

// Decode converts a record for display, with its types or schemas if it has any.
func (s Source) Decode(ctx context.Context, r consumer.Record) Record {
	return s.forFilter(ctx, r).forDisplay()
}

// forFilter is Decode, but JSON without a schema has the format Text. A comparison checks the syntax as it reads, and
// the other conditions do not need it.
func (s Source) forFilter(ctx context.Context, r consumer.Record) Record {
	out := newRecord(r, s.data(ctx, r, schemajson.Key, r.Key), s.data(ctx, r, schemajson.Value, r.Value))
	out.Source = sourceOf(r)
	return out
}

// forDisplay completes a result of forFilter: it tells JSON from other text.
func (r Record) forDisplay() Record {
	r.Key.detectJSON()
	r.Value.detectJSON()
	for i := range r.Headers {
		r.Headers[i].Value.detectJSON()
	}
	return r
}

func (d *Data) detectJSON() {
	if d.Format == Text && hasStructure(d.Text) && rawjson.Valid(d.Text) {
		d.Format = JSON
	}
}

// hasStructure keeps a word or a number from counting as JSON.
func hasStructure(text string) bool { return strings.ContainsAny(text, "{[") }

// ForFilter converts a record that the caller has decoded. A reading without JSON stands for the record's own bytes.
func ForFilter(r consumer.Record, key, value seam.Reading) *Record {
	side := func(b []byte, read seam.Reading) Data {
		if read.JSON == nil {
			return plain(b)
		}
		d := plain(read.JSON)
		d.markDecoded(b, read)
		return d
	}
	return new(newRecord(r, side(r.Key, key), side(r.Value, value)))
}

func newRecord(r consumer.Record, key, value Data) Record {
	out := Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Headers: []Header{}, Key: key, Value: value}
	if year := r.Timestamp.UTC().Year(); year >= 0 && year <= 9999 { // JSON needs such a year; some producers write nanoseconds
		out.Time = r.Timestamp.UTC()
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, Header{strings.Clone(strings.ToValidUTF8(h.Key, "\uFFFD")), plain(h.Value)})
	}
	return out
}

func (s Source) data(ctx context.Context, r consumer.Record, side schemajson.Side, b []byte) Data {
	var err error
	var read seam.Reading
	var frame *seam.Frame
	var mayBePlain bool
	switch named := s.typeOf(r, side); {
	case b == nil:
	case named != nil:
		read, err = named.Read(b)
		if err == nil {
			return decoded(b, read, named.String())
		}
	case s.Registry != nil:
		topic := cmp.Or(sourceOf(r), r.Topic) // a dead letter has the schema of its source
		read, frame, err = schemajson.Read(ctx, s.Registry, topic, side, b, r.Headers)
		if frame != nil {
			d := decoded(b, read, frame.String())
			d.Frame = frame
			return d
		}
		mayBePlain = err != nil && !schemajson.IsRegistryFailure(err) && side.LacksSchemas(ctx, s.Registry, topic, r.Headers)
	}

	d := plain(b)
	d.mayBePlain = mayBePlain
	if mayBePlain && side == schemajson.Key { // numbers and UUIDs can begin like a schema id, and are common as keys
		return d
	}
	if err != nil {
		d.Problem, _ = start(err.Error(), 1000)
	}
	return d
}

// typeOf returns the type that the user has named for a record's key or value, or nil.
func (s Source) typeOf(r consumer.Record, side schemajson.Side) datatypes.Type {
	return s.Types.OfDeadLetter(r.Topic, sourceOf(r), side)
}

// sourceOf returns the topic that a dead letter came from, or "".
func sourceOf(r consumer.Record) string {
	if len(r.Headers) == 0 {
		return ""
	}
	back, _ := Redrive(r)
	return back.Topic
}

func decoded(b []byte, read seam.Reading, schema string) Data {
	violation, _ := start(read.Violation, 1000)
	d := Data{Format: JSON, Text: string(read.JSON), Size: len(b), Schema: schema,
		Type: read.Type, OtherType: read.OtherType, Omitted: read.Omitted, Violation: violation}
	d.markDecoded(b, read)
	return d
}

// markDecoded lets filters search the bytes only if the JSON omits fields. In bytes, a text runs on into the tag of the
// next field, which may be a digit: "order-20" would also be found as "order-202".
func (d *Data) markDecoded(b []byte, read seam.Reading) {
	d.decoded = true
	d.encoded = b
	if read.Omitted != "" {
		d.raw = b
	}
}

// plain converts bytes that have no schema: to text or hex.
func plain(b []byte) Data {
	control := func(c byte) bool { return c < ' ' && c != '\n' && c != '\r' && c != '\t' }
	switch {
	case b == nil:
		return Data{Format: Null}
	case !utf8.Valid(b) || slices.ContainsFunc(b, control):
		return Data{Format: Hex, Text: fmt.Sprintf("% x", b[:min(len(b), inForm)]), Size: len(b), Cut: len(b) > inForm, raw: b}
	}
	return Data{Format: Text, Text: string(b), Size: len(b)}
}

// Within returns the record with at most n bytes of its key and of its value, and about as many of its headers.
func (r Record) Within(n int) Record {
	r.Key, r.Value = r.Key.Within(n), r.Value.Within(n)
	kept := []Header{}
	for _, h := range r.Headers {
		if n <= 0 {
			r.MoreHeaders++
			continue
		}
		h.Key, _ = start(h.Key, n)
		h.Value = h.Value.Within(n)
		kept, n = append(kept, h), n-len(h.Key)-len(h.Value.Text)-100 // an empty header also takes space on a page
	}
	r.Headers = kept
	return r
}

// Within returns the data with at most n bytes of text.
func (d Data) Within(n int) Data {
	text, cut := start(d.Text, n)
	d.Text, d.Cut = text, d.Cut || cut
	d.raw, d.encoded = nil, nil
	return d
}

// start returns the whole characters in the first n bytes.
func start(s string, n int) (_ string, cut bool) {
	if len(s) <= n {
		return s, false
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return strings.Clone(s[:n]), true
}
