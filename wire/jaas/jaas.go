// Package jaas reads logins in Java's notation: values of sasl.jaas.config, and JAAS files. The client and the broker
// both use it.
package jaas

import (
	"errors"
	"slices"
	"strings"
)

// Parse reads the one entry that sasl.jaas.config holds, as Java does:
//
//	LoginModuleClass required name="value" name=value ... ;
//
// It also skips comments with #, and backslashes between words, which remain when a value is copied from a properties
// file. Errors do not repeat the text: it contains the password.
func Parse(text string) (module string, options map[string]string, err error) {
	tokens, _, err := tokenize(text)
	if err != nil {
		return "", nil, err
	}
	module, options, rest, err := parseEntry(tokens)
	if err == nil && len(rest) > 0 {
		return "", nil, errors.New("must hold one login module only")
	}
	return module, options, err
}

// parseEntry reads the tokens up to the first semicolon, and returns those after it.
func parseEntry(tokens []token) (module string, options map[string]string, rest []token, err error) {
	end := slices.IndexFunc(tokens, func(t token) bool { return t.sign == ';' })
	if end < 0 {
		return "", nil, nil, errors.New("must end with a semicolon")
	}
	tokens, rest = tokens[:end], tokens[end+1:]
	if len(tokens) < 2 || tokens[0].sign != 0 {
		return "", nil, nil, errors.New(`must be: LoginModuleClass required option="value" ...;`)
	}
	switch strings.ToLower(tokens[1].text) {
	case "required", "requisite", "sufficient", "optional":
	default:
		return "", nil, nil, errors.New("must have required, requisite, sufficient or optional as its second word")
	}
	module, options = tokens[0].text, make(map[string]string)
	for tokens = tokens[2:]; len(tokens) > 0; tokens = tokens[3:] {
		isOption := len(tokens) >= 3 && tokens[0].sign == 0 && tokens[1].sign == '=' && tokens[2].sign == 0
		if !isOption {
			return "", nil, nil, errors.New(`must have each option as name="value"`)
		}
		options[tokens[0].text] = tokens[2].text
	}
	return module, options, rest, nil
}

// token is a word, or one of the signs = ; { and }.
type token struct {
	text   string
	sign   byte // 0 for a word
	offset int  // in the source
}

// tokenize splits a source as Java's StreamTokenizer does for JAAS. After an error, offset is where the bad token
// begins.
func tokenize(source string) (tokens []token, offset int, err error) {
	for rest := skipBlanks(source); rest != ""; rest = skipBlanks(rest) {
		t, n := token{offset: len(source) - len(rest)}, 1
		switch ch := rest[0]; ch {
		case '=', ';', '{', '}':
			t.sign = ch
		case '"', '\'':
			t.text, n, err = quotedWord(rest[1:], ch)
			if err != nil {
				return nil, t.offset, err
			}
			n++
		default:
			n = len(rest) - len(strings.TrimLeftFunc(rest, inWord))
			number := strings.IndexByte("0123456789.-", ch) >= 0 // Java reads a number there, and refuses it
			breaksOff := strings.HasPrefix(rest[n:], "#") ||
				(strings.HasPrefix(rest[n:], `\`) && !endsWord(rest[n+1:]))
			if n == 0 || number || breaksOff {
				return nil, t.offset, errors.New(`has a value that must be in quotes: name="value"`)
			}
			t.text = rest[:n]
		}
		tokens, rest = append(tokens, t), rest[n:]
	}
	return tokens, 0, nil
}

// endsWord reports whether text is empty or begins with white space.
func endsWord(text string) bool { return text == "" || text[0] <= ' ' }

// noBreakSpace stands between the words of text that was copied from a web page. Java takes it for a letter.
const noBreakSpace = '\u00a0'

// inWord reports whether a character may be in a word without quotes.
func inWord(r rune) bool {
	return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || strings.ContainsRune("._-$", r) ||
		r > noBreakSpace
}

// skipBlanks removes leading blanks, comments and backslashes that continue a line.
func skipBlanks(text string) string {
	for {
		text = strings.TrimLeftFunc(text, func(r rune) bool { return r <= ' ' || r == noBreakSpace })
		end := ""
		switch {
		case strings.HasPrefix(text, `\`) && endsWord(text[1:]):
			text = text[1:]
			continue
		case strings.HasPrefix(text, "//"), strings.HasPrefix(text, "#"):
			end = "\n"
		case strings.HasPrefix(text, "/*"):
			end = "*/"
		default:
			return text
		}
		_, text, _ = strings.Cut(text[len(end):], end)
	}
}

// quotedWord reads up to the closing quote and returns how many bytes that took.
func quotedWord(text string, quote byte) (word string, n int, err error) {
	var b strings.Builder
	for i := 0; i < len(text) && text[i] != '\n' && text[i] != '\r'; i++ {
		switch {
		case text[i] == '\\' && i+1 < len(text):
			ch, length := escaped(text[i+1:])
			b.WriteString(ch)
			i += length
		case text[i] == quote:
			return b.String(), i + 1, nil
		default:
			b.WriteByte(text[i])
		}
	}
	return "", 0, errors.New("has a quote that is not closed")
}

// escaped decodes the escape sequence after a backslash, and returns its length.
func escaped(text string) (string, int) {
	if i := strings.IndexByte("abfnrtv", text[0]); i >= 0 {
		return "\a\b\f\n\r\t\v"[i : i+1], 1
	}
	value, n := 0, 0
	for n < len(text) && n < 3 && text[n] >= '0' && text[n] <= '7' && value*8+int(text[n]-'0') < 256 {
		value = value*8 + int(text[n]-'0')
		n++
	}
	if n > 0 {
		return string(rune(value)), n
	}
	return text[:1], 1
}
