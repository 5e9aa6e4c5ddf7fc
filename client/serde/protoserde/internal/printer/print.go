// Package printer writes a descriptor as the text of a .proto file.
package printer

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// printer prints a file in the layout of Confluent's registry. A blank line separates sections, messages come before
// enums, and oneofs come after the other fields.
type printer struct {
	file   *descriptorpb.FileDescriptorProto
	names  names
	groups map[string]bool                        // full names of the messages that group fields define
	blocks map[*descriptorpb.DescriptorProto]bool // the entries of maps that are printed as messages
	Style
}

// Style says how Print writes a file.
type Style struct {
	// Normal sorts fields by number and imports by name.
	Normal bool
	// Java prints as Confluent's Java serializer does: types have full names, and each map is a repeated message.
	Java bool
	// Entries are the entries of maps that the indexes of records count. Such an entry is printed as a message if
	// map<> would change the index of another message, in either way to count.
	Entries map[protoreflect.FullName]bool
}

// Print returns a file as text. d is its descriptor, in which custom options must be parsed.
func Print(file protoreflect.FileDescriptor, d *descriptorpb.FileDescriptorProto, style Style) string {
	p := printer{d, names{}, map[string]bool{}, map[*descriptorpb.DescriptorProto]bool{}, style}
	p.names.add(file, map[string]bool{})
	p.findGroups()
	var head strings.Builder
	switch d.GetSyntax() {
	case "editions":
		fmt.Fprintf(&head, "edition = %q;\n", strings.TrimPrefix(d.GetEdition().String(), "EDITION_"))
	case "", "proto2":
		if !p.Normal && !p.Java {
			head.WriteString("syntax = \"proto2\";\n")
		}
	default:
		fmt.Fprintf(&head, "syntax = %q;\n", d.GetSyntax())
	}
	if d.Package != nil {
		fmt.Fprintf(&head, "package %s;\n", d.GetPackage())
	}
	var services []string
	for _, svc := range d.GetService() {
		services = append(services, p.service(svc))
	}
	return head.String() + body("\n", p.imports(), p.statements(d.GetOptions(), d.GetPackage()),
		p.types(d.GetMessageType(), d.GetEnumType(), d.GetPackage()),
		p.extensions(d.GetExtension(), d.GetMessageType(), d.GetPackage()), strings.Join(services, ""))
}

// body joins the sections that are not empty, each after the text before.
func body(before string, sections ...string) string {
	var out string
	for _, s := range sections {
		if s != "" {
			out += before + s
		}
	}
	return out
}

// block prints a declaration with its body in braces.
func block(head string, sections ...string) string {
	return head + " {" + indent(body("\n", sections...)) + "}\n"
}

// statements prints the options of an element, each as a statement.
func (p *printer) statements(options proto.Message, scope string) string {
	var out strings.Builder
	for _, o := range p.options(options, scope) {
		out.WriteString("option " + o + ";\n")
	}
	return out.String()
}

func (p *printer) imports() (out string) {
	var plain, public []string
	for i, name := range p.file.GetDependency() {
		if slices.Contains(p.file.GetPublicDependency(), int32(i)) {
			public = append(public, fmt.Sprintf("import public %q;\n", name))
		} else {
			plain = append(plain, fmt.Sprintf("import %q;\n", name))
		}
	}
	if p.Normal {
		slices.Sort(plain)
		slices.Sort(public)
	}
	return strings.Join(plain, "") + strings.Join(public, "")
}

// types prints messages and enums. It skips the messages that map and group fields define.
func (p *printer) types(messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto,
	scope string) string {
	var out strings.Builder
	for _, m := range messages {
		if p.isBlock(m, scope) {
			out.WriteString(p.message("message "+m.GetName(), m, scope))
		}
	}
	for _, e := range enums {
		out.WriteString(p.enum(e, scope))
	}
	return out.String()
}

// isBlock reports whether a message is printed on its own.
func (p *printer) isBlock(m *descriptorpb.DescriptorProto, scope string) bool {
	return p.blocks[m] || (!m.GetOptions().GetMapEntry() && !p.groups[join(scope, m.GetName())])
}

// findBlocks adds to p.blocks the entries among the nested messages of a message.
func (p *printer) findBlocks(nested []*descriptorpb.DescriptorProto, scope string) {
	beside := slices.ContainsFunc(nested, func(m *descriptorpb.DescriptorProto) bool { return p.isBlock(m, scope) })
	for _, m := range nested {
		if m.GetOptions().GetMapEntry() {
			p.blocks[m] = p.Java || (beside && p.Entries[protoreflect.FullName(join(scope, m.GetName()))])
		}
	}
}

func join(scope, name string) string { return strings.Trim(scope+"."+name, ".") }

func (p *printer) message(head string, m *descriptorpb.DescriptorProto, scope string) string {
	outer := scope // the compiler resolves the names of a message's own options there
	scope = join(scope, m.GetName())
	nested := byFullName(m.GetNestedType(), scope)
	p.findBlocks(m.GetNestedType(), scope)
	fields := m.GetField()
	if p.Normal {
		fields = slices.SortedFunc(slices.Values(fields), func(a, b *descriptorpb.FieldDescriptorProto) int {
			return cmp.Compare(a.GetNumber(), b.GetNumber())
		})
	}
	var plain, choices strings.Builder
	var order []int32 // of the oneofs, by their first field
	members := map[int32][]string{}
	for _, f := range fields {
		text := p.field(f, nested, scope)
		if f.OneofIndex == nil || f.GetProto3Optional() {
			plain.WriteString(text)
			continue
		}
		if members[f.GetOneofIndex()] == nil {
			order = append(order, f.GetOneofIndex())
		}
		members[f.GetOneofIndex()] = append(members[f.GetOneofIndex()], text)
	}
	for _, i := range order {
		o := m.GetOneofDecl()[i]
		options := p.statements(o.GetOptions(), scope)
		choices.WriteString(block("oneof "+o.GetName(), options, strings.Join(members[i], "")))
	}
	return block(head, p.reserved(m), p.statements(m.GetOptions(), outer), plain.String(), choices.String(),
		p.ranges(m, outer), p.extensions(m.GetExtension(), m.GetNestedType(), scope),
		p.types(m.GetNestedType(), m.GetEnumType(), scope))
}

// byFullName indexes messages by the name that a field's type has in a descriptor.
func byFullName(messages []*descriptorpb.DescriptorProto, scope string) map[string]*descriptorpb.DescriptorProto {
	out := make(map[string]*descriptorpb.DescriptorProto, len(messages))
	for _, m := range messages {
		out["."+join(scope, m.GetName())] = m
	}
	return out
}

func span(from, to int32) string {
	switch {
	case from == to:
		return fmt.Sprint(from)
	case to >= 1<<29-1:
		return fmt.Sprintf("%d to max", from)
	}
	return fmt.Sprintf("%d to %d", from, to)
}

func (p *printer) reserved(m *descriptorpb.DescriptorProto) string {
	var numbers []string
	for _, r := range m.GetReservedRange() {
		numbers = append(numbers, span(r.GetStart(), r.GetEnd()-1))
	}
	return p.reservations(numbers) + p.reservedNames(m.GetReservedName())
}

// reservedNames prints the names that a message or an enum reserves. Editions have no quotes around them.
func (p *printer) reservedNames(names []string) string {
	var words []string
	for _, name := range names {
		if p.file.GetSyntax() != "editions" {
			name = p.quote(name)
		}
		words = append(words, name)
	}
	return p.reservations(words)
}

func (p *printer) reservations(of []string) string {
	switch {
	case len(of) == 0:
		return ""
	case p.Java:
		return "reserved " + strings.Join(of, ";\nreserved ") + ";\n"
	}
	return "reserved " + strings.Join(of, ", ") + ";\n"
}

func (p *printer) ranges(m *descriptorpb.DescriptorProto, scope string) string {
	var out strings.Builder
	for _, r := range m.GetExtensionRange() {
		options := bracketed(p.options(r.GetOptions(), scope))
		out.WriteString("extensions " + span(r.GetStart(), r.GetEnd()-1) + options + ";\n")
	}
	return out.String()
}

func (p *printer) field(f *descriptorpb.FieldDescriptorProto, nested map[string]*descriptorpb.DescriptorProto,
	scope string) string {
	label := ""
	switch {
	case f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		label = "repeated "
	case f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		label = "required "
	case f.GetProto3Optional() || (p.proto2() && f.OneofIndex == nil):
		label = "optional "
	}
	kind, all := p.kind(f, scope), p.options(f.GetOptions(), scope)
	first, _, _ := strings.Cut(kind, ".")
	if first == "group" || (label == "" && slices.Contains(statementWords, first)) {
		kind = f.GetTypeName()
	}
	switch n := nested[f.GetTypeName()]; {
	case n.GetOptions().GetMapEntry() && !p.blocks[n]:
		label, kind = "", "map<"+p.kind(n.GetField()[0], scope)+", "+p.kind(n.GetField()[1], scope)+">"
	case n != nil && f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP && p.proto2():
		return p.message(fmt.Sprintf("%sgroup %s = %d%s", label, n.GetName(), f.GetNumber(), bracketed(all)), n, scope)
	}
	if f.DefaultValue != nil {
		all = append(all, "default = "+p.defaultValue(f))
	}
	if f.JsonName != nil && f.GetJsonName() != JSONName(f.GetName()) && f.Extendee == nil {
		all = append(all, "json_name = "+p.quote(f.GetJsonName()))
	}
	return fmt.Sprintf("%s%s %s = %d%s;\n", label, kind, f.GetName(), f.GetNumber(), bracketed(all))
}

func (p *printer) proto2() bool { return p.file.GetSyntax() == "" || p.file.GetSyntax() == "proto2" }

func (p *printer) kind(f *descriptorpb.FieldDescriptorProto, scope string) string {
	if s := protoreflect.Kind(f.GetType()).String(); slices.Contains(scalars, s) {
		return s
	}
	name := p.typeName(f.GetTypeName(), scope)
	if slices.Contains(scalars, name) {
		return f.GetTypeName()
	}
	return name
}

func (p *printer) typeName(full, scope string) string {
	if p.Java {
		return full
	}
	return p.names.short(full, scope, p.file.GetPackage())
}

// findGroups fills p.groups. In proto2 a field can define its message, as in "optional group Result = 1 { ... }".
func (p *printer) findGroups() {
	for _, f := range AllFields(p.file.GetExtension(), p.file.GetMessageType()) {
		if p.proto2() && f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP {
			p.groups[strings.TrimPrefix(f.GetTypeName(), ".")] = true
		}
	}
}

// AllFields returns fields, and after them the fields and extensions of messages, at any depth.
func AllFields(fields []*descriptorpb.FieldDescriptorProto,
	messages []*descriptorpb.DescriptorProto) []*descriptorpb.FieldDescriptorProto {
	fields = slices.Clip(fields)
	for _, m := range messages {
		fields = append(fields, AllFields(slices.Concat(m.GetField(), m.GetExtension()), m.GetNestedType())...)
	}
	return fields
}

func (p *printer) defaultValue(f *descriptorpb.FieldDescriptorProto) string {
	switch f.GetType() {
	case descriptorpb.FieldDescriptorProto_TYPE_STRING:
		return p.quote(f.GetDefaultValue())
	case descriptorpb.FieldDescriptorProto_TYPE_BYTES:
		return `"` + f.GetDefaultValue() + `"` // the descriptor has it escaped already
	}
	return f.GetDefaultValue()
}

// JSONName returns the default JSON name of a field.
func JSONName(name string) string {
	var b strings.Builder
	up := false
	for _, r := range name {
		if r == '_' {
			up = true
			continue
		}
		if up && r >= 'a' && r <= 'z' {
			r -= 'a' - 'A'
		}
		up = false
		b.WriteRune(r)
	}
	return b.String()
}

func (p *printer) enum(e *descriptorpb.EnumDescriptorProto, scope string) string {
	var numbers []string
	for _, r := range e.GetReservedRange() {
		if r.GetEnd() == math.MaxInt32 {
			numbers = append(numbers, fmt.Sprintf("%d to max", r.GetStart()))
		} else {
			numbers = append(numbers, strings.Replace(span(r.GetStart(), r.GetEnd()), "max", fmt.Sprint(r.GetEnd()), 1))
		}
	}
	values := e.GetValue()
	if p.Normal {
		values = slices.SortedStableFunc(slices.Values(values), func(a, b *descriptorpb.EnumValueDescriptorProto) int {
			return cmp.Or(cmp.Compare(a.GetNumber(), b.GetNumber()), strings.Compare(a.GetName(), b.GetName()))
		})
		i := slices.IndexFunc(values, func(v *descriptorpb.EnumValueDescriptorProto) bool { return v.GetNumber() == 0 })
		if i > 0 && !p.proto2() { // proto3 and editions need the value 0 first
			values = slices.Insert(slices.Delete(slices.Clone(values), i, i+1), 0, values[i])
		}
	}
	var constants strings.Builder
	constants.WriteString(p.statements(e.GetOptions(), scope))
	for _, v := range values {
		fmt.Fprintf(&constants, "%s = %d%s;\n", v.GetName(), v.GetNumber(), bracketed(p.options(v.GetOptions(), scope)))
	}
	return block("enum "+e.GetName(), p.reservations(numbers)+p.reservedNames(e.GetReservedName())+constants.String())
}

func (p *printer) extensions(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto,
	scope string) string {
	var out strings.Builder
	nested := byFullName(messages, scope)
	for i := 0; i < len(fields); {
		var text strings.Builder
		to := fields[i].GetExtendee()
		for ; i < len(fields) && fields[i].GetExtendee() == to; i++ {
			text.WriteString(p.field(fields[i], nested, scope))
		}
		out.WriteString(block("extend "+p.typeName(to, scope), text.String()))
	}
	return out.String()
}

func (p *printer) service(s *descriptorpb.ServiceDescriptorProto) string {
	scope := join(p.file.GetPackage(), s.GetName())
	argument := func(stream bool, full string) string {
		name := p.typeName(full, scope)
		if stream {
			return "stream " + name
		}
		if first, _, _ := strings.Cut(name, "."); first == "stream" {
			return full
		}
		return name
	}
	var calls strings.Builder
	for _, m := range s.GetMethod() {
		fmt.Fprintf(&calls, "rpc %s (%s) returns (%s)", m.GetName(),
			argument(m.GetClientStreaming(), m.GetInputType()), argument(m.GetServerStreaming(), m.GetOutputType()))
		if o := p.statements(m.GetOptions(), scope); o != "" {
			calls.WriteString(" {\n" + indent(o) + "}\n")
		} else {
			calls.WriteString(";\n")
		}
	}
	return block("service "+s.GetName(), p.statements(s.GetOptions(), p.file.GetPackage()), calls.String())
}
