package model

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"reflect"
	"slices"
	"sync"
)

// spares has a union of the second schema's types for each place of the first schema. A key is a field, an array or
// a map for its items, or the Resolution for the whole value.
type spares map[any]*Type

// Loosened is Widened, but a part of a value that the first schema refuses may have a type of the second one, such as
// a new branch. All other parts keep the unit, the name and the branch that the first schema gives them.
func (p *Resolution) Loosened() *Schema {
	all := spares{p: p.steps[0].spare()}
	for _, s := range p.steps {
		if s.from.kind != s.to.kind || s.from.kind == "union" {
			continue
		}
		for i, part := range s.parts {
			switch {
			case part == nil:
			case s.from.kind == "record":
				all[s.from.fields[i]] = part.spare()
			default:
				all[s.from] = part.spare()
			}
		}
	}
	return p.widen(all)
}

// MayMistake reports whether the first schema may take a value that is meant for a type of the second one. Only
// Loosened then writes it right.
func (p *Resolution) MayMistake() bool {
	return slices.ContainsFunc(p.steps, func(s *step) bool {
		newBranch := s.from.kind == "union" && s.to.choices() > s.from.choices()
		newTimeOfDay := s.from.kind != "union" && isTimeOfDay(s.to) && !isTimeOfDay(s.from)
		return newBranch || newTimeOfDay
	})
}

func isTimeOfDay(t *Type) bool { return clocks[t.logical].ofDay }

// spare returns a union of the types that may take what s.from refuses, or nil. It leaves out a type with parts, which
// has its own spares, and a type whose numbers have another unit.
func (s *step) spare() *Type {
	union := newType("union")
	union.ambiguous, union.branches = true, slices.Clone(s.to.options())
	for _, from := range s.from.options() {
		i := bestBranch(from, s.to.options())
		if i < 0 {
			continue
		}
		to := s.to.options()[i]
		otherUnit := from.logical != "" && !sameMeaning(from, to)
		if otherUnit || to.kind == "record" || to.items != nil {
			union.branches = slices.DeleteFunc(union.branches, func(b *Type) bool { return b == to })
		}
	}
	if len(union.branches) == 0 {
		return nil
	}
	return union
}

// options returns the branches of a union, or else the type itself.
func (t *Type) options() []*Type {
	if t.kind == "union" {
		return t.branches
	}
	return []*Type{t}
}

// either returns a type for the values of t and of spare, which may be nil.
func either(t, spare *Type) *Type {
	if spare == nil {
		return t
	}
	both := &Type{kind: "union", branches: []*Type{t, spare}, ambiguous: true, either: true}
	both.complete = sync.OnceValue(func() *Resolution {
		return ForWriting(&Schema{Type: t.own()}, &Schema{Type: both})
	})
	return both
}

func (e Encoder) either(dst []byte, t *Type, v reflect.Value, depth int) ([]byte, error) {
	own, spare := t.branches[0], t.branches[1]
	if e.prefersSpare(own, spare, indirect(v)) {
		return e.value(appendLong(dst, 1), spare, v, depth)
	}
	out, refusal := e.value(appendLong(dst, 0), own, v, depth)
	if refusal == nil || errors.Is(refusal, errTooDeep) || !e.meansSpare(own, spare, indirect(v)) {
		return out, refusal
	}
	out, err := e.value(appendLong(dst, 1), spare, v, depth)
	if err != nil {
		return nil, refusal
	}
	return out, nil
}

// prefersSpare reports the values that own would take, but change: a time.Duration would count nanoseconds, and
// an event that has the name of a new branch would become an event of another type.
func (e Encoder) prefersSpare(own, spare *Type, v reflect.Value) bool {
	switch {
	case !v.IsValid():
		return false
	case v.Type() == durationType:
		return slices.ContainsFunc(spare.branches, isTimeOfDay) && !slices.ContainsFunc(own.options(), isTimeOfDay)
	case own.kind != "union":
		return false
	case isPlainStruct(v):
		hasItsName := func(rank int) bool { return rank == exactAndNamed || rank == largerAndNamed }
		return slices.Contains(e.ranks(nil, spare, v), exactAndNamed) &&
			!slices.ContainsFunc(e.ranks(nil, own, v), hasItsName)
	}
	inOwn, _ := own.unwrap(v)
	inSpare, _ := spare.unwrap(v)
	onlyNew := inOwn < 0 && inSpare >= 0 && spare.branches[inSpare].name != ""
	return onlyNew && !slices.ContainsFunc(e.ranks(nil, own, v), func(rank int) bool { return rank <= withDefaults })
}

// meansSpare keeps an event with a bad or a missing field from becoming an event of another type, and a number from
// being rounded.
func (e Encoder) meansSpare(own, spare *Type, v reflect.Value) bool {
	if !hasFields(v) {
		return !mayRound(spare, v)
	}
	if i, content := spare.unwrap(v); i >= 0 {
		return !mayRound(spare.branches[i], indirect(content))
	}
	suitsOwn := slices.ContainsFunc(own.options(), func(b *Type) bool { return e.suit(b, v) != unsuited })
	return !suitsOwn && slices.Min(e.ranks(nil, spare, v)) <= withDefaults
}

// mayRound reports whether v is a number that only a float or a double of t would take, and not exactly.
func mayRound(t *Type, v reflect.Value) bool {
	has := func(kind string) bool {
		return slices.ContainsFunc(t.options(), func(b *Type) bool { return b.kind == kind })
	}
	if v.IsValid() && v.Type() == numberType {
		whole, _ := json.Number(v.String()).Int64() // 0 for a fraction, and inexact as a float if it is too large
		v = reflect.ValueOf(whole)
	}
	n := new(big.Float)
	switch {
	case v.CanInt() && !has("long"):
		n.SetInt64(v.Int())
	case v.CanUint() && (!has("long") || v.Uint() > math.MaxInt64):
		n.SetUint64(v.Uint())
	case v.CanFloat() && !has("double") && !math.IsNaN(v.Float()):
		n.SetFloat64(v.Float())
	}
	_, asFloat := n.Float32()
	_, asDouble := n.Float64()
	return (has("float") && asFloat != big.Exact) || (has("double") && asDouble != big.Exact)
}

func convertEither(s *step, r *run) {
	i, ok := r.index(s.from)
	if ok {
		s.parts[i].apply(r)
	}
}
