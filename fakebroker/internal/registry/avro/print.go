package avro

import (
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
)

// printer prints a schema. A named type is printed in full the first time, and by its name after that.
type printer struct {
	b      []byte
	known  map[string]bool
	sorted bool
}

func (s *Schema) print(sorted bool) string {
	p := printer{known: map[string]bool{}, sorted: sorted}
	maps.Copy(p.known, s.imported)
	if s.root.named() {
		delete(p.known, s.root.full()) // always define the root, even if a reference has its name
	}
	p.node(s.root, "")
	return string(p.b)
}

func (p *printer) text(s string) { p.b = append(p.b, s...) }

func (p *printer) quote(s string) { p.b = ordered.AppendString(p.b, s) }

// pair prints a comma and the name of the next member of an object.
func (p *printer) pair(name string) { p.b = append(ordered.AppendString(append(p.b, ','), name), ':') }

func (p *printer) node(n *node, space string) {
	switch {
	case n.named():
		p.named(n, space)
	case n.kind == "union":
		list(p, n.branches, func(branch *node) { p.node(branch, space) })
	case n.items == nil && len(n.props) == 0:
		p.quote(n.kind)
	default:
		p.text(`{"type":"` + n.kind + `"`)
		if n.items != nil {
			p.pair(definingKeys[n.kind])
			p.node(n.items, space)
		}
		p.props(n.props)
		p.text("}")
	}
}

func (p *printer) named(n *node, space string) {
	if p.known[n.full()] {
		p.quote(short(n.full(), space))
		return
	}
	p.known[n.full()] = true
	p.text(`{"type":"` + n.kind + `"`)
	if n.name != "" {
		p.pair("name")
		p.quote(n.name)
		if n.space != space {
			p.pair("namespace")
			p.quote(n.space)
		}
	}
	p.member("doc", n.doc)
	switch n.kind {
	case "enum":
		p.pair("symbols")
		list(p, n.symbols, p.quote)
		p.member("default", n.defaultValue)
	case "fixed":
		p.pair("size")
		p.text(n.size)
	default:
		p.pair("fields")
		list(p, n.fields, func(f field) { p.field(f, n.space) })
	}
	p.props(n.props)
	var aliases []string
	for _, a := range n.aliases {
		aliases = append(aliases, short(a, n.space))
	}
	p.aliases(aliases)
	p.text("}")
}

func (p *printer) field(f field, space string) {
	p.text(`{"name":`)
	p.quote(f.name)
	p.pair("type")
	p.node(f.kind, space)
	p.member("doc", f.doc)
	p.member("default", f.defaultValue)
	if f.order != "" && f.order != "ascending" {
		p.pair("order")
		p.quote(f.order)
	}
	p.aliases(f.aliases)
	p.props(f.props)
	p.text("}")
}

func (p *printer) member(name string, v *ordered.Value) {
	if v != nil {
		p.pair(name)
		if p.sorted {
			v = v.Sorted()
		}
		p.b = v.Append(p.b)
	}
}

func (p *printer) props(list []ordered.Member) {
	if p.sorted {
		list = slices.SortedFunc(slices.Values(list), func(a, b ordered.Member) int { return strings.Compare(a.Name, b.Name) })
	}
	for _, m := range list {
		p.member(m.Name, m.Value)
	}
}

func (p *printer) aliases(names []string) {
	if len(names) == 0 {
		return
	}
	if p.sorted {
		names = slices.Sorted(slices.Values(names))
	}
	p.pair("aliases")
	list(p, names, p.quote)
}

func list[T any](p *printer, items []T, printItem func(T)) {
	p.text("[")
	for i, item := range items {
		if i > 0 {
			p.text(",")
		}
		printItem(item)
	}
	p.text("]")
}

// short returns a full name as it is written inside a namespace.
func short(full, space string) string {
	i := strings.LastIndexByte(full, '.')
	if i < 0 || full[:i] != space || slices.Contains(primitives, full[i+1:]) {
		return full
	}
	return full[i+1:]
}
