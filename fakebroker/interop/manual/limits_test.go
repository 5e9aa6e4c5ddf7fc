package manual

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const lineLength = 120

// usersPages returns the manual, and the other pages for users that no test generates.
func usersPages(t *testing.T) []page {
	return append(manual(t), glob(t, "README.md", "fakebroker/DIFFERENCES.md", ".github/CHANGELOG.md")...)
}

func TestLinesOfProseAreShort(t *testing.T) {
	for _, p := range usersPages(t) {
		for line := range strings.SplitSeq(p.prose, "\n") {
			isRow := strings.HasPrefix(strings.TrimSpace(line), "|") // Markdown cannot wrap it
			if n := utf8.RuneCountInString(line); n > lineLength && !isRow {
				t.Errorf("%s: wrap this line of %d characters at %d: %s", p.name, n, lineLength, line)
			}
		}
	}
}

// history finds the words with which a page compares Ottla with its own past.
var history = regexp.MustCompile(`(?i)\b(` + strings.Join([]string{
	`no longer`, `any ?more`, `previously`, `formerly`, `originally`, `used to be`, `until now`, `(is|are) now`,
	`(earlier|older|early|first|previous|former) (release|build)s`, `(an earlier|the first|the previous) release`,
	`(since|before|until|in|from) v\d+\.\d+\.\d+`,
}, "|") + `)\b`)

// wordsOfHistory leaves out code spans, which may quote a message.
func wordsOfHistory(prose string) []string {
	prose = strings.Join(strings.Fields(spans.ReplaceAllString(prose, "CODE")), " ")
	return history.FindAllString(prose, -1)
}

func TestPagesDescribeThePresent(t *testing.T) {
	for _, past := range []string{"It no\nlonger waits", "Older releases wrote it", "It is now a number", "since v0.2.0"} {
		require.NotEmpty(t, wordsOfHistory(past), past)
	}
	require.Empty(t, wordsOfHistory("Older brokers log `not read any more`. The first build compiles it now."))

	for _, p := range usersPages(t) {
		if p.name != "client/docs/upgrading.md" && p.name != ".github/CHANGELOG.md" {
			assert.Empty(t, wordsOfHistory(p.prose), "%s: say what holds today", p.name)
		}
	}
}
