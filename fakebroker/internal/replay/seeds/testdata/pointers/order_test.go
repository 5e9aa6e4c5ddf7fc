package pointers

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
)

// TestOrder prints the order of maps with an address in their keys.
func TestOrder(t *testing.T) {
	type pair struct {
		p *int
		n int32
	}
	synctest.Test(t, func(t *testing.T) {
		order(t, func() *int { return new(int) })
		order(t, func() chan int { return make(chan int) })
		order(t, func() any { return new(string) })
		order(t, func() pair { return pair{new(int), 7} })
		order(t, func() [3]*byte { return [3]*byte{2: new(byte)} })

		ctx, cancel := context.WithCancel(t.Context()) // it keeps its children in such a map
		for i := range 20 {
			context.AfterFunc(ctx, func() { t.Log(i) })
		}
		cancel()
		synctest.Wait()
	})
}

func order[K comparable](t *testing.T, key func() K) {
	m := map[K]int{}
	for i := range 2000 { // more than one table of a map holds
		m[key()] = i
	}
	for k, want := range m {
		if got, ok := m[k]; !ok || got != want {
			t.Fatalf("key %d is lost", want)
		}
	}
	t.Log(slices.Collect(maps.Values(m)))
}
