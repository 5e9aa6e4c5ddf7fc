//go:build explore

package crowd

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A table says how a crowd calls each method of a type. The lists are names with spaces between them.
type table[T any] struct {
	plain   string // methods whose arguments are made up from their types
	closers string // likewise, but they end the value, so most lives hold them back for a while
	// calls are written out, for arguments and results that need care. A key is a method's name, and may go on with a
	// space and a remark.
	calls  map[string]func(l *life, x T) error
	except map[string]string // methods that are not called, and why
	embeds reflect.Type      // an embedded type, whose own table has its methods
}

// A call is an entry of a table, bound to a value.
type call struct {
	name   string // such as "producer.Producer.Send"
	closes bool
	do     func(l *life) error
}

// A subject is a value with its table.
type subject struct {
	calls  []call
	faults func() []string // compares the table with the type; nil if another crowd does that
}

// on binds the table to a value.
func (t table[T]) on(x T) subject {
	var only latest[T]
	only.set(x)
	return t.onLatest(&only)
}

// latest holds a value that a call has returned, such as a transaction, so that other goroutines call it too.
type latest[T any] struct{ value atomic.Pointer[T] }

func (s *latest[T]) set(x T) { s.value.Store(&x) }

// errNoValue is the result of a call whose value does not exist yet.
var errNoValue = errors.New("no value yet")

// onLatest binds the table to a value that changes during a life.
func (t table[T]) onLatest(s *latest[T]) subject {
	bound := subject{faults: t.faults}
	add := func(name string, closes bool, do func(*life, T) error) {
		bound.calls = append(bound.calls, call{typeName[T]() + "." + name, closes, func(l *life) error {
			x := s.value.Load()
			if x == nil {
				return errNoValue
			}
			return do(l, *x)
		}})
	}
	for _, name := range strings.Fields(t.plain) {
		add(name, false, byName[T](name))
	}
	for _, name := range strings.Fields(t.closers) {
		add(name, true, byName[T](name))
	}
	for name, do := range t.calls {
		add(name, false, do)
	}
	return bound
}

// typeName returns the name of T with its package, and without a star or type arguments.
func typeName[T any]() string {
	name, _, _ := strings.Cut(reflect.TypeFor[T]().String(), "[")
	return strings.TrimPrefix(name, "*")
}

// byName calls a method with made-up arguments. It reads the maps and slices that it gets, for the race detector.
func byName[T any](name string) func(*life, T) error {
	return func(l *life, x T) error {
		method := reflect.ValueOf(x).MethodByName(name)
		var args []reflect.Value
		for in := range method.Type().Ins() {
			args = append(args, l.makeUp(in))
		}
		invoke := method.Call
		if method.Type().IsVariadic() {
			invoke = method.CallSlice
		}
		var err error
		for _, result := range invoke(args) {
			switch result.Kind() {
			case reflect.Interface:
				err, _ = result.Interface().(error)
			case reflect.Map, reflect.Slice:
				_ = fmt.Sprint(result)
			}
		}
		return err
	}
}

// faults lists the methods that the table lacks, and the entries that are no methods.
func (t table[T]) faults() []string {
	var faults []string
	listed := map[string]bool{}
	for _, key := range slices.Concat(strings.Fields(t.plain+" "+t.closers), slices.Collect(maps.Keys(t.calls))) {
		name, _, _ := strings.Cut(key, " ")
		listed[name] = true
	}
	for name, reason := range t.except {
		if reason == "" || listed[name] {
			faults = append(faults, fmt.Sprintf("the exception %s.%s needs a reason and no call", typeName[T](), name))
		}
		listed[name] = true
	}
	for method := range reflect.TypeFor[T]().Methods() {
		if !listed[method.Name] && !t.inherits(method.Name) {
			faults = append(faults, fmt.Sprintf("%s.%s is not in the table of its crowd", typeName[T](), method.Name))
		}
		delete(listed, method.Name)
	}
	for name := range listed {
		faults = append(faults, fmt.Sprintf("%s has no method %s", typeName[T](), name))
	}
	return faults
}

func (t table[T]) inherits(name string) bool {
	if t.embeds == nil {
		return false
	}
	_, ok := t.embeds.MethodByName(name)
	return ok
}

func TestEveryMethodIsInItsCrowd(t *testing.T) {
	for _, c := range crowds {
		t.Run(c.name, func(t *testing.T) {
			l := newWorld(t, c).newLife()
			defer l.end()
			for _, s := range c.start(l) {
				if s.faults != nil {
					assert.Empty(t, s.faults())
				}
			}
		})
	}
}

func TestATableIsComparedWithItsType(t *testing.T) {
	incomplete := table[*atomic.Bool]{
		plain:  "Load Gone",
		calls:  map[string]func(*life, *atomic.Bool) error{"Store twice": nil},
		except: map[string]string{"Swap": ""},
	}
	assert.ElementsMatch(t, []string{
		"atomic.Bool.CompareAndSwap is not in the table of its crowd",
		"atomic.Bool has no method Gone",
		"the exception atomic.Bool.Swap needs a reason and no call",
	}, incomplete.faults())
}
