// Package ordered parses JSON, and keeps the order of members and the text of numbers. The registry needs both, because
// it identifies a schema by its text. Each value has its offset, for errors.
package ordered

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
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
	*rawjson.Reader[string]
	limits
	values int
	spare  []Value // one allocation serves many values

	beyond   error // the first limit that the text exceeds
	beyondAt int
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
	p := parser{Reader: rawjson.NewReader(text), limits: l}
	v := p.next(0)
	switch {
	case p.beyond != nil:
		return nil, At(text, p.beyondAt, p.beyond.Error())
	case p.Failed():
		return nil, syntaxError(text)
	case !p.IsWhole():
		return nil, At(text, p.Offset(), "something follows the end of the JSON")
	}
	return v, nil
}

// syntaxError lets encoding/json describe a text that is not JSON.
func syntaxError(text string) error {
	err := json.Unmarshal([]byte(text), new(json.RawMessage))
	e, ok := errors.AsType[*json.SyntaxError](err)
	// To describe the end of a word or a number that is cut, encoding/json puts a blank after the text.
	isCut := ok && int(e.Offset) >= len(text) && strings.HasPrefix(e.Error(), "invalid character ' '") && !strings.HasSuffix(text, " ")
	if !ok || isCut || e.Error() == "unexpected end of JSON input" {
		return At(text, len(text), "the JSON ends too early")
	}
	return At(text, int(e.Offset)-1, e.Error())
}

// exceed notes a limit that the text has exceeded. The parser then only skips the rest.
func (p *parser) exceed(format string, limit int) {
	if p.beyond == nil {
		p.beyond, p.beyondAt = fmt.Errorf(format, limit), p.Offset()
	}
}

// next reads a value. Its result means nothing after a syntax error, or beyond a limit.
func (p *parser) next(depth int) *Value {
	first := p.Peek()
	p.values++
	switch {
	case depth > p.maxDepth:
		p.exceed("nested more than %d levels deep", p.maxDepth)
	case p.values > p.maxValues:
		p.exceed("more than %d values", p.maxValues)
	}
	if p.beyond != nil {
		p.Skip()
		return nil
	}

	if len(p.spare) == 0 {
		p.spare = make([]Value, min(8+p.values, 256))
	}
	v := &p.spare[0]
	p.spare = p.spare[1:]
	v.Offset = p.Offset()
	switch first {
	case '{':
		p.object(v, depth)
	case '[':
		v.Kind = Array
		for range p.Elements() {
			v.Items = append(v.Items, p.next(depth+1))
		}
	default:
		p.scalar(v)
	}
	return v
}

func (p *parser) scalar(v *Value) {
	v.Text = p.Value()
	v.Offset = p.Offset()
	switch {
	case p.Failed() || v.Text == "null":
	case v.Text == "true" || v.Text == "false":
		v.Kind = Bool
	case v.Text[0] == '"':
		v.Kind, v.Text = String, rawjson.Unquote(v.Text)
	default:
		v.Kind = Number
		exponent := 0
		if i := strings.IndexAny(v.Text, "eE"); i >= 0 {
			exponent, _ = strconv.Atoi(v.Text[i+1:]) // out of range, it is the largest or the least int
		}
		if len(v.Text) > p.maxDigits || exponent > p.maxDigits || exponent < -p.maxDigits {
			p.exceed("a number with more than %d digits, or with an exponent beyond that", p.maxDigits)
		}
	}
}

// fewMembers is how many members of an object are searched one by one, which is faster than a map of them.
const fewMembers = 32

// object reads the members of an object. If a name occurs twice, the last value counts.
func (p *parser) object(v *Value, depth int) {
	v.Kind = Object
	var later map[string]int // the members after the first few
	for name := range p.Members() {
		member := p.next(depth + 1)
		i, twice := later[name]
		if !twice {
			i = slices.IndexFunc(v.Members[:min(len(v.Members), fewMembers)], func(m Member) bool { return m.Name == name })
		}
		switch {
		case i >= 0:
			v.Members[i].Value = member
			continue
		case v.Members == nil:
			v.Members = make([]Member, 0, 8)
		case len(v.Members) == fewMembers:
			later = map[string]int{}
		}
		if later != nil {
			later[name] = len(v.Members)
		}
		v.Members = append(v.Members, Member{name, member})
	}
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
