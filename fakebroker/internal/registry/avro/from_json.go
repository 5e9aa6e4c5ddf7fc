package avro

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
)

// converter converts one value between JSON and the Go types of the library.
type converter struct {
	// choices caches chooseBranch. Without it, nested unions would take exponential time.
	choices map[unionValue]choice
	// liberties counts the values that were rounded, completed with a default, or not in the form of their type.
	liberties int
}

type unionValue struct {
	union *node
	value *ordered.Value
}

// choice is the branch of a union that takes a JSON value, or the reason why none does.
type choice struct {
	branch    *node
	tagged    bool // the JSON named the branch
	value     any
	liberties int
	err       error
}

func newConverter() *converter { return &converter{choices: map[unionValue]choice{}} }

// fieldError is an error below a field, a map key or an array index.
type fieldError struct {
	name string
	err  error
}

func (e *fieldError) Error() string {
	path := []string{e.name}
	for inner, ok := e.err.(*fieldError); ok; inner, ok = e.err.(*fieldError) {
		e, path = inner, append(path, inner.name)
	}
	return fmt.Sprintf("field %q: %v", strings.Join(path, "."), e.err)
}

func mismatch(v *ordered.Value, want string) error {
	got := map[ordered.Kind]string{ordered.Array: "a list", ordered.Object: "an object"}[v.Kind]
	if got == "" {
		got = fmt.Sprintf("%.60s", v)
	}
	return fmt.Errorf("expected %s, not %s", want, got)
}

// fromJSON returns a JSON value as the library encodes it with the type n.
func (c *converter) fromJSON(n *node, v *ordered.Value) (any, error) {
	if value, err := parseLogical(n, v); value != nil || err != nil {
		c.noteForm(n, v)
		return value, err
	}
	switch kind := n.kind; {
	case kind == "union":
		chosen := c.chooseBranch(n, v)
		c.liberties += chosen.liberties
		if chosen.err != nil || chosen.branch.kind == "null" {
			return nil, chosen.err
		}
		return map[string]any{chosen.branch.tag(): chosen.value}, nil
	case kind == "null" && v.Kind == ordered.Null:
		return nil, nil
	case kind == "boolean" && v.Kind == ordered.Bool:
		return v.Text == "true", nil
	case kind == "int" || kind == "long":
		c.noteForm(n, v)
		return parseInteger(kind, v)
	case kind == "float" || kind == "double":
		return c.parseFloat(kind, v)
	case kind == "string" && v.Kind == ordered.String:
		return v.Text, nil
	case kind == "enum":
		if v.Kind != ordered.String || !n.hasSymbol[v.Text] {
			return nil, mismatch(v, fmt.Sprintf("a symbol of %v, such as %q", n, n.symbols[:min(5, len(n.symbols))]))
		}
		return v.Text, nil
	case (kind == "bytes" || kind == "fixed") && v.Kind == ordered.String:
		return parseBytes(n, v)
	case kind == "array" && v.Kind == ordered.Array:
		out := make([]any, len(v.Items))
		for i, item := range v.Items {
			var err error
			out[i], err = c.fromJSON(n.items, item)
			if err != nil {
				return nil, &fieldError{strconv.Itoa(i), err}
			}
		}
		return out, nil
	case (kind == "map" || kind == "record" || kind == "error") && v.Kind == ordered.Object:
		return c.objectFromJSON(n, v)
	}
	return nil, mismatch(v, n.String())
}

// objectFromJSON converts a map or a record. The library fills in the defaults of missing fields.
func (c *converter) objectFromJSON(n *node, v *ordered.Value) (any, error) {
	out := make(map[string]any, len(v.Members))
	for _, m := range v.Members {
		kind := n.items
		if i, known := n.fieldIndex[m.Name]; known {
			kind = n.fields[i].kind
		} else if kind == nil { // a misspelt name would leave the real field at its default
			return nil, fmt.Errorf("%v has no field %q", n, m.Name)
		}
		var err error
		out[m.Name], err = c.fromJSON(kind, m.Value)
		if err != nil {
			return nil, &fieldError{m.Name, err}
		}
	}
	for _, f := range n.fields {
		if _, given := out[f.name]; !given && f.defaultValue == nil {
			return nil, fmt.Errorf("the field %q of %v is missing, and has no default", f.name, n)
		}
	}
	c.liberties += max(0, len(n.fields)-len(out))
	return out, nil
}

// noteForm counts a value of a logical type that is not written as the type is shown, such as "now" or "4711" for a time.
func (c *converter) noteForm(n *node, v *ordered.Value) {
	if n.logical == "" {
		return
	}
	usual := true
	switch _, isTime := timeTypes[n.logical]; {
	case isTime:
		usual = usualTime().MatchString(v.Str())
	case n.logical == "uuid":
		usual = len(v.Text) == 36 && v.Text == strings.ToLower(v.Text)
	case strings.HasSuffix(n.logical, "decimal"):
		usual = v.Kind == ordered.Number
	}
	if !usual {
		c.liberties++
	}
}

var usualTime = lazy.Regexp(`^(\d{4}-\d\d-\d\d|\d\d:\d\d)`)

// try converts a value with one branch of a union.
func (c *converter) try(branch *node, v *ordered.Value) choice {
	before := c.liberties
	value, err := c.fromJSON(branch, v)
	tried := choice{branch: branch, value: value, liberties: c.liberties - before, err: err}
	c.liberties = before
	return tried
}

// chooseBranch takes the branch that v names, as in {"long": 7}. Otherwise it takes the first one that holds v exactly,
// or else the one that takes the fewest liberties.
func (c *converter) chooseBranch(union *node, v *ordered.Value) (chosen choice) {
	if known, ok := c.choices[unionValue{union, v}]; ok {
		return known
	}
	if v.Kind == ordered.Object || v.Kind == ordered.Array {
		defer func() { c.choices[unionValue{union, v}] = chosen }()
	}
	var errs []error
	if branch := namedBranch(union, v); branch != nil {
		tried := c.try(branch, v.Members[0].Value)
		if tried.err == nil {
			tried.tagged = true
			return tried
		}
		errs = append(errs, tried.err)
	}
	for _, branch := range union.branches {
		if (branch.kind == "null") != (v.Kind == ordered.Null) {
			continue
		}
		switch tried := c.try(branch, v); {
		case tried.err != nil:
			errs = append(errs, tried.err)
		case tried.liberties == 0:
			return tried
		case chosen.branch == nil || tried.liberties < chosen.liberties:
			chosen = tried
		}
	}
	if chosen.branch != nil {
		return chosen
	}
	if i := slices.IndexFunc(errs, func(err error) bool { _, ok := err.(*fieldError); return ok }); i >= 0 {
		return choice{err: errs[i]} // the value has that branch's shape, so its error says most
	}
	if len(errs) == 1 || namedBranch(union, v) != nil {
		return choice{err: errs[0]}
	}
	var tags []string
	for _, branch := range union.branches[:min(10, len(union.branches))] {
		tags = append(tags, branch.tag())
	}
	return choice{err: mismatch(v, "a value of the union "+fmt.Sprint(tags))}
}

// namedBranch returns the branch that the only member of v names, or nil. A full name wins over a short one.
func namedBranch(union *node, v *ordered.Value) (found *node) {
	if len(v.Members) != 1 {
		return nil
	}
	name := v.Members[0].Name
	for _, b := range union.branches {
		if b.tag() == name {
			return b
		}
		byName := b.named() && b.name == name
		byLogicalType := b.logical != "" && b.kind+"."+b.logical == name
		if found == nil && (byName || byLogicalType) {
			found = b
		}
	}
	return found
}

func parseInteger(kind string, v *ordered.Value) (any, error) {
	n, err := strconv.ParseInt(v.Text, 10, 64)
	isWhole, fits := true, true
	if err != nil { // it may be written as 1.0 or 1e3
		var exact *big.Int
		exact, isWhole = scaleNumber(v.Text, 0)
		fits = isWhole && exact.IsInt64()
		if fits {
			n = exact.Int64()
		}
	}
	switch {
	case v.Kind != ordered.Number || !isWhole:
		return nil, mismatch(v, "a whole number")
	case fits && kind == "long":
		return n, nil
	case fits && int64(int32(n)) == n:
		return int32(n), nil
	}
	return nil, mismatch(v, "a number in the range of "+kind)
}

// parseFloat rounds a fraction to the nearest float. It refuses to change a whole number, or to turn a number into 0.
func (c *converter) parseFloat(kind string, v *ordered.Value) (any, error) {
	special := v.Kind == ordered.String && slices.Contains([]string{"NaN", "Infinity", "-Infinity", "INF", "-INF"}, v.Text)
	if v.Kind != ordered.Number && !special {
		return nil, mismatch(v, "a number")
	}
	bits := 64
	if kind == "float" {
		bits = 32
	}
	f, err := strconv.ParseFloat(v.Text, bits)
	if err != nil {
		return nil, mismatch(v, "a number in the range of "+kind)
	}
	if special {
		c.liberties++ // it is also a string
	} else if err := c.noteRounding(v, f, kind, bits); err != nil {
		return nil, err
	}
	if bits == 32 {
		return float32(f), nil
	}
	return f, nil
}

func (c *converter) noteRounding(v *ordered.Value, f float64, kind string, bits int) error {
	shown := jsonFloat(f, bits).Text
	padded := strings.Contains(v.Text, ".") && !strings.ContainsAny(v.Text, "eE") // as in 12.50
	if shown == v.Text || (padded && shown == strings.TrimSuffix(strings.TrimRight(v.Text, "0"), ".")) {
		return nil
	}
	typed, _ := new(big.Rat).SetString(v.Text) // the JSON parser has limited its digits and its exponent
	equals := func(text string) bool {
		r, _ := new(big.Rat).SetString(text)
		return r.Cmp(typed) == 0
	}
	if equals(shown) || typed.Cmp(new(big.Rat).SetFloat64(f)) == 0 {
		return nil
	}
	// Other programs print a float with its shortest digits, or with those of a double.
	printed := equals(strconv.FormatFloat(f, 'e', -1, bits)) || equals(strconv.FormatFloat(f, 'e', -1, 64))
	whole := typed.IsInt() && !strings.ContainsAny(v.Text, "eE")
	if f == 0 || (whole && !printed) {
		return fmt.Errorf("a %s cannot hold %.60s: it would become %s", kind, v.Text, shown)
	}
	c.liberties += 64 / bits // a float loses more than a double
	return nil
}

func parseBytes(n *node, v *ordered.Value) (any, error) {
	b := make([]byte, 0, len(v.Text))
	for _, r := range v.Text {
		if r > 0xff {
			return nil, mismatch(v, `one character for each byte, from \u0000 to \u00ff`)
		}
		b = append(b, byte(r))
	}
	if n.kind == "fixed" && len(b) != n.fixedSize() {
		return nil, mismatch(v, n.size+" bytes")
	}
	return b, nil
}
