package shown

import (
	"strings"

	"github.com/ottla-kafka/ottla/wire/text"
)

// Text makes control characters and direction marks visible, as text.Escape does. Tabs and line ends stay. A carriage
// return stays only before a line feed: alone, it would let a terminal overwrite the line.
func Text(s string) string {
	var b strings.Builder
	for {
		i := strings.IndexAny(s, "\t\n")
		if i < 0 {
			break
		}
		end := i
		if s[i] == '\n' {
			end = len(strings.TrimSuffix(s[:i], "\r"))
		}
		b.WriteString(text.Escape(s[:end]))
		b.WriteString(s[end : i+1])
		s = s[i+1:]
	}
	if b.Len() == 0 {
		return text.Escape(s)
	}
	b.WriteString(text.Escape(s))
	return b.String()
}
