package clockwork

import "math/rand/v2"

// A Fault is one thing that may happen to a world W. Do is a function that takes the world and the simulation's own
// kind of target, such as a node. It returns false if the fault cannot happen at present.
type Fault[W, Func any] struct {
	Name string
	On   func(W) bool // whether this seed has the fault; nil means that all seeds do
	Do   Func
}

// Pick draws one of the faults that are on, with equal chances. It returns nil if there is none.
func Pick[W, Func any](r *rand.Rand, w W, faults []Fault[W, Func]) *Fault[W, Func] {
	var on []*Fault[W, Func]
	for i := range faults {
		if f := &faults[i]; f.On == nil || f.On(w) {
			on = append(on, f)
		}
	}
	if len(on) == 0 {
		return nil
	}
	return on[r.IntN(len(on))]
}

// Inject notes a fault in the trace, and calls do. If that returns true, the run has reached "fault: NAME".
func (c *Clock) Inject(name, target string, do func() bool) {
	c.Note("-- %s (%s)", name, target)
	if do() {
		c.Sometimes("fault: " + name)
	}
}
