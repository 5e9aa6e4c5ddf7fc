package console

import (
	"slices"
	"sync"
)

// maxRecent is how many things a recent remembers.
const maxRecent = 1000

// recent lists the last things that the console has done, so that it does none twice unnoticed.
type recent[T comparable] struct {
	mu  sync.Mutex
	all []T
}

// add reports whether the thing is new.
func (r *recent[T]) add(thing T) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.all, thing) {
		return false
	}
	r.all = append(r.all[max(0, len(r.all)+1-maxRecent):], thing)
	return true
}

func (r *recent[T]) has(thing T) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.all, thing)
}

func (r *recent[T]) remove(thing T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = slices.DeleteFunc(r.all, func(other T) bool { return other == thing })
}
