package report

import (
	"fmt"
	"strings"
	"unicode"
)

// A Section is a list of lines, the most important first.
type Section struct {
	Noun   string // for one line, to say how many were left out
	Lines  []string
	Unseen int // further ones that were not looked at
}

func (s *Section) size() int { return len(s.Lines) + s.Unseen }

// longestLine is in characters. Clients choose the names, and error messages may quote a whole request.
const longestLine = 300

// Layout returns the sections in at most so many lines. They take turns, so that a thousand topics hide no group.
func Layout(most int, sections ...Section) []string {
	shares := make([]int, len(sections))
	for granted := true; granted; {
		granted = false
		for i := range sections {
			wanted := len(sections[i].Lines) + min(sections[i].Unseen, 1)
			if most > 0 && shares[i] < wanted {
				shares[i]++
				most--
				granted = true
			}
		}
	}

	var lines []string
	for i, s := range sections {
		shown := shares[i]
		isCut := shown > 0 && (shown < len(s.Lines) || s.Unseen > 0)
		if isCut {
			shown--
		}
		for _, line := range s.Lines[:shown] {
			lines = append(lines, oneLine(line))
		}
		if isCut {
			lines = append(lines, "and "+Count(s.size()-shown, "more "+s.Noun))
		}
	}
	return lines
}

func oneLine(text string) string {
	if runes := []rune(text); len(runes) > longestLine {
		text = string(runes[:longestLine-3]) + "..."
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

// Count returns a number with its noun, such as "2 records".
func Count[N int | int64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// Repeats returns how often something has happened, to follow its name. It is empty for once.
func Repeats(times int) string {
	if times <= 1 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", times)
}
