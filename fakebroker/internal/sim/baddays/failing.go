package baddays

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// fold is the reverse of matches.
func fold(names []string, suffix string) string {
	var items []string
	for _, name := range names {
		base, second := strings.CutSuffix(name, suffix)
		switch {
		case second && slices.Contains(names, base):
		case slices.Contains(names, name+suffix):
			items = append(items, name+"+")
		default:
			items = append(items, name)
		}
	}
	return strings.Join(items, ",")
}

// failingCheck is a check that a cell fails.
type failingCheck struct{ check, program, day string }

// failingList is the file failing.txt.
type failingList struct {
	comments string
	findings map[failingCheck]string // with their issues
}

// failingFile is found from the source, since tests of other directories use it too.
func failingFile() string {
	_, source, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(source), "failing.txt")
}

func readFailing(cells []*Cell) (*failingList, error) {
	text, err := os.ReadFile(failingFile())
	if err != nil {
		return nil, err
	}
	list := &failingList{findings: map[failingCheck]string{}}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			list.comments += line
			continue
		}
		fields := strings.Fields(line)
		if len(fields) != 5 || !slices.ContainsFunc(checks, func(c check) bool { return c.name == fields[2] }) {
			return nil, fmt.Errorf("failing.txt: want an issue, a finding, a check, programs and days: %s", line)
		}
		before := len(list.findings)
		for _, c := range cells {
			if matches(fields[3], c.Program) && matches(fields[4], c.Day) {
				list.findings[failingCheck{fields[2], c.Program, c.Day}] = fields[0] + " " + fields[1]
			}
		}
		if len(list.findings) == before {
			return nil, fmt.Errorf("failing.txt: this line adds no cell: %s", line)
		}
	}
	return list, nil
}

// String returns the file, with one line for the programs that fail a check on the same days.
func (l *failingList) String() string {
	type row struct{ head, rest string }
	daysOf := map[row][]string{}
	for f, finding := range l.findings {
		r := row{finding + " " + f.check, f.program}
		daysOf[r] = append(daysOf[r], f.day)
	}
	programsOf := map[row][]string{}
	for r, names := range daysOf {
		slices.Sort(names)
		same := row{r.head, fold(names, days.AndDeploy)}
		programsOf[same] = append(programsOf[same], r.rest)
	}
	var lines []string
	for r, names := range programsOf {
		slices.Sort(names)
		lines = append(lines, fmt.Sprintln(r.head, fold(names, andClassic), r.rest))
	}
	slices.Sort(lines)
	return l.comments + strings.Join(lines, "")
}

// byChance reports whether a finding shows only in some orders of the goroutines.
func byChance(finding string) bool { return strings.HasSuffix(finding, "?") }

// shrink takes the checks that have passed out of the file. It reads that again, since another process may have run
// other cells meanwhile.
func shrink(cells []*Cell, passed map[failingCheck]bool) error {
	list, err := readFailing(cells)
	if err != nil {
		return err
	}
	maps.DeleteFunc(list.findings, func(f failingCheck, finding string) bool { return passed[f] && !byChance(finding) })
	return os.WriteFile(failingFile(), []byte(list.String()), 0o644)
}
