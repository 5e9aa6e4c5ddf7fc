package security

import (
	"fmt"
	"regexp"
	"strings"
)

// A replacement is the replacement text of a Java regular expression: $1 or ${name} is a group, and a backslash escapes
// the next character.
type replacement []part

type part struct {
	text  string
	group int // from 0; -1 for text
}

// parseReplacement reads a replacement for matches of re. With literal, $N stays as it is if re has no group N.
func parseReplacement(text string, re *regexp.Regexp, literal bool) (replacement, error) {
	var all replacement
	add := func(s string) {
		if n := len(all); n > 0 && all[n-1].group < 0 {
			all[n-1].text += s
			return
		}
		all = append(all, part{s, -1})
	}
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 == len(text):
			return nil, fmt.Errorf("the replacement %q ends in a backslash", text)
		case c == '\\':
			i++
			add(text[i : i+1])
		case c != '$':
			add(text[i : i+1])
		case i+1 < len(text) && text[i+1] == '{':
			name, _, closed := strings.Cut(text[i+2:], "}")
			group := re.SubexpIndex(name)
			if !closed || group < 0 {
				return nil, fmt.Errorf("the replacement %q names the group %q, which the expression has not", text, name)
			}
			all = append(all, part{group: group})
			i += len(name) + 2
		default:
			group, n := groupNumber(text[i+1:], re.NumSubexp())
			digitFollows := i+1 < len(text) && text[i+1] >= '0' && text[i+1] <= '9'
			switch {
			case n > 0:
				all = append(all, part{group: group})
				i += n
			case literal && digitFollows:
				add("$")
			default:
				return nil, fmt.Errorf("the replacement %q has a $ at character %d without a group of the expression: write \\$ for the character", text, i+1)
			}
		}
	}
	return all, nil
}

// groupNumber reads the longest run of digits that is the number of a group, and returns its length too.
func groupNumber(text string, most int) (group, n int) {
	for n < len(text) && text[n] >= '0' && text[n] <= '9' && group*10+int(text[n]-'0') <= most {
		group = group*10 + int(text[n]-'0')
		n++
	}
	return group, n
}

// replace replaces the first match in a text, or with all, every match.
func (r replacement) replace(re *regexp.Regexp, text string, all bool) string {
	most := 1
	if all {
		most = -1
	}
	var b strings.Builder
	end := 0
	for _, m := range re.FindAllStringSubmatchIndex(text, most) {
		b.WriteString(text[end:m[0]])
		for _, p := range r {
			b.WriteString(p.text)
			if p.group >= 0 && m[2*p.group] >= 0 {
				b.WriteString(text[m[2*p.group]:m[2*p.group+1]])
			}
		}
		end = m[1]
	}
	return b.String() + text[end:]
}
