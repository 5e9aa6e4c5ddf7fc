package format

import (
	"reflect"
	"slices"
)

// Spread marks each node of a graph from which a chosen node can be reached. It returns all nodes, the root first.
// It calls chosen once for each node, after the last call of parts.
func Spread[N comparable](root N, parts func(N) []N, chosen func(N) bool, mark func(N)) []N {
	all := []N{root}
	parents := map[N][]N{root: nil}
	for i := 0; i < len(all); i++ {
		for _, part := range parts(all[i]) {
			if _, known := parents[part]; !known {
				all = append(all, part)
			}
			parents[part] = append(parents[part], all[i])
		}
	}
	todo := slices.DeleteFunc(slices.Clone(all), func(n N) bool { return !chosen(n) })
	for i := 0; i < len(todo); i++ {
		mark(todo[i])
		todo = append(todo, parents[todo[i]]...)
		delete(parents, todo[i])
	}
	return all
}

// Pointee returns the type at the end of a chain of pointers.
func Pointee(t reflect.Type) reflect.Type {
	for range 10 { // a pointer may lead to itself
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
	}
	return t
}
