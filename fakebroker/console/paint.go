package console

import (
	"encoding/hex"
	"fmt"
	"html/template"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// This file is the only place where the content of a record becomes HTML without a template. All of it is escaped by
// painter.span.

const (
	lineBytes = 240 // more than a row of the table shows
	maxIndent = 20  // levels; deep nesting must not turn a small record into a large page
)

// line returns the start of a key or a value as HTML, for a table row.
func line(d records.Data) template.HTML {
	if d.Format == records.Hex {
		return paintHex(d.Within(3*lineBytes), false)
	}
	return paint(d.Within(lineBytes), false)
}

// lines returns a key or a value as HTML, with a line for each field.
func lines(d records.Data) template.HTML {
	if d.Format == records.Hex {
		return paintHex(d, true)
	}
	return paint(d, true)
}

type painter struct{ strings.Builder }

func (p *painter) span(class, text string) {
	text = template.HTMLEscapeString(text)
	if class != "" {
		text = `<span class="` + class + `">` + text + "</span>"
	}
	p.WriteString(text)
}

func paint(d records.Data, wide bool) template.HTML {
	var p painter
	switch d.Format {
	case records.Null:
		p.span("", "null")
	case records.JSON:
		p.json(d.Text, wide)
	default:
		p.span("text", d.Text)
	}
	if d.Cut {
		p.span("", "…")
	}
	return template.HTML(p.String())
}

// hexWidth is the number of bytes in a line of the panel.
const hexWidth = 8

// paintHex returns the digits of binary data, and beside them its readable characters. Each is one element, so that it
// can be selected alone.
func paintHex(d records.Data, wide bool) template.HTML {
	data, _ := hex.DecodeString(strings.ReplaceAll(d.Text, " ", "")) // the text may end within a byte
	var digits, characters strings.Builder
	for i, next := 0, 0; i < len(data); i++ {
		switch {
		case wide && i > 0 && i%hexWidth == 0:
			digits.WriteByte('\n')
			characters.WriteByte('\n')
		case i > 0:
			digits.WriteByte(' ')
		}
		fmt.Fprintf(&digits, "%02x", data[i])
		if i == next {
			character, size := readable(data[i:])
			characters.WriteString(character)
			next += size
		}
	}
	if d.Cut {
		digits.WriteString("…")
	}

	var p painter
	p.WriteString(`<span class="hex">`)
	p.span("digits", digits.String())
	p.span("text", characters.String())
	p.WriteString("</span>")
	return template.HTML(p.String())
}

// readable returns the first character of data and its size, or a dot for one byte.
func readable(data []byte) (character string, size int) {
	r, size := utf8.DecodeRune(data)
	standsAlone := unicode.IsPrint(r) && !unicode.IsMark(r) && r != utf8.RuneError
	if !standsAlone || shown.Text(string(r)) != string(r) {
		return "·", 1
	}
	return string(r), size
}

// json highlights the tokens without parsing the text, so numbers keep all digits and fields keep their order. The text
// may be truncated anywhere.
func (p *painter) json(text string, wide bool) {
	depth := 0
	gap := func(narrow string) string {
		if !wide {
			return narrow
		}
		return "\n" + strings.Repeat("  ", max(0, min(depth, maxIndent)))
	}
	for token, rest := nextToken(text); token != ""; token, rest = nextToken(rest) {
		switch c := token[0]; {
		case (c == '{' || c == '[') && strings.IndexAny(rest[:min(1, len(rest))], "}]") == 0:
			p.span("", token+rest[:1])
			rest = rest[1:]
		case c == '{' || c == '[':
			depth++
			p.span("", token+gap(""))
		case c == '}' || c == ']':
			depth--
			p.span("", gap("")+token)
		case c == ',':
			p.span("", token+gap(" "))
		case c == ':':
			p.span("", ": ")
		case c == '"' && strings.HasPrefix(rest, ":") && wide: // with its quotes, so that selected text is JSON
			p.span("", records.Readable(token))
		case c == '"' && strings.HasPrefix(rest, ":"):
			p.span("", records.Readable(token[1:len(token)-1]))
		case c == '"':
			p.span("text", records.Readable(token))
		case token == "null":
			p.span("late", token)
		default:
			p.span("figure", token)
		}
	}
}

func nextToken(text string) (token, rest string) {
	const blanks = " \t\r\n"
	text = strings.TrimLeft(text, blanks)
	n := strings.IndexAny(text, `{}[],:"`+blanks)
	switch {
	case n < 0:
		return text, ""
	case text[0] == '"':
		for n = 1; n < len(text) && text[n] != '"'; n++ {
			if text[n] == '\\' {
				n++
			}
		}
		n++
	}
	n = min(max(n, 1), len(text))
	return text[:n], strings.TrimLeft(text[n:], blanks)
}
