package records

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// Filter is a list of conditions that all have to hold. The empty filter matches every record.
//
//	lyon   "two words"          text in the key, the value or a header, in upper or lower case; also in binary data
//	4bf92f3577b34da6            that text, or these bytes; see binaryID
//	key:4711                    text in the key
//	key:=4711                   exactly this key; see Filter.WithKey
//	header:trace                text in a header, which is written as name=value
//	total > 100                 a field of the value; also = != < <= >=
//	lines.item = "nib 0.8"      a field in a field; any element of a list counts
type Filter []condition

type condition struct {
	test    func(*Record) outcome
	meaning string // what a record has that meets it, such as: the text "lyon"
	field   string // the path of a comparison

	onKey, onHeaders bool // it looks only there
}

// outcome is how near a record comes to meeting a condition.
type outcome uint8

const (
	lacksField outcome = iota
	unmet
	met
)

func testOf(holds func(*Record) bool) func(*Record) outcome {
	return func(r *Record) outcome {
		if holds(r) {
			return met
		}
		return unmet
	}
}

// maxFilter is the most bytes in a filter. Each condition looks at each record.
const maxFilter = 2000

// word is text in quotes, also in single or typographic ones, or text without blanks.
const word = `(?:"(?:[^"\\]|\\.)*"|'[^']*'|“[^”]*”)(?:\s|$)|\S*`

// The forms of a condition. The last group of each is its argument.
const (
	placed   = `^((?i:key:=|key:|header:))\s*(` + word + `)`
	compared = `^([\pL_$@][\pL\d_.$@-]*)\s*(==|!=|<=|>=|=|<|>)\s*(` + word + `)`
	anywhere = `^(` + word + `)`
)

var (
	conditionForms = lazy.Regexp(placed + "|" + compared + "|" + anywhere)
	// almostNumber matches amounts such as $5, 10k and 50%, which would be compared as text.
	almostNumber = lazy.Regexp(`^-?(\p{Sc}[\d.,]+|[\d.,]+[\p{Sc}kKM%])$`)
)

// ParseFilter parses a filter. It refuses a condition that would silently mean something else.
func ParseFilter(text string) (f Filter, err error) {
	if len(text) > maxFilter {
		return nil, fmt.Errorf("the filter has %d bytes, and the limit is %d", len(text), maxFilter)
	}
	now := time.Now()
	afterForm := false // the previous condition is more than a text
	for text = strings.TrimSpace(text); text != ""; {
		m := conditionForms().FindStringSubmatch(text)
		place := strings.TrimSuffix(strings.ToLower(m[1]), ":")
		path := m[3]
		operator := m[4]
		typed := strings.TrimSpace(m[2] + m[5] + m[6])
		if typed == "" {
			return nil, fmt.Errorf("the filter ends after %q: add a value, as in total > 100 or key:4711, or put the text in quotes", m[0])
		}
		text = strings.TrimSpace(text[len(m[0]):])
		if operator != "" {
			typed, text = wholeTime(typed, text, now)
		}
		next := conditionForms().FindStringSubmatch(text)
		besideForm := afterForm || next[1]+next[4] != ""
		switch argument, quoted := unquoteWord(typed); {
		case operator != "":
			if err := checkComparison(operator, argument, text, now); err != nil && !quoted {
				return nil, fmt.Errorf("%s %s %s: %w; for text, use quotes", path, operator, typed, err)
			}
			f = append(f, condition{test: field(path, operator, argument, now),
				meaning: path + " " + operator + " " + typed, field: path})
		case place == "" && len(f) > 0 && text != "" && (strings.EqualFold(typed, "and") || typed == "&&"):
		case place == "" && besideForm && (strings.EqualFold(typed, "or") || typed == "||"):
			return nil, fmt.Errorf("a filter has no %s: all its conditions have to hold; for text, use quotes", typed)
		case place == "key:=":
			f = f.WithKey(argument)
		default:
			where := map[string]string{"key": " in its key", "header": " in a header"}[place]
			f = append(f, condition{test: testOf(contains(place, strings.ToLower(argument))),
				meaning: fmt.Sprintf("the text %q%s", argument, where), onKey: place == "key", onHeaders: place == "header"})
		}
		afterForm = operator+place != ""
	}
	return f, nil
}

func unquoteWord(s string) (inner string, quoted bool) {
	if inner, err := strconv.Unquote(s); err == nil {
		return inner, true
	}
	for _, pair := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}} {
		if rest, ok := strings.CutPrefix(s, pair[0]); ok && strings.HasSuffix(rest, pair[1]) {
			return strings.TrimSuffix(rest, pair[1]), true
		}
	}
	return s, false
}

// checkComparison finds typing errors in a comparison. rest is the filter after it.
func checkComparison(operator, argument, rest string, now time.Time) error {
	if argument != "" && strings.Trim(argument[:1], "<>=") == "" {
		return errors.New("the operators are = != < <= > >=")
	}
	next, _, _ := strings.Cut(rest, " ")
	if err := checkTimeEnds(argument, next, now); err != nil || !strings.ContainsAny(operator, "<>") {
		return err
	}
	_, err := when.Decimal(argument)
	switch {
	case errors.Is(err, when.ErrComma):
		return when.ErrComma
	case almostNumber().MatchString(argument), err == nil && len(next) == 3 && strings.Trim(next, "0123456789") == "":
		return errors.New("write the number without a unit and without blanks")
	case almostTime().MatchString(argument):
		_, err := argumentTime(argument, now)
		return err
	}
	return nil
}

// Matches reports whether all conditions hold.
func (f Filter) Matches(r *Record) bool {
	return !slices.ContainsFunc(f, func(c condition) bool { return c.test(r) != met })
}

// mayMatch reports whether a record fails only conditions that read a side which could not be decoded.
func (f Filter) mayMatch(r *Record) bool {
	return !slices.ContainsFunc(f, func(c condition) bool {
		missesKey := r.Key.Problem != "" && c.field == ""
		seesBytes := r.Value.mayBePlain && c.field == "" // a text is looked for as in any binary value
		missesValue := r.Value.Problem != "" && !c.onKey && !seesBytes
		isBlind := !c.onHeaders && (missesKey || missesValue)
		return !isBlind && c.test(r) != met
	})
}

// OnKey returns the conditions that look only at the key. A tombstone can meet no others.
func (f Filter) OnKey() Filter {
	return slices.DeleteFunc(slices.Clone(f), func(c condition) bool { return !c.onKey })
}

func contains(place, part string) func(*Record) bool {
	afterName := strings.LastIndexByte(part, '=') + 1 // as in header:trace=ID
	name, id := part[:afterName], binaryID(part[afterName:])
	has := func(prefix string, d *Data) bool {
		inRaw := d.raw != nil && hasText(prefix+string(d.raw), part)
		asText := inRaw || hasText(prefix+d.Text, part) || d.hasInBytesField(part)
		return asText || (d.hasBytes(id) && strings.HasSuffix(strings.ToLower(prefix), name))
	}
	return func(r *Record) bool {
		return (place != "header" && has("", &r.Key)) || (place == "" && has("", &r.Value)) ||
			(place != "key" && slices.ContainsFunc(r.Headers, func(h Header) bool { return has(h.Key+"=", &h.Value) }))
	}
}

// hasInBytesField reports whether a Protobuf field of the type bytes has a text. JSON shows such a field in base64.
func (d *Data) hasInBytesField(part string) bool {
	if d.encoded == nil || !hasText(string(d.encoded), part) {
		return false
	}
	for quoted := range strings.SplitSeq(d.Text, `"`) {
		if b, err := base64.StdEncoding.DecodeString(quoted); err == nil && hasText(string(b), part) {
			return true
		}
	}
	return false
}

func field(path, operator, wanted string, now time.Time) func(*Record) outcome {
	var limit *big.Float
	if plain, err := when.Decimal(wanted); err == nil {
		limit = number(plain)
	}
	limitTime, notATime := argumentTime(wanted, now)
	meansDay := !strings.ContainsAny(operator, "<>") && date().MatchString(wanted)
	holds := func(have string, isNumber bool) bool {
		order := strings.Compare(have, wanted)
		var amount *big.Float
		if limit != nil {
			amount = number(have) // also of a string: Protobuf's JSON has 64-bit numbers in quotes
		}
		switch {
		case order == 0:
		case amount != nil:
			order = amount.Cmp(limit)
		case notATime == nil:
			if t, ok := fieldTime(have, now); ok {
				if meansDay {
					t = t.Truncate(24 * time.Hour)
				}
				order = t.Compare(limitTime)
			} else if !beginAlike(have, wanted) {
				return operator == "!="
			}
		case beginAlike(have, wanted+"-") && len(wanted) == len("2026"): // a date and a year
		case limit != nil, isNumber: // a number and a text have no order
			return operator == "!="
		}
		if operator == "!=" {
			return order != 0
		}
		return strings.IndexByte(operator, "<=>"[order+1]) >= 0
	}
	asText := contains("", strings.ToLower(path+operator+wanted))
	names := path + "."
	return func(r *Record) outcome {
		if format := r.Value.Format; format == JSON || format == Text {
			value := rawjson.NewReader(r.Value.Text)
			result := testAt(value, names, holds)
			switch {
			case format == JSON && value.Failed(): // the payload of a JSON Schema is whatever the producer wrote
				return lacksField
			case format == JSON, value.IsWhole() && hasStructure(r.Value.Text):
				return result
			}
		}
		if asText(r) { // for a value that is not JSON, such as level=error
			return met
		}
		return lacksField
	}
}

// number parses a number, and returns nil for other text. Its precision is enough to compare 64-bit ids exactly.
func number(s string) *big.Float {
	if _, err := strconv.ParseFloat(s, 64); err != nil || len(s) > 100 {
		return nil
	}
	if whole, err := strconv.ParseInt(s, 10, 64); err == nil { // the usual number; big.ParseFloat is slow
		return new(big.Float).SetInt64(whole)
	}
	n, _, _ := big.ParseFloat(s, 10, 128, big.ToNearestEven)
	return n
}

// testAt reads a value, and tests all that it has at a path. Each name of the path ends with a dot.
func testAt(r *rawjson.Reader[string], path string, holds func(have string, isNumber bool) bool) outcome {
	result := lacksField
	first := r.Peek()
	switch {
	case first == '[':
		if path == "" { // an empty list is a field too
			result = unmet
		}
		for range r.Elements() {
			result = max(result, testAt(r, path, holds))
		}
		return result
	case first == '{' && path != "":
		// A name may have dots itself. The shortest name that begins the path counts, and of equal names the last.
		shortest := len(path) - 1
		for name := range r.Members() {
			if len(name) > shortest || path[len(name)] != '.' || !strings.HasPrefix(path, name) {
				r.Skip()
				continue
			}
			shortest = len(name)
			result = testAt(r, path[len(name)+1:], holds)
		}
		return result
	}

	have := r.Value()
	switch {
	case path != "" || r.Failed():
		return lacksField
	case first == '{':
		have = "{}"
	case first == '"':
		have = rawjson.Unquote(have)
	}
	if isNumber := strings.IndexByte("-0123456789", first) >= 0; holds(have, isNumber) {
		return met
	}
	return unmet
}
