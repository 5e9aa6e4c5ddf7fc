package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

// The formats of a Field, besides Null, Text and Hex.
const (
	Schema = "schema" // JSON, encoded with the topic's type, the original's schema, or else that of SchemaID
	Same   = "same"   // the original's bytes, if they are too large for a form
)

// Field is a key or a value in a form.
type Field struct {
	Format, Text string
	Frame        *seam.Frame    // for the format Schema; may be nil
	Named        datatypes.Type // in place of Frame
	Message      string         // the Protobuf message that was chosen; empty means that of Frame
	SchemaID     int            // of the schema that the form has named; 0 means the latest
	Omitted      string         // the fields of the original that Text lacks
}

// Messages returns the Protobuf messages from which a form can choose.
func (f Field) Messages() []string {
	if f.Frame == nil || f.Frame.Kind() != "PROTOBUF" {
		return nil
	}
	return f.Frame.Types()
}

// Draft is a record in a form.
type Draft struct {
	Key, Value Field
	Headers    string // see parseHeaders
}

// Draft returns a record as a form shows it.
func (s Source) Draft(ctx context.Context, raw consumer.Record) Draft {
	r := s.Decode(ctx, raw)
	var headers strings.Builder
	for _, h := range raw.Headers {
		headers.WriteString(quote(h.Key, h.Key == "" || strings.ContainsAny(h.Key, "=: {")))
		if h.Value != nil {
			headers.WriteString("=" + quote(string(h.Value), false))
		}
		headers.WriteByte('\n')
	}
	d := Draft{fieldOf(r.Key), fieldOf(r.Value), headers.String()}
	d.Key.Named = s.typeOf(raw, schemajson.Key)
	d.Value.Named = s.typeOf(raw, schemajson.Value)
	return d
}

func fieldOf(d Data) Field {
	switch {
	case d.Within(inForm).Cut:
		return Field{Format: Same}
	case d.decoded:
		var wide bytes.Buffer
		if len(d.Text) <= InList && json.Indent(&wide, []byte(d.Text), "", "  ") == nil {
			d.Text = wide.String()
		}
		return Field{Format: Schema, Text: d.Text, Frame: d.Frame, Omitted: d.Omitted}
	case d.Format == JSON:
		d.Format = Text
	}
	return Field{Format: d.Format, Text: d.Text}
}

func quote(s string, always bool) string {
	if q := strconv.Quote(s); always || q[1:len(q)-1] != s || strings.TrimSpace(s) != s {
		return q
	}
	return s
}

// Build turns a submitted form into a record. original is the record that filled the form; it has only a Topic if the
// form was empty. A key or value that was not edited keeps its bytes.
func (s Source) Build(ctx context.Context, d Draft, original consumer.Record) (r producer.Record, err error) {
	before := s.Draft(ctx, original)
	if d.Key.Format == Text && !strings.HasSuffix(lineEnds.Replace(before.Key.Text), "\n") {
		d.Key.Text = strings.TrimRight(d.Key.Text, "\r\n") // a field of one line does not show the Enter after a key
	}
	wasEmpty := original.Key != nil && before.Key.Text == "" && before.Key.Format != Same
	if d.Key.Text == "" && d.Key.Format != Same && !wasEmpty {
		d.Key.Format = Null // an empty key would send all such records to one partition
	}
	r.Topic = original.Topic
	r.Key, err = s.bytes(ctx, r.Topic+"-key", d.Key, before.Key, original.Key)
	if err != nil {
		return r, fmt.Errorf("key: %w", err)
	}
	r.Value, err = s.bytes(ctx, r.Topic+"-value", d.Value, before.Value, original.Value)
	if err != nil {
		return r, fmt.Errorf("value: %w", err)
	}
	r.Headers, err = parseHeaders(d.Headers)
	return r, err
}

func (s Source) bytes(ctx context.Context, subject string, f, before Field, original []byte) (b []byte, err error) {
	text := lineEnds.Replace(f.Text)
	sameMessage := f.Message == "" || before.Frame == nil || f.Message == before.Frame.Type()
	sameFormat := f.Format == before.Format || (before.Format == Hex && f.Format == Text) // without a script, the digits stay
	unchanged := sameFormat && text == lineEnds.Replace(before.Text) && sameMessage
	switch {
	case (f.Format == Null || f.Format == Same) && text != "":
		return nil, fmt.Errorf("the format %q takes no text: choose another format, or remove the text", f.Format)
	case f.Format == Same || unchanged:
		return original, nil
	case f.Format == Null:
		return nil, nil
	case f.Format == Text || f.Format == "":
		return withLineEndsOf(before.Text, text)
	case f.Format == Hex:
		b, err = hex.DecodeString(strings.Join(strings.Fields(text), ""))
		if err != nil {
			return nil, fmt.Errorf("write two digits for each byte, such as 00 ff: %w", err)
		}
		return b, nil
	case f.Format != Schema:
		return nil, fmt.Errorf("%q is no format: use text, hex, schema or null", f.Format)
	case s.Registry == nil && before.Named == nil:
		return nil, errors.New("the console has no schema registry: start it with --registry URL")
	case before.Omitted != "":
		return nil, fmt.Errorf("an edit would lose %s, which the schema lacks: send the text unchanged, "+
			"or copy it into a new record", before.Omitted)
	case before.Named != nil:
		return before.Named.Encode([]byte(text))
	case before.Frame == nil:
		before.Frame, err = schemajson.Frame(ctx, s.Registry, schemajson.Choice{Subject: subject, ID: f.SchemaID})
		if err != nil {
			return nil, err
		}
	}
	frame, err := before.Frame.As(cmp.Or(f.Message, before.Frame.Type()))
	if err != nil {
		return nil, err
	}
	return frame.Encode([]byte(text))
}

// lineEnds makes a text comparable with what a browser sends, which has changed the ends of its lines.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

var lineEnd = lazy.Regexp(`\r\n?|\n`)

// withLineEndsOf gives an edited text the line ends of its original.
func withLineEndsOf(original, edited string) (b []byte, err error) {
	ends, lines := lineEnd().FindAllString(original, -1), strings.Split(edited, "\n")
	kinds := slices.Compact(slices.Clone(ends))
	switch {
	case len(kinds) == 0:
		return []byte(edited), nil
	case len(kinds) == 1 || len(lines) == 1:
		return []byte(strings.Join(lines, kinds[0])), nil
	case len(lines) != len(ends)+1:
		return nil, errors.New("the original has several kinds of line ends, which a text field does not show: " +
			"keep its number of lines, or open it again and choose Hex")
	}
	for i, end := range append(ends, "") {
		b = append(append(b, lines[i]...), end...)
	}
	return b, nil
}

// Bytes returns the text in hex if a text field would change it, and otherwise "".
func (f Field) Bytes() string {
	if f.Format != Text || !strings.Contains(f.Text, "\r") {
		return ""
	}
	return fmt.Sprintf("% x", f.Text)
}

// parseHeaders parses a line for each header: name=value, or name: value. Both parts may be quoted as in Go. A name
// alone has the value null.
func parseHeaders(text string) (all producer.Headers, err error) {
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		rawName, rawValue, hasValue := cutHeader(line)
		name, err1 := unquote(rawName)
		value, err2 := unquote(rawValue)
		switch bare := line[0] != '"'; {
		case err1 != nil || err2 != nil:
			return nil, fmt.Errorf(`headers, line %d: the quotes do not match: write name=value or name="value"`, i+1)
		case bare && hasTwoReadings(line):
			return nil, fmt.Errorf(`headers, line %d: the name may end at ":" or at "=": put a blank after the colon, or the name in quotes`, i+1)
		case bare && (line[0] == '{' || (!hasValue && strings.ContainsAny(name, " \t"))):
			return nil, fmt.Errorf("headers, line %d: write name=value, or put a name without a value in quotes", i+1)
		}
		h := producer.Header{Key: name}
		if hasValue {
			h.Value = []byte(value)
		}
		all = append(all, h)
	}
	return all, nil
}

// twoReadings matches a line such as a:b=c, in which a:b may be the name. Base64 ends with "=", which is no separator.
var twoReadings = lazy.Regexp(`^[^=:]*:[\w.:-]+\s*=\s*[^=\s]`)

func hasTwoReadings(line string) bool { return twoReadings().MatchString(line) && !isURN(line) }

func isURN(line string) bool { return strings.HasPrefix(line, "urn:") && strings.Contains(line, "=") }

// cutHeader splits a line at the first "=" or ":" after the name. The colons of a URN belong to its name.
func cutHeader(line string) (name, value string, found bool) {
	quoted, _ := strconv.QuotedPrefix(line)
	if line[0] != '"' {
		quoted = ""
	}
	rest, separators := line[len(quoted):], "=:"
	if isURN(line) && !strings.HasPrefix(line, "urn: ") {
		separators = "="
	}
	at := strings.IndexAny(rest, separators)
	if at < 0 {
		return line, "", false
	}
	return quoted + rest[:at], rest[at+1:], true
}

func unquote(s string) (string, error) {
	s = strings.TrimSpace(s)
	if strings.HasPrefix(s, `"`) {
		return strconv.Unquote(s)
	}
	return s, nil
}
