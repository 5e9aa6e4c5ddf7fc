package records

import (
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Filter is a list of conditions that all have to hold. The empty filter matches every record.
//
//	lyon   "two words"          text in the key, the value or a header, in upper or lower case
//	key:4711                    text in the key
//	header:trace                text in a header, which is written as name=value
//	total > 100                 a field of the value; also = != < <= >=
//	lines.item = "nib 0.8"      a field in a field; any element of a list counts
type Filter []func(*Record) bool

const word = `"(?:[^"\\]|\\.)*"(?:\s|$)|\S*`

// The forms of a condition. The last group of each is its argument.
const (
	placed   = `^(key|header):\s*(` + word + `)`
	compared = `^([\pL_$@][\pL\d_.$@-]*)\s*(==|!=|<=|>=|=|<|>)\s*(` + word + `)`
	anywhere = `^(` + word + `)`
)

// ParseFilter reads a filter.
func ParseFilter(text string) (f Filter, err error) {
	if text == "" {
		return nil, nil
	}
	forms := regexp.MustCompile(placed + "|" + compared + "|" + anywhere)
	for text = strings.TrimSpace(text); text != ""; {
		m := forms.FindStringSubmatch(text)
		place, path, operator, argument := m[1], m[3], m[4], strings.TrimSpace(m[2]+m[5]+m[6])
		if argument == "" {
			return nil, fmt.Errorf("the filter ends after %q: add a value, as in total > 100 or key:4711, or put the text in quotes", m[0])
		}
		if text = strings.TrimSpace(text[len(m[0]):]); strings.EqualFold(m[6], "and") && len(f) > 0 && text != "" {
			continue
		}
		if inner, err := strconv.Unquote(argument); err == nil {
			argument = inner
		}
		if operator != "" {
			f = append(f, field(strings.Split(path, "."), operator, argument))
		} else {
			f = append(f, contains(place, strings.ToLower(argument)))
		}
	}
	return f, nil
}

// Matches reports whether all conditions hold.
func (f Filter) Matches(r *Record) bool {
	return !slices.ContainsFunc(f, func(holds func(*Record) bool) bool { return !holds(r) })
}

func contains(place, part string) func(*Record) bool {
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), part) }
	return func(r *Record) bool {
		return place != "header" && has(r.Key.Text) || place == "" && has(r.Value.Text) ||
			place != "key" && slices.ContainsFunc(r.Headers, func(h Header) bool { return has(h.Key + "=" + h.Value.Text) })
	}
}

func field(path []string, operator, wanted string) func(*Record) bool {
	limit := number(wanted)
	holds := func(have string) bool {
		order := strings.Compare(have, wanted)
		if limit != nil {
			n := number(have) // also of a string: Protobuf writes 64 bits so
			if n == nil {
				return operator == "!="
			}
			order = n.Cmp(limit)
		}
		if operator == "!=" {
			return order != 0
		}
		return strings.IndexByte(operator, "<=>"[order+1]) >= 0
	}
	asText := contains("", strings.ToLower(strings.Join(path, ".")+operator+wanted))
	return func(r *Record) bool {
		if r.Value.Format != JSON {
			return asText(r) // as in level=error
		}
		var value any
		d := json.NewDecoder(strings.NewReader(r.Value.Text))
		d.UseNumber()
		return d.Decode(&value) == nil && anyAt(value, path, holds)
	}
}

// number returns nil for other text. Its precision tells all 64-bit ids apart.
func number(s string) *big.Float {
	if _, err := strconv.ParseFloat(s, 64); err != nil || len(s) > 100 {
		return nil
	}
	n, _, _ := big.ParseFloat(s, 10, 128, big.ToNearestEven)
	return n
}

// anyAt reports whether a value at the path passes.
func anyAt(value any, path []string, holds func(string) bool) bool {
	switch v := value.(type) {
	case []any:
		return slices.ContainsFunc(v, func(element any) bool { return anyAt(element, path, holds) })
	case map[string]any:
		for n := range path { // a name may have dots itself
			if inner, ok := v[strings.Join(path[:n+1], ".")]; ok {
				return anyAt(inner, path[n+1:], holds)
			}
		}
		return len(path) == 0 && holds("{}")
	case nil:
		value = "null"
	}
	return len(path) == 0 && holds(fmt.Sprint(value))
}
