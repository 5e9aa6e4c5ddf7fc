package client

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/client/internal/property"
	"github.com/ottla-kafka/ottla/wire/text"
)

// ReadProperties reads a Java properties file. Pass the result to [Properties], or to the option of the same name in
// the packages producer, consumer, groupmember, txn and serde. The format is that of java.util.Properties:
//
//	# or ! begins a comment
//	key = value      or key: value, or key value; spaces around the separator are ignored
//	key = one \
//	      two        a backslash at the end joins two lines
//	\t \n \r \f \uXXXX mean the same as in Java
//
// If a key occurs more than once, its last value is used. The file may be UTF-8, or UTF-16 with a byte order mark,
// and up to 16 MiB long.
//
// Unlike Java, ReadProperties rejects a line that cannot be a property. For example, it rejects a private key that was
// pasted over several lines without a backslash at the end of each. Errors give line numbers but never quote the file,
// because it may contain secrets.
func ReadProperties(r io.Reader) (map[string]string, error) {
	data, err := text.Read(r)
	if err != nil {
		return nil, fmt.Errorf("properties: %w", err)
	}
	properties := map[string]string{}
	var stray []string // numbers of lines
	for number, line := range logicalLines(string(data)) {
		if !utf8.ValidString(line) && !strings.Contains(line, "\x00") { // saved as UTF-8, the file would mean something else to Java
			return nil, fmt.Errorf(`properties line %d is not UTF-8: write such characters as escapes, such as \u00e4 for ä`, number)
		}
		if err := text.CheckLine([]byte(line)); err != nil {
			return nil, fmt.Errorf("properties line %d %w", number, err)
		}
		rawKey, rawValue, signed := splitProperty(line)
		key, keyErr := unescape(rawKey)
		value, valueErr := unescape(rawValue)
		if err := errors.Join(keyErr, valueErr); err != nil {
			return nil, fmt.Errorf("properties line %d: %w", number, err)
		}
		if strings.HasPrefix(value, "-----BEGIN") && !strings.Contains(value, "-----END") {
			return nil, fmt.Errorf(`properties line %d: the PEM text stops before its END line: `+
				`end each of its lines but the last with \`, number)
		}
		if isStray(rawKey, signed) {
			stray = append(stray, strconv.Itoa(number))
			if len(stray) > maxStrayLines {
				return nil, fmt.Errorf("properties lines %s and more: expected KEY=VALUE; is this a properties file?",
					strings.Join(stray[:maxStrayLines], ", "))
			}
		}
		properties[key] = value
	}
	if stray != nil {
		return nil, fmt.Errorf(`properties line %s: expected KEY=VALUE; if it continues the line before it, `+
			`end that line with \`,
			strings.Join(stray, ", "))
	}
	return properties, nil
}

// maxStrayLines is how many lines an error lists.
const maxStrayLines = 5

// isStray reports whether a line is no property but a piece of something else: JSON, CSV, base64 or a password.
func isStray(rawKey string, signed bool) bool {
	if strings.Contains(rawKey, `\`) { // written with care
		return false
	}
	return strings.ContainsAny(rawKey, `"{}<>,;`) || (!signed && !property.LooksLikeKey(rawKey) &&
		!property.Known(rawKey))
}

// logicalLines joins continued lines, and skips comments and empty lines. It yields the number of each first line.
func logicalLines(source string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		var joined strings.Builder
		number, first := 0, 0
		for line := range strings.SplitSeq(source, "\n") {
			number++
			line = trimBlanks(line)
			if joined.Len() == 0 {
				if line == "" || line[0] == '#' || line[0] == '!' {
					continue
				}
				first = number
			}
			if continues(line) {
				joined.WriteString(line[:len(line)-1])
				continue
			}
			joined.WriteString(line)
			if !yield(first, joined.String()) {
				return
			}
			joined.Reset()
		}
		if joined.Len() > 0 {
			yield(first, joined.String())
		}
	}
}

func trimBlanks(line string) string { return strings.TrimLeft(line, " \t\f") }

// continues reports whether a line ends in an odd number of backslashes: the last one is not itself escaped.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// splitProperty splits a line at the first sign or blank that is not escaped. signed is whether it has = or : there.
func splitProperty(line string) (key, value string, signed bool) {
	end := len(line)
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' {
			i++
		} else if strings.IndexByte("=: \t\f", line[i]) >= 0 {
			end = i
			break
		}
	}
	key, value = line[:end], trimBlanks(line[end:])
	if value != "" && (value[0] == '=' || value[0] == ':') {
		return key, trimBlanks(value[1:]), true
	}
	return key, value, false
}

// unescape resolves backslashes. Java's \u are UTF-16 units, so two may make one character.
func unescape(s string) (string, error) {
	if strings.IndexByte(s, '\\') < 0 {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			break
		}
		switch c := s[i]; c {
		case 't', 'n', 'r', 'f':
			b.WriteByte("\t\n\r\f"[strings.IndexByte("tnrf", c)])
		case 'u':
			unit, err := hexUnit(s[i+1:])
			if err != nil {
				return "", err
			}
			i += 4
			if utf16.IsSurrogate(unit) && strings.HasPrefix(s[i+1:], `\u`) {
				low, err := hexUnit(s[i+3:])
				if pair := utf16.DecodeRune(unit, low); err == nil && pair != utf8.RuneError {
					unit, i = pair, i+6
				}
			}
			b.WriteRune(unit)
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), nil
}

// hexUnit reads the four digits of a \u.
func hexUnit(s string) (rune, error) {
	if len(s) >= 4 {
		if n, err := strconv.ParseUint(s[:4], 16, 16); err == nil {
			return rune(n), nil
		}
	}
	return 0, errors.New(`\u must be followed by four hexadecimal digits`)
}
