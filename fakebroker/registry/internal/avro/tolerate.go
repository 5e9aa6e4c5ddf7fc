package avro

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/ordered"
)

// This file makes the parser accept what Apache Avro for Java accepts. client/serde/avroserde does the same.

// parseJSON parses the text of a schema, which may have comments.
func parseJSON(text string) (*ordered.Value, error) { return ordered.Parse(blankComments(text)) }

// blankComments replaces // and /* */ comments by blanks, so that errors still have the right line and column.
func blankComments(text string) string {
	b := []byte(text)
	for i, inString := 0, false; i < len(b); i++ {
		size := 0 // of the comment that starts here
		switch rest := text[i:]; {
		case inString && b[i] == '\\':
			i++
		case b[i] == '"':
			inString = !inString
		case inString:
		case strings.HasPrefix(rest, "//"):
			size = strings.IndexAny(rest, "\r\n")
			if size < 0 {
				size = len(rest)
			}
		case strings.HasPrefix(rest, "/*"):
			inside, _, closed := strings.Cut(rest[2:], "*/")
			if !closed {
				return string(b) // the JSON parser reports it
			}
			size = len(inside) + 4
		}
		for j := i; j < i+size; j++ {
			if b[j] != '\n' {
				b[j] = ' '
			}
		}
		i += max(0, size-1)
	}
	return string(b)
}

// validName accepts a part of a name as Java does: with the letters and digits of any script.
func validName(name string) error {
	for i, r := range name {
		laterDigit := i != 0 && unicode.IsDigit(r)
		if r != '_' && !unicode.IsLetter(r) && !laterDigit {
			return fmt.Errorf("invalid name %q: use letters, digits and _, and no digit first", name)
		}
	}
	if name == "" {
		return fmt.Errorf("invalid name %q: a part of it is empty", name)
	}
	return nil
}

// forValidation returns a type without the attributes that the library checks more strictly than Java: aliases of
// fields, which may equal other fields' names; logical types, which are ignored if invalid; and the case of "order".
func forValidation(v *ordered.Value, isField bool) *ordered.Value {
	out := *v
	out.Items, out.Members = slices.Clone(v.Items), nil
	for i, item := range v.Items {
		out.Items[i] = forValidation(item, isField)
	}
	for _, m := range v.Members {
		switch {
		case m.Name == "type" || m.Name == "items" || m.Name == "values" || m.Name == "fields":
			m.Value = forValidation(m.Value, m.Name == "fields")
		case isField && m.Name == "order" && m.Value.Kind == ordered.String:
			m.Value = jsonString(strings.ToLower(m.Value.Text))
		case isField && m.Name == "aliases" && m.Value.Kind == ordered.Array && len(m.Value.Strings()) == len(m.Value.Items),
			m.Name == "logicalType", m.Name == "precision", m.Name == "scale":
			continue
		}
		out.Members = append(out.Members, m)
	}
	return &out
}
