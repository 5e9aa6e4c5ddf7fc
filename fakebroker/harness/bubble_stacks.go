package harness

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"runtime"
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

// goroutines lists where the goroutines of the code under test are. Those that stop virtual time come first.
func (b *bubble) goroutines() string {
	dump := make([]byte, 16<<20)
	dump = dump[:runtime.Stack(dump, true)]
	count := map[string]int{}
	for stack := range strings.SplitSeq(string(dump), "\n\n") {
		state, id := stateAndBubble(stack)
		if place := placeOf(stack); id == *b.id.Load() && place != "" {
			count[fmt.Sprintf("[%s] %s", state, place)]++
		}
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
	"runtime.", "internal/", "sync.", "sync/", "time.", "context.", "testing.", "testing/", "io.", "bufio.",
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
