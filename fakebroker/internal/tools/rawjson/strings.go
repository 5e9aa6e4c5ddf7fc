package rawjson

import (
	"fmt"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/wire/text"
)

// The tables have an entry for each byte, because a lookup is faster than several comparisons.
var (
	// needsEscape marks the bytes that a JSON string cannot hold as they are.
	needsEscape [256]bool
	// isPlain marks the other printable characters of ASCII.
	isPlain [256]bool
	// letterOf has the letter of a character's short escape, and charOf is its reverse. Both are 0 for other bytes.
	letterOf, charOf [256]byte
)

func init() {
	for c := range 256 {
		needsEscape[c] = c < ' ' || c == '"' || c == '\\'
		isPlain[c] = c <= '~' && !needsEscape[c]
	}
	for i, c := range []byte("\"\\/\b\f\n\r\t") {
		letter := `"\/bfnrt`[i]
		letterOf[c], charOf[letter] = letter, c
	}
}

// plainPrefix returns how many bytes at the start of s are the same inside and outside of a JSON string.
func plainPrefix[T Text](s T) (n int) {
	for n < len(s) && isPlain[s[n]] {
		n++
	}
	return n
}

func firstRune[T Text](s T) (r rune, size int) {
	return utf8.DecodeRuneInString(string(s[:min(len(s), utf8.UTFMax)]))
}

// unitAt decodes the escape at the start of s to a unit of UTF-16. size is 0 if there is no escape.
func unitAt[T Text](s T) (unit rune, size int) {
	const long = len(`\u0000`)
	switch {
	case len(s) < 2 || s[0] != '\\':
		return 0, 0
	case charOf[s[1]] != 0:
		return rune(charOf[s[1]]), 2
	case len(s) < long || s[1] != 'u':
		return 0, 0
	}
	n, err := strconv.ParseUint(string(s[2:long]), 16, 16)
	if err != nil {
		return 0, 0
	}
	return rune(n), long
}

// EscapeAt decodes the escape at the start of s, which begins with a backslash. A surrogate pair counts as one escape.
// The rune is negative for half of a pair, and if the backslash begins no escape. size is at least 1.
func EscapeAt[T Text](s T) (r rune, size int) {
	r, size = unitAt(s)
	switch {
	case size == 0:
		return -1, 1
	case !utf16.IsSurrogate(r):
		return r, size
	}
	low, _ := unitAt(s[size:])
	r = utf16.DecodeRune(r, low)
	if r == utf8.RuneError {
		return -1, size
	}
	return r, 2 * size
}

// Unquote returns the text of a string that a Reader has read. The result may share its memory. As in encoding/json,
// half of a surrogate pair and a byte that is not UTF-8 become U+FFFD.
func Unquote[T Text](quoted T) T {
	s := quoted[1 : len(quoted)-1]
	if plainPrefix(s) == len(s) {
		return s
	}
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); {
		var r rune
		var size int
		switch c := s[i]; {
		case isPlain[c]:
			out = append(out, c)
			i++
			continue
		case c != '\\':
			r, size = firstRune(s[i:])
		case s[i+1] != 'u':
			r, size = rune(charOf[s[i+1]]), 2
		default:
			r, size = EscapeAt(s[i:])
		}
		out = utf8.AppendRune(out, r)
		i += size
	}
	return T(out)
}

// AppendString appends s as a JSON string: as encoding/json writes it without HTML escapes, and then AppendVisible.
func AppendString[T Text](dst []byte, s T) []byte {
	dst = append(dst, '"')
	for i := 0; i < len(s); {
		c, size := s[i], 1
		switch {
		case isPlain[c]:
			dst = append(dst, c)
		case letterOf[c] != 0:
			dst = append(dst, '\\', letterOf[c])
		default:
			var r rune
			r, size = firstRune(s[i:])
			if r == utf8.RuneError && size == 1 {
				dst = append(dst, `\ufffd`...)
			} else {
				dst = appendRune(dst, r)
			}
		}
		i += size
	}
	return append(dst, '"')
}

// AppendVisible appends compact JSON, with JSON's escapes for the characters that text.Escape would hide. The data
// stays the same, and a terminal can show it safely.
func AppendVisible[T Text](dst []byte, json T) []byte {
	for i := 0; i < len(json); {
		if c := json[i]; ' ' <= c && c <= '~' {
			dst = append(dst, c)
			i++
			continue
		}
		r, size := firstRune(json[i:])
		dst = appendRune(dst, r)
		i += size
	}
	return dst
}

func appendRune(dst []byte, r rune) []byte {
	if char := string(r); text.Escape(char) == char {
		return append(dst, char...)
	}
	return fmt.Appendf(dst, `\u%04x`, r)
}
