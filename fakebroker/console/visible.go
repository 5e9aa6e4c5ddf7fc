package console

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// visible returns HTML in which all text shows its control characters and direction marks as escapes. Every template
// passes through it. Attributes and text areas stay as they are, because forms send them back.
//
// It relies on the templates' escaping: in their output, each < begins a tag and the next > ends it.
func visible(html string) string {
	var b strings.Builder
	b.Grow(len(html))
	for html != "" {
		text, _, _ := strings.Cut(html, "<")
		b.WriteString(shown.Text(text))
		html = html[len(text):]
		last := ">"
		if strings.HasPrefix(html, "<textarea") {
			last = "</textarea>"
		}
		_, rest, _ := strings.Cut(html, last)
		b.WriteString(html[:len(html)-len(rest)])
		html = rest
	}
	return b.String()
}

// hiddenIn returns the escapes of the first characters that a text area does not show, or "".
func hiddenIn(text string) string {
	const most = 5
	var found []string
	seen := map[rune]bool{'\r': true} // a browser shows it as a line end
	for _, r := range text {
		if seen[r] {
			continue
		}
		seen[r] = true
		if escape := shown.Text(string(r)); escape != string(r) && len(found) < most {
			found = append(found, escape)
		}
	}
	return strings.Join(found, " ")
}
