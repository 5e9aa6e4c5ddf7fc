package avroserde

import (
	"fmt"
	"reflect"
	"sync"

	"github.com/ottla-kafka/ottla/client/serde/avroserde/internal/model"
	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// appender appends the value that v points to.
type appender func(dst []byte, v any) ([]byte, error)

func (b *binding) Writer(latest *format.Source) (w format.Writer, err error) {
	schema := b.own
	if latest != nil {
		schema, err = parse(*latest)
		if err != nil {
			return w, err
		}
	}
	library, err := schema.Library()
	if err != nil {
		return w, err
	}
	if b.own == nil {
		_, err = b.compare(model.Fit{Writing: true}, schema)
	} else {
		b.Warn(model.ForWriting(b.own, schema).DroppedFields())
	}
	if err != nil {
		return w, err
	}
	special, err := appenderFor(b.own, schema)
	if err != nil {
		return w, err
	}
	raw, hint := schema.IsBytes(), new(format.SizeHint)
	// The library is fastest with a pointer.
	w.Pointers = &sync.Pool{New: func() any { return reflect.New(b.goType).Interface() }}
	w.Append = func(dst, prefix []byte, v any) (out []byte, err error) {
		dst = format.Start(dst, prefix, hint.Size())
		if special == nil {
			out, err = library.AppendEncode(dst, v)
		} else {
			out, err = special(dst, v)
		}
		hint.Note(max(0, len(out)-len(dst)))
		if raw && err == nil {
			out = model.DropLength(out, len(dst))
		}
		return out, err
	}
	return w, nil
}

// appenderFor returns how a program with the schema own writes with the schema target. It returns nil if the library
// alone does that.
func appenderFor(own, target *model.Schema) (appender, error) {
	encoder := model.Encoder{FillDefaults: own == nil}
	direct := func(dst []byte, v any) ([]byte, error) { return encoder.Append(dst, target, v) }
	switch {
	case own == target && !own.Ambiguous():
		return nil, nil
	case own == target || own == nil:
		return direct, nil
	}
	plan := model.ForWriting(own, target)
	if err := plan.Refusal(); err != nil {
		return nil, fmt.Errorf("it cannot hold the values of the program's schema: %w", err)
	}
	sameValues := plan.SameGoValues()
	if sameValues && plan.Same() {
		return appenderFor(target, target)
	}
	if !sameValues && plan.MayMistake() {
		return by(plan.Loosened(), target), nil
	}
	strict := by(plan.Widened(), target)
	loose := sync.OnceValue(func() appender { return by(plan.Loosened(), target) })
	return func(dst []byte, v any) ([]byte, error) {
		if sameValues { // this is faster
			if b, err := direct(dst, v); err == nil {
				return b, nil
			}
		}
		b, err := strict(dst, v)
		if err != nil {
			return loose()(dst, v)
		}
		return b, nil
	}, nil
}

// by returns an appender that encodes with the schema own, and converts the result to target.
func by(own, target *model.Schema) appender {
	plan := model.ForWriting(own, target)
	return func(dst []byte, v any) ([]byte, error) {
		buffer := buffers.Get().(*[]byte)
		b, err := model.Encoder{}.Append(*buffer, own, v)
		defer recycle(buffer, b)
		if err != nil {
			return nil, err
		}
		return plan.Convert(dst, b)
	}
}

// buffers hold a value in the program's own schema, on its way from or to another version.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

func recycle(buffer *[]byte, used []byte) {
	if used != nil && cap(used) <= 1<<20 {
		*buffer = used[:0]
	}
	buffers.Put(buffer)
}
