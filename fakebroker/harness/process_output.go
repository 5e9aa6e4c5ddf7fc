package harness

import (
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// fatal finds the first line of a panic or a race.
var fatal = regexp.MustCompile(`^\t?(panic|fatal error|WARNING): `)

func sizeOf(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}

// readLines returns a part of a process's output, without the lines of the overlay and of go test itself.
func readLines(output *os.File, from, to int64) (lines []string) {
	from = max(0, from)
	text, _ := io.ReadAll(io.NewSectionReader(output, from, to-from))
	events := regexp.MustCompile("\x00ottla:[a-z-]+\x00")
	ofTesting := regexp.MustCompile(`^(=== [A-Z]+ | *--- (PASS|FAIL|SKIP): |(PASS|FAIL)$|$)`)
	for line := range strings.SplitSeq(events.ReplaceAllString(string(text), ""), "\n") {
		if !ofTesting.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// mostBytes limits how much of an output is read.
const mostBytes = 4 << 20

// lastWords returns the lines of a process's output that explain its failure: a panic or a race, or else the last ones.
func lastWords(output *os.File) string {
	const mostLines = 30
	size := sizeOf(output)
	lines := readLines(output, size-mostBytes, size)

	first := slices.IndexFunc(lines, fatal.MatchString)
	if first < 0 {
		// go test indents the lines of t.Error. With -v, the program's own log may follow them.
		indented := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasPrefix(line, "    ") })
		if len(indented) > 0 {
			lines = indented
		}
		first = max(0, len(lines)-mostLines)
	}
	return "  " + strings.Join(lines[first:min(first+mostLines, len(lines))], "\n  ")
}

// logAround returns the lines of a process's output around a position, with a heading. 0 stands for its end.
func logAround(output *os.File, at int64) string {
	heading := "log (-v shows more):"
	mostBefore, mostAfter := 3, 10
	if testing.Verbose() {
		heading = "log:"
		mostBefore, mostAfter = 200, 800
	}
	if at == 0 {
		at = sizeOf(output)
		mostBefore = mostAfter
	}
	before := readLines(output, at-mostBytes, at)
	if i := slices.IndexFunc(before, fatal.MatchString); i >= 0 { // lastWords has the rest
		before = before[:i]
	}
	after := readLines(output, at, at+mostBytes)

	if len(before) > mostBefore {
		before = append([]string{"..."}, before[len(before)-mostBefore:]...)
	}
	if len(after) > mostAfter {
		after = append(after[:mostAfter], "...")
	}
	if len(before)+len(after) == 0 {
		return ""
	}
	return "\n" + strings.Join(slices.Concat([]string{heading}, before, after), "\n  ")
}
