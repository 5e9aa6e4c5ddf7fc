package text

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape makes a name that somebody else chose safe for a terminal or a log. It writes these as Go's escapes, such as
// \x1b or \u202e: control characters (line ends and tabs too), characters that change the direction of writing, spaces
// without width, and bytes that are not UTF-8. Everything else stays, also backslashes, so escaping twice does no harm.
func Escape(s string) string {
	var b strings.Builder
	copied := 0
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		if (r == utf8.RuneError && size == 1) || needsEscape(r) {
			quoted := strconv.QuoteToASCII(s[i : i+size])
			b.WriteString(s[copied:i])
			b.WriteString(quoted[1 : len(quoted)-1])
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return s
	}
	b.WriteString(s[copied:])
	return b.String()
}

// needsEscape leaves out the joiners U+200C and U+200D, which Persian words and emoji need.
func needsEscape(r rune) bool {
	if r <= unicode.MaxLatin1 {
		return unicode.IsControl(r)
	}
	return r == '\u200b' || r == '\u2060' || r == '\ufeff' ||
		unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
