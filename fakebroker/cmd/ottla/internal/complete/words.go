package complete

import (
	"os"
	"strings"
	"unicode"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// shellLine is a command line up to the cursor, split as a shell does it.
type shellLine struct {
	words []string // the last one is being typed, and may be empty
	quote rune     // the quote that is open at the cursor, or 0
	kept  int      // length of the start of the last word that bash does not replace
}

// split removes quotes and backslashes, and expands variables and ~/ in words that have none of them.
func split(line string) (l shellLine) {
	var word strings.Builder
	started := false
	quoted := false
	escaped := false
	for _, r := range line {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\' && l.quote != '\'':
			escaped, quoted = true, true
		case r == l.quote:
			l.quote = 0
		case l.quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			l.quote = r
			l.kept = word.Len()
			quoted = quoted || r == '\''
		case unicode.IsSpace(r):
			if started {
				l.words = append(l.words, expand(word.String(), quoted))
			}
			word.Reset()
			started = false
			quoted = false
			l.kept = 0
			continue
		default:
			word.WriteRune(r)
			if r == ':' || r == '=' { // they are in bash's COMP_WORDBREAKS
				l.kept = word.Len()
			}
		}
		started = true
	}
	l.words = append(l.words, word.String())
	return l
}

func expand(word string, quoted bool) string {
	if quoted {
		return word
	}
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(word, "~/") {
		word = home + word[1:]
	}
	return os.ExpandEnv(word)
}

var (
	specialUnquoted     = lazy.Regexp(`[^\w%+,./:=\-\x{80}-\x{10ffff}]`)
	specialDoubleQuoted = lazy.Regexp("[\"$`\\\\]")
)

// forBash returns the text that bash inserts for a candidate. Unlike zsh and fish, bash does not quote it.
func (l shellLine) forBash(candidate string) string {
	rest := candidate[l.kept:]
	switch l.quote {
	case '\'':
		return strings.ReplaceAll(rest, "'", `'\''`)
	case '"':
		return strings.ReplaceAll(specialDoubleQuoted().ReplaceAllString(rest, `\$0`), "!", `"\!"`)
	}
	return specialUnquoted().ReplaceAllString(rest, `\$0`)
}
