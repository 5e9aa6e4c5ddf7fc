package avroserde

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"
)

// This file makes the library accept the schemas that Apache Avro for Java accepts.

// plainJSON drops a byte order mark, and replaces // and /* */ comments by blanks.
func plainJSON(schema string) string {
	schema = strings.TrimPrefix(schema, "\ufeff")
	var out strings.Builder
	for inString := false; schema != ""; {
		size := 1
		switch {
		case inString && schema[0] == '\\':
			size = min(2, len(schema))
		case schema[0] == '"':
			inString = !inString
		case inString:
		case strings.HasPrefix(schema, "//"):
			schema = strings.TrimLeftFunc(schema, func(r rune) bool { return r != '\n' && r != '\r' })
			continue
		case strings.HasPrefix(schema, "/*"):
			_, rest, closed := strings.Cut(schema[2:], "*/")
			if closed {
				out.WriteByte(' ')
				schema = rest
				continue
			}
			size = len(schema) // the JSON parser reports it
		}
		out.WriteString(schema[:size])
		schema = schema[size:]
	}
	return out.String()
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

// forLibrary returns a schema without the attributes that the library refuses and Java ignores.
func forLibrary(schema string) string {
	schema = plainJSON(schema)
	var tree any
	d := json.NewDecoder(strings.NewReader(schema))
	d.UseNumber()
	if !json.Valid([]byte(schema)) || d.Decode(&tree) != nil {
		return schema // the library reports it
	}
	relax(tree)
	b, _ := json.Marshal(tree) // it came from JSON
	return string(b)
}

func relax(tree any) {
	switch t := tree.(type) {
	case []any:
		for _, item := range t {
			relax(item)
		}
	case map[string]any:
		isDecimal := t["logicalType"] == "decimal" && (t["type"] == "bytes" || t["type"] == "fixed")
		if isDecimal && !validDecimal(t) {
			delete(t, "logicalType")
		}
		if order, ok := t["order"].(string); ok {
			t["order"] = strings.ToLower(order)
		}
		fields, _ := t["fields"].([]any)
		dropTakenAliases(fields)
		for _, key := range []string{"type", "items", "values", "fields"} {
			relax(t[key])
		}
	}
}

// validDecimal follows Avro's specification, which says to read an invalid decimal as its bytes.
func validDecimal(t map[string]any) bool {
	number := func(key string) float64 {
		n, _ := t[key].(json.Number)
		f, _ := n.Float64()
		return f
	}
	precision, scale := number("precision"), number("scale")
	fits := t["type"] == "bytes" || precision <= (8*number("size")-1)*math.Log10(2)
	return precision > 0 && scale >= 0 && scale <= precision && fits
}

// dropTakenAliases removes each alias that is the name of a field, or an alias of an earlier field.
func dropTakenAliases(fields []any) {
	taken := map[string]bool{}
	for _, f := range fields {
		field, _ := f.(map[string]any)
		name, _ := field["name"].(string)
		taken[name] = true
	}
	for _, f := range fields {
		field, _ := f.(map[string]any)
		if aliases, ok := field["aliases"].([]any); ok {
			field["aliases"] = slices.DeleteFunc(aliases, func(alias any) bool {
				name, isText := alias.(string)
				drop := isText && taken[name]
				taken[name] = true
				return drop
			})
		}
	}
}
