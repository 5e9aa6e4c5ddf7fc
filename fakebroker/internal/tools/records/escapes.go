package records

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Readable returns JSON without the escapes that it does not need, such as Python's \u00f6 and Go's \u0026. Quotes,
// backslashes and characters that cannot be seen keep theirs.
func Readable(json string) string {
	return unescape(json, func(r rune) bool { return r == '"' || r == '\\' || text.Escape(string(r)) != string(r) })
}

// escapeUnseen returns compact JSON with escapes for the characters that cannot be seen, or that a terminal obeys.
func escapeUnseen(json string) string {
	var b strings.Builder
	for _, r := range json {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}

// unescape replaces JSON's escapes with their characters, unless keep is true for one. The text need not be JSON, and
// may be truncated anywhere.
func unescape(s string, keep func(rune) bool) string {
	var b strings.Builder
	for {
		i := strings.IndexByte(s, '\\')
		if i < 0 {
			break
		}
		b.WriteString(s[:i])
		r, size := rawjson.EscapeAt(s[i:])
		if r < 0 || keep(r) {
			b.WriteString(s[i : i+size])
		} else {
			b.WriteRune(r)
		}
		s = s[i+size:]
	}
	if b.Len() == 0 {
		return s
	}
	return b.String() + s
}

// maxNesting is how often a filter removes escapes. A string in JSON often holds JSON itself.
const maxNesting = 3

// hasText reports whether s has part, which is in lower case, however JSON has escaped it.
func hasText(s, part string) bool {
	if strings.Contains(part, `\`) && strings.Contains(strings.ToLower(text.Escape(s)), part) {
		return true // as the page shows it
	}
	for range maxNesting + 1 {
		if strings.Contains(strings.ToLower(s), part) {
			return true
		}
		plainer := unescape(s, func(rune) bool { return false })
		if len(plainer) == len(s) {
			break
		}
		s = plainer
	}
	return false
}
