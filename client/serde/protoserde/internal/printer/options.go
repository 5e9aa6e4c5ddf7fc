package printer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// TextOption is the number of an unknown field of options, which holds one as text. No extension may have the number.
const TextOption = protowire.FirstReservedNumber

// options returns the options of an element, each as "name = value".
func (p *printer) options(m proto.Message, scope string) (out []string) {
	r := m.ProtoReflect()
	if !r.IsValid() {
		return nil
	}
	for _, f := range set(r) {
		name := string(f.Name())
		if f.IsExtension() {
			name = "(" + p.names.option(string(f.FullName()), scope) + ")"
		}
		if (name == "map_entry" && !r.Get(f).Bool()) || name == "uninterpreted_option" {
			continue
		}
		out = append(out, p.assignments(name+" = ", f, r.Get(f))...)
	}

	for unknown := r.GetUnknown(); len(unknown) > 0; {
		number, _, size := protowire.ConsumeField(unknown)
		if number == TextOption {
			text, _ := protowire.ConsumeString(unknown[protowire.SizeTag(number):])
			out = append(out, text)
		}
		unknown = unknown[size:]
	}
	return out
}

// set returns the fields of a message that have a value, sorted by number.
func set(m protoreflect.Message) (out []protoreflect.FieldDescriptor) {
	m.Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		out = append(out, f)
		return true
	})
	slices.SortFunc(out, func(a, b protoreflect.FieldDescriptor) int { return int(a.Number() - b.Number()) })
	return out
}

// assignments prints the value of a field after a prefix. A list has one assignment for each item.
func (p *printer) assignments(prefix string, f protoreflect.FieldDescriptor, v protoreflect.Value) (out []string) {
	if !f.IsList() {
		return []string{prefix + p.value(f, v)}
	}
	for i := range v.List().Len() {
		out = append(out, prefix+p.value(f, v.List().Get(i)))
	}
	return out
}

// value prints one value in Protobuf's text format.
func (p *printer) value(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch f.Kind() {
	case protoreflect.StringKind:
		return p.quote(v.String())
	case protoreflect.BytesKind:
		return p.quote(string(v.Bytes()))
	case protoreflect.EnumKind:
		if e := f.Enum().Values().ByNumber(v.Enum()); e != nil {
			return string(e.Name())
		}
		return fmt.Sprint(v.Enum())
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return p.literal(v.Message())
	case protoreflect.FloatKind:
		return formatFloat(v.Float(), 32)
	case protoreflect.DoubleKind:
		return formatFloat(v.Float(), 64)
	}
	return v.String()
}

// formatFloat writes +Inf, -Inf and NaN as Protobuf does: inf, -inf and nan.
func formatFloat(f float64, bits int) string {
	return strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(f, 'g', -1, bits), "+"))
}

// literal prints a message in braces, with a line for each field.
func (p *printer) literal(m protoreflect.Message) string {
	var lines []string
	for _, f := range set(m) {
		name := string(f.Name())
		if f.IsExtension() {
			name = "[" + string(f.FullName()) + "]"
		}
		if f.IsMap() {
			var entries []string
			m.Get(f).Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
				entry := "key: " + p.value(f.MapKey(), k.Value()) + ",\nvalue: " + p.value(f.MapValue(), v) + "\n"
				entries = append(entries, name+": {\n"+indent(entry)+"}")
				return true
			})
			slices.Sort(entries)
			lines = append(lines, entries...)
		} else {
			lines = append(lines, p.assignments(name+": ", f, m.Get(f))...)
		}
	}
	if len(lines) == 0 {
		return "{}"
	}
	return "{\n" + indent(strings.Join(lines, ",\n")+"\n") + "}"
}

// quote writes a string with escapes that every compiler reads.
func (p *printer) quote(s string) string {
	plain := p.Java && utf8.ValidString(s) // Java's parser takes each escape for a character, not for a byte
	var b strings.Builder
	b.WriteByte('"')
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		case c == '\n':
			b.WriteString(`\n`)
		case c == '\r':
			b.WriteString(`\r`)
		case c == '\t':
			b.WriteString(`\t`)
		case c < ' ', c == 0x7f, c > 0x7f && !plain:
			fmt.Fprintf(&b, `\%03o`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// indent indents each line by two blanks.
func indent(s string) string {
	var b strings.Builder
	for line := range strings.Lines(s) {
		if line != "\n" {
			b.WriteString("  ")
		}
		b.WriteString(line)
	}
	return b.String()
}

// bracketed prints the options that follow a field, in square brackets.
func bracketed(list []string) string {
	switch len(list) {
	case 0:
		return ""
	case 1:
		return " [" + list[0] + "]"
	}
	return " [\n" + indent(strings.Join(list, ",\n")+"\n") + "]"
}
