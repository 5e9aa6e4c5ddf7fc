package harness

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
)

// bubbleMark precedes the id of a bubble in the first line of a goroutine's stack.
const bubbleMark = ", synctest bubble "

// ownBubble returns the id of the caller's bubble.
func ownBubble() string {
	stack := make([]byte, 200)
	_, id := stateAndBubble(string(stack[:runtime.Stack(stack, false)]))
	return id
}

// stateAndBubble reads a line such as "goroutine 7 [select (durable), synctest bubble 3]:".
func stateAndBubble(stack string) (state, id string) {
	_, header, _ := strings.Cut(stack, "[")
	header, _, _ = strings.Cut(header, "]")
	state, id, _ = strings.Cut(header, bubbleMark)
	id, _, _ = strings.Cut(id, " ")
	state, _, _ = strings.Cut(state, ",")
	return state, id
}

// stacks returns the stacks of the bubble's goroutines.
func (b *bubble) stacks() (all []string) {
	dump := make([]byte, 16<<20)
	dump = dump[:runtime.Stack(dump, true)]
	own := b.id.Load()
	for stack := range strings.SplitSeq(string(dump), "\n\n") {
		if _, id := stateAndBubble(stack); own != nil && id == *own {
			all = append(all, stack)
		}
	}
	return all
}

// labeled calls f with a label that its goroutines inherit. Stacks show it if GODEBUG has tracebacklabels=1.
func labeled(ctx context.Context, label string, f func(context.Context)) {
	pprof.Do(ctx, pprof.Labels("harness", label), f)
}

// hide leaves the goroutines with these labels out of the list, unless they stop virtual time.
func (b *bubble) hide(labels ...string) { b.hidden.Store(&labels) }

func (b *bubble) hides(stack string) bool {
	header, _, _ := strings.Cut(stack, "\n")
	labels := b.hidden.Load()
	if labels == nil || !strings.Contains(header, "(durable)") {
		return false
	}
	return slices.ContainsFunc(*labels, func(label string) bool { return strings.Contains(header, label) })
}

// goroutines lists where the goroutines of the code under test are. Those that stop virtual time come first.
func (b *bubble) goroutines() string {
	count := map[string]int{}
	for _, stack := range b.stacks() {
		state, _ := stateAndBubble(stack)
		if place := placeOf(stack); place != "" && !b.hides(stack) {
			count[fmt.Sprintf("[%s] %s", state, place)]++
		}
	}
	if len(count) == 0 {
		return ""
	}

	const most = 20
	waits := func(line string) int { return strings.Count(line, "(durable)") }
	lines := slices.SortedFunc(maps.Keys(count), func(a, b string) int {
		return cmp.Or(cmp.Compare(waits(a), waits(b)), cmp.Compare(a, b))
	})
	text := "\ngoroutines:"
	for _, line := range lines[:min(len(lines), most)] {
		text += fmt.Sprintf("\n  %d %s", count[line], strings.Replace(line, " (durable)", "", 1))
	}
	if len(lines) > most {
		text += fmt.Sprintf("\n  and %d more places", len(lines)-most)
	}
	return text
}

const brokerPackage = "github.com/ottla-kafka/ottla/fakebroker"

// notUnderTest are the beginnings of the functions of Go's runtime, of the broker and of this package.
var notUnderTest = []string{
	"runtime.", "runtime/", "internal/", "sync.", "sync/", "time.", "context.", "testing.", "testing/", "io.", "bufio.",
	"created by ", brokerPackage + ".", brokerPackage + "/internal/", brokerPackage + "/harness.",
}

// placeOf returns the innermost function of a stack that is under test, with its file and line; "" if there is none.
func placeOf(stack string) string {
	lines := strings.Split(stack, "\n")
	for i := 1; i+1 < len(lines); i += 2 {
		call := lines[i]
		if slices.ContainsFunc(notUnderTest, func(prefix string) bool { return strings.HasPrefix(call, prefix) }) {
			continue
		}
		function := call[:max(0, strings.LastIndex(call, "("))]
		file, _, _ := strings.Cut(lines[i+1], " +0x")
		return path.Base(function) + " at " + path.Base(file)
	}
	return ""
}
