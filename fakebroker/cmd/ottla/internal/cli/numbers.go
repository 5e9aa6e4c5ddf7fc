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
	opts := []kong.Option{
		kong.TypeMapper(reflect.TypeFor[time.Duration](), mapper("duration", setDuration)),
		kong.KindMapper(reflect.Float64, mapper("number", setFloat)),
	}
	for _, kind := range []reflect.Kind{reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64} {
		opts = append(opts, kong.KindMapper(kind, mapper("number", setInt)))
	}
	for _, kind := range []reflect.Kind{reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64} {
		opts = append(opts, kong.KindMapper(kind, mapper("number", setUint)))
	}
	return opts
}

func mapper(what string, set func(target reflect.Value, value string) error) kong.MapperFunc {
	return func(ctx *kong.DecodeContext, target reflect.Value) error {
		token, err := ctx.Scan.PopValue(what)
		if err != nil {
			return err
		}
		return set(target, token.String())
	}
}

func setDuration(target reflect.Value, value string) error {
	d, err := when.Duration(value)
	target.SetInt(int64(d))
	return err
}

func setFloat(target reflect.Value, value string) error {
	f, err := when.Float(value)
	target.SetFloat(f)
	return err
}

func setInt(target reflect.Value, value string) error {
	n, err := when.Int(inDecimal(value), target.Type().Bits())
	target.SetInt(n)
	return err
}

func setUint(target reflect.Value, value string) error {
	n, err := when.Uint(inDecimal(value), target.Type().Bits())
	target.SetUint(n)
	return err
}

// inDecimal converts a number that names its base, such as 0x1f. Other text stays as it is.
func inDecimal(value string) string {
	if n, ok := new(big.Int).SetString(value, 0); ok && strings.ContainsAny(value, "xXoObB") {
		return n.String()
	}
	return value
}
