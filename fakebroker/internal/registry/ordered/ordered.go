// Package ordered parses JSON, and keeps the order of members and the text of numbers. The registry needs both, because
// it identifies a schema by its text. Each value has its offset, for errors.
package ordered

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// limits bound the memory and the time that one text takes.
type limits struct {
	maxDepth, maxValues int
	maxDigits           int // of a number, and the size of its exponent: validators compute with exact numbers
}

// Kind is the kind of a JSON value.
type Kind uint8

// The kinds of values.
const (
	Null Kind = iota
	Bool
	Number
	String
	Array
	Object
)

// Value is one JSON value.
type Value struct {
	Kind    Kind
	Text    string // a string without its quotes; a number, true, false and null as written
	Items   []*Value
	Members []Member
	Offset  int // in the text: the start of an array or object, the end of any other value
}

// Member is a name and its value in an object.
type Member struct {
	Name  string
	Value *Value
}

// At returns an error with the line and column of an offset in a text.
func At(text string, offset int, problem string) error {
	before := text[:min(max(offset, 0), len(text))]
	line := strings.Count(before, "\n") + 1
	return fmt.Errorf("line %d, column %d: %s", line, len(before)-strings.LastIndexByte(before, '\n'), problem)
}

type parser struct {
	d *json.Decoder
	limits
	values int
}

// Parse parses a schema that is one JSON value. Real schemas are far below its limits.
func Parse(text string) (*Value, error) {
	return parse(text, limits{maxDepth: 500, maxValues: 100_000, maxDigits: 400})
}

// ParseData is Parse for the key or value of a record, which may have more values than a schema.
func ParseData(text string) (*Value, error) {
	return parse(text, limits{maxDepth: 2000, maxValues: 2_000_000, maxDigits: 2000})
}

func parse(text string, l limits) (*Value, error) {
	p := parser{d: json.NewDecoder(strings.NewReader(text)), limits: l}
	p.d.UseNumber()
	v, err := p.next(0)
	if err == nil {
		if _, more := p.d.Token(); more != io.EOF {
			err = errors.New("something follows the end of the JSON")
		}
	}
	if err == nil {
		return v, nil
	}
	offset := int(p.d.InputOffset())
	// The offset in an error of Token leaves out delimiters before Go 1.27. That of Unmarshal is right.
	var e *json.SyntaxError
	if errors.As(err, &e) && errors.As(json.Unmarshal([]byte(text), new(json.RawMessage)), &e) {
		offset, err = int(e.Offset)-1, e
	}
	problem := err.Error()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || problem == "unexpected end of JSON input" { // Go 1.27 reports the end with this text
		offset, problem = len(text), "the JSON ends too early"
	}
	return nil, At(text, offset, problem)
}

// next reads a value.
func (p *parser) next(depth int) (*Value, error) {
	t, err := p.d.Token()
	if err != nil {
		return nil, err
	}
	if depth > p.maxDepth {
		return nil, fmt.Errorf("nested more than %d levels deep", p.maxDepth)
	}
	p.values++
	if p.values > p.maxValues {
		return nil, fmt.Errorf("more than %d values", p.maxValues)
	}
	v := &Value{Offset: int(p.d.InputOffset())}
	switch t := t.(type) {
	case nil:
		v.Text = "null"
	case bool:
		v.Kind, v.Text = Bool, fmt.Sprint(t)
	case json.Number:
		v.Kind, v.Text = Number, t.String()
		_, exponent, _ := strings.Cut(strings.ToLower(v.Text), "e")
		if n, _ := strconv.Atoi(exponent); len(v.Text) > p.maxDigits || n > p.maxDigits || n < -p.maxDigits {
			return nil, fmt.Errorf("a number with more than %d digits, or with an exponent beyond that", p.maxDigits)
		}
	case string:
		v.Kind, v.Text = String, t
	case json.Delim:
		v.Offset--
		if t == '{' {
			return v, p.object(v, depth)
		}
		return v, p.array(v, depth)
	}
	return v, nil
}

func (p *parser) array(v *Value, depth int) error {
	v.Kind = Array
	for p.d.More() {
		item, err := p.next(depth + 1)
		if err != nil {
			return err
		}
		v.Items = append(v.Items, item)
	}
	_, err := p.d.Token()
	return err
}

// object reads the members of an object. If a name occurs twice, the last value counts.
func (p *parser) object(v *Value, depth int) error {
	v.Kind = Object
	at := map[string]int{}
	for p.d.More() {
		t, err := p.d.Token()
		if err != nil {
			return err
		}
		name := t.(string) // the decoder accepts nothing else
		member, err := p.next(depth + 1)
		if err != nil {
			return err
		}
		if i, twice := at[name]; twice {
			v.Members[i].Value = member
			continue
		}
		at[name] = len(v.Members)
		v.Members = append(v.Members, Member{name, member})
	}
	_, err := p.d.Token()
	return err
}

// Get returns a member of an object, or nil.
func (v *Value) Get(name string) *Value {
	if v == nil {
		return nil
	}
	for _, m := range v.Members {
		if m.Name == name {
			return m.Value
		}
	}
	return nil
}

// Str returns the text of a string, and "" for any other value.
func (v *Value) Str() string {
	if v == nil || v.Kind != String {
		return ""
	}
	return v.Text
}

// Strings returns the strings in an array, and skips its other items.
func (v *Value) Strings() (out []string) {
	if v != nil {
		for _, i := range v.Items {
			if i.Kind == String {
				out = append(out, i.Text)
			}
		}
	}
	return out
}

// Append writes the value without blanks.
func (v *Value) Append(b []byte) []byte {
	switch v.Kind {
	case String:
		return AppendString(b, v.Text)
	case Array:
		b = append(b, '[')
		for i, item := range v.Items {
			if i > 0 {
				b = append(b, ',')
			}
			b = item.Append(b)
		}
		return append(b, ']')
	case Object:
		b = append(b, '{')
		for i, m := range v.Members {
			if i > 0 {
				b = append(b, ',')
			}
			b = m.Value.Append(append(AppendString(b, m.Name), ':'))
		}
		return append(b, '}')
	}
	return append(b, v.Text...)
}

func (v *Value) String() string { return string(v.Append(nil)) }

// Sorted returns a copy in which the members of all objects are sorted by name.
func (v *Value) Sorted() *Value {
	out := *v
	out.Items = make([]*Value, len(v.Items))
	for i, item := range v.Items {
		out.Items[i] = item.Sorted()
	}
	out.Members = make([]Member, len(v.Members))
	for i, m := range v.Members {
		out.Members[i] = Member{m.Name, m.Value.Sorted()}
	}
	slices.SortFunc(out.Members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return &out
}

// AppendString writes a JSON string with the escapes that JSON needs, and no others.
func AppendString(b []byte, s string) []byte {
	plain := 0
	for plain < len(s) && isPlain(s[plain]) {
		plain++
	}
	b = append(append(b, '"'), s[:plain]...)
	for _, r := range s[plain:] { // the parser has already replaced invalid UTF-8
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r >= ' ':
			b = utf8.AppendRune(b, r)
		default:
			if i := strings.IndexRune("\b\t\n\f\r", r); i >= 0 {
				b = append(b, '\\', "btnfr"[i])
			} else {
				b = fmt.Appendf(b, `\u%04X`, r)
			}
		}
	}
	return append(b, '"')
}

// isPlain reports whether a byte is a character that JSON writes as it is.
func isPlain(c byte) bool {
	escaped := c < ' ' || c == '"' || c == '\\'
	return c < utf8.RuneSelf && !escaped
}
