//go:build explore

package sdk

import (
	"reflect"
	"slices"
	"time"
)

// shrink returns a smaller program that still fails. It removes steps, then options, and then lowers numbers.
func shrink(p program, fails func(program) bool) program {
	try := func(change func(*program)) bool {
		q := p
		q.Steps = slices.Clone(p.Steps)
		change(&q)
		if q.Setup == p.Setup && slices.Equal(q.Steps, p.Steps) || !fails(q) {
			return false
		}
		p = q
		return true
	}
	// simplify tries each field of the struct that at selects.
	simplify := func(at func(*program) any) {
		for i := range reflect.TypeOf(at(&p)).Elem().NumField() {
			field := func(q *program) reflect.Value { return reflect.ValueOf(at(q)).Elem().Field(i) }
			if reflect.TypeOf(at(&p)).Elem().Field(i).Name != "Do" && !try(func(q *program) { field(q).SetZero() }) {
				try(func(q *program) { halve(field(q)) })
			}
		}
	}
	removeSteps := func() {
		for i := len(p.Steps) - 1; i >= 0; i-- {
			try(func(q *program) {
				if i+1 < len(q.Steps) {
					q.Steps[i+1].After += q.Steps[i].After // the other steps keep their times
				}
				q.Steps = slices.Delete(q.Steps, i, i+1)
			})
		}
	}
	removeSteps()
	simplify(func(q *program) any { return &q.Setup })
	removeSteps()
	for i := range p.Steps {
		simplify(func(q *program) any { return &q.Steps[i] })
	}
	removeSteps()
	return p
}

func halve(v reflect.Value) {
	if d, ok := v.Interface().(time.Duration); ok {
		v.SetInt(int64((d / 2).Truncate(time.Millisecond)))
	} else if v.CanInt() && v.Int() > 1 {
		v.SetInt((v.Int() + 1) / 2)
	}
}
