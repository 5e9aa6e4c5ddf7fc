package main

import (
	"fmt"
	"strconv"
	"strings"
)

// structType prints the declaration of a Go struct. Its struct tags give package wirejson the versions and flags of
// each field.
func (p *printer) structType(s *structure) {
	m := s.message
	p.line("")
	switch {
	case s.where == "":
		p.line("// %s", messageDoc(m))
	case s.common:
		p.line("// %s is a struct of %s.", s.goName, m.name)
	default:
		p.line("// %s is the type of %s.", s.goName, s.where)
	}
	p.line("type %s struct {", s.goName)
	for _, f := range s.fields {
		p.line("%s %s `kafka:%q`%s", f.goName, f.goType(), f.structTag(), f.comment())
	}
	if s.hasTags() {
		p.line("UnknownTags wire.Tags // tagged fields that the definition does not have")
	}
	p.line("}")
}

func messageDoc(m *message) string {
	what := map[string]string{"request": "the request of API %d", "response": "the response of API %d",
		"metadata": "the metadata record of type %d", "coordinator-key": "the key of record type %d in the " + m.source + " log",
		"coordinator-value": "the value of record type %d in the " + m.source + " log",
		"header":            "a header", "data": "a data structure"}[m.kind]
	if strings.Contains(what, "%d") {
		what = fmt.Sprintf(what, m.key)
	}
	flexible := "no version is flexible"
	if f := m.flexibleVersions(); !f.empty() {
		flexible = fmt.Sprintf("flexible from %d", f.min)
	}
	unstable := ""
	if m.unstable {
		unstable = " The last version is not stable yet."
	}
	return fmt.Sprintf("%s is %s, versions %s, %s.%s", m.name, what, m.valid, flexible, unstable)
}

// structTag returns a field's versions, followed by nullable, tag and name=X where they apply.
func (f *field) structTag() string {
	words := []string{f.in.String()}
	if f.canBeNull() {
		words = append(words, "nullable")
	}
	if f.tagged {
		words = append(words, "tag")
	}
	if f.goName != capitalized(f.name) {
		words = append(words, "name="+f.jsonName())
	}
	return strings.Join(words, ",")
}

// comment returns the field's doc comment, derived from the schema.
func (f *field) comment() string {
	var words []string
	if f.entity != "" {
		words = append(words, f.entity)
	}
	isZero := f.def == "0" || f.def == "false" || f.def == ""
	if !isZero {
		words = append(words, "default "+f.def)
	}
	if len(words) == 0 {
		return ""
	}
	return " // " + strings.Join(words, ", ")
}

// defaultIsZero reports whether the default is Go's zero value.
func (f *field) defaultIsZero() bool {
	switch {
	case f.def == "null":
		return true
	case f.canBeNull():
		return false
	case f.structure != nil && !f.array:
		return f.structure.defaultsAreZero()
	default:
		return f.array || f.isBytes() || f.scalarDefault() == zeroOf(f.typ)
	}
}

func (s *structure) defaultsAreZero() bool {
	for _, f := range s.fields {
		if !f.defaultIsZero() {
			return false
		}
	}
	return true
}

func zeroOf(typ string) string {
	switch typ {
	case "bool":
		return "false"
	case "string":
		return `""`
	case "uuid":
		return "wire.UUID{}"
	}
	return "0"
}

// scalarDefault returns the default of a bool, number, string or uuid as a Go expression.
func (f *field) scalarDefault() string {
	if f.def == "" || f.def == "null" {
		return zeroOf(f.typ)
	}
	if f.typ == "string" {
		return strconv.Quote(f.def)
	}
	return f.def
}

// defaultValue is the default as a Go expression; structs that are not pointers have none.
func (f *field) defaultValue() string {
	switch {
	case f.def == "null":
		return "nil"
	case f.array || f.isBytes():
		if f.canBeNull() {
			return f.goType() + "{}"
		}
		return "nil"
	case f.isPointer() && f.structure != nil:
		return "new(" + f.elemType() + ")"
	case f.isPointer():
		return "new(" + f.scalarDefault() + ")"
	default:
		return f.scalarDefault()
	}
}

// setDefaults prints the method SetDefaults.
func (p *printer) setDefaults(s *structure) {
	p.line("\n// SetDefaults sets every field to its default.")
	p.line("func (m *%s) SetDefaults() {", s.goName)
	var values []string
	for _, f := range s.fields {
		hasLiteral := f.structure == nil || f.array || f.isPointer()
		if !f.defaultIsZero() && hasLiteral {
			values = append(values, f.goName+": "+f.defaultValue())
		}
	}
	p.line("*m = %s{%s}", s.goName, strings.Join(values, ", "))
	for _, f := range s.fields {
		hasDefaults := f.structure != nil && !f.array && !f.defaultIsZero()
		if hasDefaults && (!f.isPointer() || !f.structure.defaultsAreZero()) {
			p.line("m.%s.SetDefaults()", f.goName)
		}
	}
	p.line("}")
}

// differs returns a Go expression that is true if the field differs from its default.
func (f *field) differs() string {
	x := "m." + f.goName
	switch {
	case f.def == "null":
		return x + " != nil"
	case f.array || f.isBytes():
		if f.canBeNull() {
			return fmt.Sprintf("(%s == nil || len(%s) > 0)", x, x)
		}
		return fmt.Sprintf("len(%s) > 0", x)
	case f.structure != nil && f.isPointer():
		return fmt.Sprintf("(%s == nil || !%s.isDefault())", x, x)
	case f.structure != nil:
		return fmt.Sprintf("!%s.isDefault()", x)
	case f.isPointer():
		return fmt.Sprintf("(%s == nil || *%s != %s)", x, x, f.scalarDefault())
	case f.typ == "uuid":
		return fmt.Sprintf("!%s.IsZero()", x)
	case f.typ == "bool" && f.scalarDefault() == "false":
		return x
	case f.typ == "bool":
		return "!" + x
	default:
		return fmt.Sprintf("%s != %s", x, f.scalarDefault())
	}
}

// isDefault prints the method that compares a struct with its defaults.
func (p *printer) isDefault(s *structure) {
	p.line("\nfunc (m *%s) isDefault() bool {", s.goName)
	var same []string
	for _, f := range s.fields {
		same = append(same, f.differs())
	}
	if s.hasTags() {
		same = append(same, "len(m.UnknownTags) > 0")
	}
	p.line("return !(%s)", strings.Join(same, " ||\n"))
	p.line("}")
}
