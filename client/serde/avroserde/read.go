package avroserde

import (
	"cmp"
	"fmt"

	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/client/serde/avroserde/internal/model"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// reader decodes the payloads of one stored schema.
type reader struct {
	written *model.Schema
	plan    *model.Resolution // nil if the payloads are also those of target
	target  *model.Schema     // the program's schema, or written if it has none
	guard   *model.Resolution // fails the payloads of target that do not fit the Go type
	library *avro.Schema      // of target
	opts    []avro.Opt
	raw     bool
	names   bool // values may need the names of their branches
	large   bool // a record may have the values that its bytes can hold
}

func (b *binding) Reader(source format.Source) ([]format.Message, error) {
	r, err := b.newReader(source)
	if err != nil {
		return nil, err
	}

	written := r.written
	sameBytes := r.plan == nil && !r.raw
	plain := sameBytes && r.guard.Same() && !r.names
	decode := func(payload []byte, v any) error {
		if !plain || !written.IsShort(payload) {
			return r.decode(payload, v)
		}
		rest, err := r.library.Decode(payload, v, r.opts...) // each call in between shows in the time of a small record
		if err != nil || len(rest) > 0 {
			return cmp.Or(err, model.LeftOver(rest))
		}
		return nil
	}

	var messages []format.Message
	for _, t := range append([]*model.Type{written.Type}, written.Branches()...) {
		messages = append(messages, format.Message{Name: t.Name(), Own: b.own.Has(t), Decode: decode})
	}
	if len(messages) > 1 {
		messages[0].Branch = written.Branch
	}
	return messages, nil
}

func (b *binding) Names(source format.Source) (names []string, _ error) {
	written, err := parse(source)
	if err != nil {
		return nil, err
	}
	for _, t := range append([]*model.Type{written.Type}, written.Branches()...) {
		if t.Name() != "" {
			names = append(names, t.Name())
		}
	}
	return names, nil
}

func (b *binding) Reads(name string) bool { return b.own.Reads(name) }
func (b *binding) OwnNames() []string     { return b.own.OwnNames() }

func (b *binding) newReader(source format.Source) (*reader, error) {
	written, err := parse(source)
	if err != nil {
		return nil, err
	}
	r := &reader{written: written, target: cmp.Or(b.own, written), raw: written.IsBytes()}
	r.names = r.target.Ambiguous() && model.HoldsAny(b.goType)
	r.large = !source.LimitValues || !model.HoldsAnyOrMap(b.goType)
	if b.own == nil {
		r.opts = append(r.opts, avro.SkipUnknown()) // a newer writer may have fields that T lacks
	} else if plan := model.ForReading(written, b.own); !plan.Same() {
		r.plan = plan
	}

	// If no value fits, the guard says so for each record. RecordName must still work.
	r.guard, _ = b.compare(model.Fit{AllFields: b.own != nil}, r.target)
	r.library, err = r.target.Library()
	return r, err
}

// check refuses a payload with too many values. Those that a few bytes only claim are always too many.
func (r *reader) check(s *model.Schema, payload []byte) error {
	if err := s.Check(payload, max(model.MaxValues, 4*len(payload))); err != nil || r.large {
		return err
	}
	if 4*len(payload) > model.MaxValues && s.Check(payload, model.MaxValues) != nil {
		return format.ErrTooManyValues
	}
	return nil
}

func (r *reader) decode(payload []byte, v any) error {
	if r.raw {
		payload = model.AddLength(payload)
	}
	if err := r.check(r.written, payload); err != nil {
		return err
	}
	if r.plan != nil {
		return r.convert(payload, v)
	}
	return r.bind(payload, v)
}

func (r *reader) convert(payload []byte, v any) error {
	buffer := buffers.Get().(*[]byte)
	converted, err := r.plan.Convert(*buffer, payload)
	defer recycle(buffer, converted)
	if err != nil {
		return fmt.Errorf("the program's schema cannot read it: %w", err)
	}
	if err := r.check(r.target, converted); err != nil { // defaults add values
		return err
	}
	return r.bind(converted, v)
}

// bind decodes a payload of the target schema.
func (r *reader) bind(payload []byte, v any) error {
	if !r.guard.Same() {
		if _, err := r.guard.Convert(nil, payload); err != nil {
			return err
		}
	}
	rest, err := r.library.Decode(payload, v, r.opts...)
	if err != nil || len(rest) > 0 {
		return cmp.Or(err, model.LeftOver(rest))
	}
	if r.names {
		r.target.NameBranches(payload, v)
	}
	return nil
}
