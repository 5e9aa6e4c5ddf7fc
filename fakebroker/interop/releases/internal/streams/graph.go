package streams

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

const (
	maxSteps = 4    // the last one is the ending
	maxRows  = 3000 // of one step; joins multiply their rows, and each costs CPU
)

// step is a place in the graph. Its number names its choices, its operators and its input.
type step struct {
	number  int
	traffic *traffic
	keepAll bool // a join must not drop records, because they are counted after it
}

// kind is an operator, with the few others that it needs to fit the types of a flow.
type kind struct {
	name     string
	weight   int
	apply    func(step, flow) flow
	needsKey bool
	passesOn bool // each value gives at most one result, and changes no state
}

var kinds = []kind{
	{name: "none", weight: 22},
	{name: "Map", weight: 3, apply: step.call, passesOn: true},
	{name: "Filter", weight: 1, apply: step.filter, passesOn: true},
	{name: "Repartition", weight: 1, apply: step.repartition, needsKey: true, passesOn: true},
	{name: "Merge", weight: 4, apply: step.merge, passesOn: true},
	{name: "Table", weight: 3, apply: step.table, needsKey: true},
	{name: "Fold", weight: 3, apply: step.fold, needsKey: true},
	{name: "Count", weight: 1, apply: step.count, needsKey: true},
	{name: "MapTable", weight: 1, apply: step.mapTable, needsKey: true},
	{name: "Regroup", weight: 2, apply: step.regroup, needsKey: true},
	{name: "Join", weight: 3, apply: step.join, needsKey: true, passesOn: true},
	{name: "JoinTables", weight: 4, apply: step.joinTables, needsKey: true},
	{name: "JoinForeign", weight: 2, apply: step.joinForeign, needsKey: true},
	{name: "JoinWithin", weight: 1, apply: step.joinWithin, needsKey: true},
	{name: "Window", weight: 1, apply: step.window, needsKey: true},
	{name: "Sliding", weight: 1, apply: step.sliding, needsKey: true},
	{name: "Sessions", weight: 1, apply: step.sessions, needsKey: true},
	{name: "Process", weight: 1, apply: step.process, needsKey: true},
	{name: "Timeout", weight: 1, apply: step.timeout, needsKey: true},
	{name: "Delay", weight: 1, apply: step.delay, needsKey: true},
}

// drawGraph draws the steps and their inputs. bad is nil if the input has no bad record.
func drawGraph(t *traffic, bad *badRecord) flow {
	f := from(t.drawInput(0, byOrder))
	unchecked := bad != nil
	for number := 1; number <= maxSteps; number++ {
		s := step{number: number, traffic: t, keepAll: unchecked}
		k := s.drawKind()
		if k.apply == nil {
			continue
		}

		if k.needsKey {
			f = s.drawKey(f)
		}
		if unchecked && !k.passesOn { // the bad record must fail before it changes state, which the model lacks
			f = bad.check(f)
			unchecked = false
		}
		if next := k.apply(s, f); len(next.rows) <= maxRows {
			f = next
		}
	}
	if unchecked {
		f = bad.check(f)
	}

	draw.Say("The graph is: %s.", f.text)
	for _, in := range f.inputs {
		size := fmt.Sprintf("%s has %d records in %d partition(s), keyed by %s",
			in.topic, len(in.events), in.partitions, in.by)
		draw.Say("%s.", strings.Join(append([]string{size}, in.story...), "; "))
	}
	return f
}

// isEnding reports whether this is the last step. It is a KeyBy and an operator whose results show the order of its
// records. So each other operator often has to keep the order of its results through a repartition.
func (s step) isEnding() bool { return s.number == maxSteps }

func (s step) drawKind() kind {
	var words []string
	for _, k := range kinds {
		words = append(words, slices.Repeat([]string{k.name}, k.weight)...)
	}
	if s.isEnding() {
		words = []string{"none", "none", "none", "Table", "Table", "Process"}
	}
	name := draw.Pick("step"+strconv.Itoa(s.number), words...)
	return kinds[slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })]
}

// drawKey puts a KeyBy before a step, by chance or because the step cannot use the flow's key.
func (s step) drawKey(f flow) flow {
	keys := []string{"order", "order", "customer", "state"}
	if !s.isEnding() {
		keys = append(slices.Repeat([]string{"same"}, 7), keys...)
	}
	key := draw.Pick(s.choice("key"), keys...)
	switch {
	case key != "same":
		return keyBy(f, s.name("key"), field(key))
	case !f.by.isInValue():
		return keyBy(f, s.name("key"), byOrder)
	}
	return f
}

// choice returns the name of one of the step's choices.
func (s step) choice(what string) string { return fmt.Sprintf("step%d.%s", s.number, what) }

// name returns the name of one of the step's operators.
func (s step) name(what string) string { return fmt.Sprintf("step%d-%s", s.number, what) }

// drawLength draws the size of a window, or the time of a timer.
func (s step) drawLength() time.Duration {
	return draw.Span(s.choice("length"), time.Second, 100*time.Millisecond, 10*time.Second)
}
