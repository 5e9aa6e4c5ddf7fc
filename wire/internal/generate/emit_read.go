package main

// read prints the method that decodes a struct. It sets every field.
func (p *printer) read(s *structure) {
	m := s.message
	p.line("\nfunc (m *%s) read(r *wire.Reader, version int16) {", s.goName)
	flexible := p.flexibleVariable(m)
	for _, f := range s.fields {
		if f.tagged { // an absent tagged field keeps its default
			p.resetField(f)
			continue
		}
		p.block(condition(f.in, m.valid), func() { p.readField(f) }, func() { p.resetField(f) })
	}
	if s.hasTags() {
		p.readTags(s, flexible)
	}
	p.line("}")
}

func (p *printer) readTags(s *structure, flexible string) {
	tags := s.knownTags()
	if len(tags) == 0 {
		p.block(flexible, func() { p.line("m.UnknownTags = r.UnknownTags(m.UnknownTags)") },
			func() { p.line("m.UnknownTags = m.UnknownTags[:0]") })
		return
	}
	p.line("m.UnknownTags = m.UnknownTags[:0]")
	p.block(flexible, func() {
		domain := s.message.flexibleVersions()
		p.line("for tags := r.Tags(); tags.Next(); {\nswitch {")
		for _, f := range tags {
			in := condition(f.in, domain)
			if in == "true" {
				p.line("case tags.ID == %d:", f.tag)
			} else {
				p.line("case tags.ID == %d && %s:", f.tag, in)
			}
			p.readField(f)
		}
		p.line("default:\nm.UnknownTags = tags.Keep(m.UnknownTags)\n}\n}")
	}, nil)
}

// readField prints the code that decodes a field, for versions that have it.
func (p *printer) readField(f *field) {
	x := "m." + f.goName
	flexible := f.flexibleIn()
	nullable := f.nullableIn()
	switch {
	case f.array && f.structure != nil:
		p.line("%s = wire.ReadArray(r, %s, %s, %s, %d)", x, x, flexible, nullable, f.minElem())
		p.line("for i := range %s {\n%s[i].read(r, version)\n}", x, x)
	case f.array:
		p.line("%s = r.%ss(%s, %s, %s)", x, method(f.typ), x, flexible, nullable)
	case f.structure != nil && f.isPointer():
		p.line("if r.%s() {\n%s = wire.NewStruct[%s](r)\n%s.read(r, version)\n} else {\n%s = nil\n}", f.nullMarker(), x, f.elemType(), x, x)
	case f.structure != nil:
		p.line("%s.read(r, version)", x)
	case f.isBytes():
		if f.message.kind == "response" && f.typ == "bytes" {
			nullable = "true" // Azure Event Hubs writes null for empty bytes
		}
		p.line("%s = r.BytesIn(%s, %s)", x, flexible, nullable)
	case f.isPointer():
		p.line("%s = r.NullableStringIn(%s, %s)", x, flexible, nullable)
	case f.typ == "string":
		p.line("%s = r.StringIn(%s)", x, flexible)
	default:
		p.line("%s = r.%s()", x, method(f.typ))
	}
}

// resetField prints the code that sets a field to its default. An array keeps its capacity for reuse.
func (p *printer) resetField(f *field) {
	x := "m." + f.goName
	switch {
	case f.structure != nil && !f.array && !f.isPointer():
		p.line("%s.SetDefaults()", x)
	case f.array && !f.canBeNull():
		p.line("%s = %s[:0]", x, x)
	default:
		p.line("%s = %s", x, f.defaultValue())
		isStruct := f.structure != nil && !f.array
		if isStruct && f.def == "" && !f.structure.defaultsAreZero() {
			p.line("%s.SetDefaults()", x)
		}
	}
}
