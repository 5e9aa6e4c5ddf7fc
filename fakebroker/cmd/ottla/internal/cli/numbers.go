package cli

import (
	"math/big"
	"reflect"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// NumberParsers makes kong read all numbers and durations with package when. Kong's own parsers read 010 as octal,
// and know no days.
func NumberParsers() []kong.Option {
	number := mapper("number")
	opts := []kong.Option{kong.TypeMapper(durationType, mapper("duration")), kong.KindMapper(reflect.Float64, number)}
	for kind := reflect.Int; kind <= reflect.Uint64; kind++ { // all integers, signed and unsigned
		opts = append(opts, kong.KindMapper(kind, number))
	}
	return opts
}

var durationType = reflect.TypeFor[time.Duration]()

// mapper reads the value of a flag or an argument. what names it in the error for a missing value.
func mapper(what string) kong.MapperFunc {
	return func(ctx *kong.DecodeContext, target reflect.Value) error {
		token, err := ctx.Scan.PopValue(what)
		if err != nil {
			return err
		}

		var n any
		switch value, t := token.String(), target.Type(); {
		case t == durationType:
			n, err = when.Duration(value)
		case target.CanFloat():
			n, err = when.Float(value)
		case target.CanInt():
			n, err = when.Int(inDecimal(value), t.Bits())
		default:
			n, err = when.Uint(inDecimal(value), t.Bits())
		}
		target.Set(reflect.ValueOf(n).Convert(target.Type()))
		return err
	}
}

// inDecimal converts a number that names its base, such as 0x1f. Other text stays as it is.
func inDecimal(value string) string {
	if n, ok := new(big.Int).SetString(value, 0); ok && strings.ContainsAny(value, "xXoObB") {
		return n.String()
	}
	return value
}
