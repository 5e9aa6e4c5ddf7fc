package config

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

// CompileJava compiles a regular expression that was written for Java. It uses Go's engine, which does not backtrack,
// so no input makes it slow. It refuses syntax that Go lacks or reads differently. Errors name the position.
func CompileJava(expr string) (*regexp.Regexp, error) {
	if at, what := findJavaOnly(expr); what != "" {
		return nil, fmt.Errorf("%s at character %d of %q is not supported here", what, at+1, expr)
	}
	re, err := regexp.Compile(expr)
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		at := max(strings.Index(expr, bad.Expr), 0)
		return nil, fmt.Errorf("%s at character %d of %q: %s", bad.Code, at+1, expr, bad.Expr)
	}
	return re, err
}

// CompileJavaWhole is CompileJava for an expression that must match a whole text.
func CompileJavaWhole(expr string) (*regexp.Regexp, error) {
	if _, err := CompileJava(expr); err != nil {
		return nil, err
	}
	if re, err := regexp.Compile(`\A(?:` + expr + `)\z`); err == nil {
		return re, nil
	}
	return regexp.Compile(`\A(?:` + expr + `\E)\z`) // an open \Q has quoted the end
}

// findJavaOnly returns the position and name of the first construct that Go lacks or reads differently.
func findJavaOnly(expr string) (at int, what string) {
	inClass, quoted := false, false
	for i := 0; i < len(expr); i++ {
		rest := expr[i:]
		switch c := expr[i]; {
		case quoted:
			quoted = !strings.HasPrefix(rest, `\E`)
		case c == '\\' && len(rest) > 1:
			i++
			switch n := rest[1]; {
			case n == 'Q':
				quoted = true
			case n >= '1' && n <= '9':
				return i - 1, "the back reference " + rest[:2]
			case strings.IndexByte("0cehHGkNRuvVXZ", n) >= 0:
				return i - 1, rest[:2]
			case (n == 'p' || n == 'P') && strings.HasPrefix(rest[2:], "{"):
				i += max(strings.IndexByte(rest[2:], '}'), 0)
			}
		case inClass:
			switch {
			case c == '[':
				return i, "a character class within another"
			case strings.HasPrefix(rest, "&&"):
				return i, "the intersection &&"
			case c == ']':
				inClass = false
			}
		case c == '[':
			inClass = true
			if strings.HasPrefix(rest, "[^]") || strings.HasPrefix(rest, "[]") { // a ] here is a character
				i += strings.IndexByte(rest, ']')
			}
		case strings.HasPrefix(rest, "(?="), strings.HasPrefix(rest, "(?!"):
			return i, "the lookahead " + rest[:3]
		case strings.HasPrefix(rest, "(?<="), strings.HasPrefix(rest, "(?<!"):
			return i, "the lookbehind " + rest[:4]
		case strings.HasPrefix(rest, "(?>"):
			return i, "the atomic group (?>"
		case strings.HasPrefix(rest, "(?") && !strings.HasPrefix(rest, "(?<"):
			flags, _, _ := strings.Cut(rest[2:], ")")
			flags, _, _ = strings.Cut(flags, ":")
			if strings.Trim(flags, "ims-") != "" {
				return i, "the flag (?" + flags
			}
		case strings.IndexByte("*+?}", c) >= 0 && len(rest) > 1 && rest[1] == '+':
			return i, "the possessive quantifier " + rest[:2]
		case c == '{' && (len(rest) < 2 || rest[1] < '0' || rest[1] > '9'):
			return i, "a { that begins no number"
		}
	}
	return 0, ""
}
