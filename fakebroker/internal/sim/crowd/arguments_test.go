//go:build explore

package crowd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"time"
)

// names are the topics of every cluster. They also serve as any other name, such as that of a group.
var names = []string{"a", "b", "c", "d", "e", "f", "g", "h"}

// partitions is how many each topic has.
const partitions = 2

func oneOf[T any](list ...T) T { return list[rand.IntN(len(list))] }

func oneIn(n int) bool { return rand.IntN(n) == 0 }

// someOf returns each element with a chance of one in three.
func someOf[T any](list ...T) []T {
	var some []T
	for _, x := range list {
		if oneIn(3) {
			some = append(some, x)
		}
	}
	return some
}

// moment returns a duration below most. Short ones are as likely as long ones, by their order of magnitude.
func moment(most time.Duration) time.Duration { return rand.N(most >> rand.IntN(8)) }

// ctx returns a context that has ended, ends in a moment, or never ends.
func (l *life) ctx() context.Context {
	if oneIn(2) {
		return l.patient
	}
	return l.briefCtx()
}

// briefCtx returns a context that has ended, or ends in a moment.
func (l *life) briefCtx() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	if oneIn(5) {
		cancel()
		return ctx
	}
	time.AfterFunc(moment(longestLife), cancel)
	return ctx
}

// makeUp returns a random value of a type. Numbers are small, so that they often name a partition or a broker.
func (l *life) makeUp(t reflect.Type) reflect.Value {
	if maker := l.makers[t]; maker != nil {
		return maker()
	}
	v := reflect.New(t).Elem()
	switch t.Kind() {
	case reflect.Bool:
		v.SetBool(oneIn(2))
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(oneOf[int64](0, 0, 0, 1, 1, 1, 1, 2, 3, -1))
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(rand.Uint64N(4))
	case reflect.Float64:
		v.SetFloat(rand.Float64())
	case reflect.String:
		v.SetString(oneOf(names[:3]...))
	case reflect.Array: // an id, which stays zero
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		v.Elem().Set(l.makeUp(t.Elem()))
	case reflect.Slice:
		for range oneOf(0, 1, 1, 2) {
			v.Set(reflect.Append(v, l.makeUp(t.Elem())))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range oneOf(0, 1, 1, 2) {
			v.SetMapIndex(l.makeUp(t.Key()), l.makeUp(t.Elem()))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				value.Set(l.makeUp(field.Type))
			}
		}
	default:
		panic(fmt.Sprintf("cannot make up a %s: call makes in the crowd, or write the call out in the table", t))
	}
	return v
}

// makes tells makeUp how to make the values of a type in this life.
func makes[T any](l *life, maker func() T) {
	l.makers[reflect.TypeFor[T]()] = func() reflect.Value {
		x := maker()
		return reflect.ValueOf(&x).Elem()
	}
}

// madeUp is makeUp for calls that are written out.
func madeUp[T any](l *life) T { return l.makeUp(reflect.TypeFor[T]()).Interface().(T) }
