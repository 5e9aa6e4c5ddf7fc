package model

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// This file and loosen.go keep released programs working, whose values do not fit their own schema. That use of
// UseLatest is deprecated: extend neither file.

// Widened returns the first schema, with each record extended by the fields that only the second schema has. An Encoder
// takes these fields from a value that has them, and otherwise writes their defaults. They play no part in the choice
// of a branch.
func (p *Resolution) Widened() *Schema { return p.widen(nil) }

func (p *Resolution) widen(spare spares) *Schema {
	added := map[*Type][]*field{}
	for _, s := range p.steps {
		if added[s.from] != nil {
			continue
		}
		for j, i := range s.sources {
			if i < 0 {
				added[s.from] = append(added[s.from], s.to.fields[j])
			}
		}
	}
	root, copies := p.steps[0].from, map[*Type]*Type{}
	grows := func(t *Type) bool { return added[t] != nil || (spare != nil && len(t.parts()) > 0) }
	format.Spread(root, (*Type).parts, grows, func(t *Type) { copies[t] = new(*t) })
	wide := func(t *Type) *Type { return cmp.Or(copies[t], t) }
	for t, c := range copies {
		c.narrow, c.ambiguous = t, true
		c.complete = sync.OnceValue(func() *Resolution { return resolve(&Schema{Type: t}, &Schema{Type: c}, true) })
		c.items = either(wide(t.items), spare[t])
		c.branches, c.fields = nil, nil
		for _, b := range t.branches {
			c.branches = append(c.branches, wide(b))
		}
		for _, f := range t.fields {
			c.fields = append(c.fields, f.widened(either(wide(f.of), spare[f])))
		}
		c.fieldIndex = maps.Clone(t.fieldIndex)
		for _, f := range added[t] {
			c.fieldIndex[f.name] = len(c.fields)
			c.fields = append(c.fields, f)
		}
	}
	return &Schema{Type: either(wide(root), spare[p]), safeSize: -1}
}

// widened returns a field with a widened type, whose default has the added fields too.
func (f *field) widened(of *Type) *field {
	if of == f.of {
		return f
	}
	c := *f
	c.of = of
	c.encoded = sync.OnceValues(func() ([]byte, error) {
		preset, err := f.encoded()
		if err != nil {
			return nil, err
		}
		return of.complete().Convert(nil, preset)
	})
	return &c
}

// breakTie lets the first schema choose among the best branches of a widened union, if one of them takes the value
// there. The others become unsuited: they would take it only with the types of the second schema.
func (e Encoder) breakTie(ranks []int, union *Type, v reflect.Value, depth int) {
	best := slices.Min(ranks)
	isTie := best < larger && slices.Contains(ranks[slices.Index(ranks, best)+1:], best)
	if !isTie {
		return
	}
	own := slices.Clone(ranks)
	for i, rank := range ranks {
		if rank != best {
			continue
		}
		if _, err := e.branch(nil, union.own(), i, v, depth); err != nil {
			own[i] = unsuited
		}
	}
	if slices.Contains(own, best) {
		copy(ranks, own)
	}
}

// isOwnKey reports whether the first schema takes what looks like the name of a branch for a key or a field. A widened
// union must then do so too.
func (e Encoder) isOwnKey(union *Type, v reflect.Value, depth int) bool {
	if union.narrow == nil {
		return false
	}
	i, content := union.unwrap(v)
	if _, err := e.branch(nil, union.narrow, i, content, depth); err == nil {
		return false
	}
	_, err := e.union(nil, union.narrow, v, depth)
	return err == nil
}

// own returns a type without the fields that Widened has added.
func (t *Type) own() *Type { return cmp.Or(t.narrow, t) }
