// Package property reads the keys of Kafka's Java clients into the configurations of this module. Package client uses it
// directly; producer, consumer, groupmember and txn use it through client/seam.
package property

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Property maps one of Kafka's keys to a field of C, or says why it is refused. It has one of Field, Apply and Refuse.
type Property[C any] struct {
	Key string
	// Default is Kafka's default, as Kafka's documentation prints it.
	Default string
	// Doc says in a few words what the key does here.
	Doc string
	// Differs has our default, a colon and the reason. It is empty when our default is Kafka's.
	Differs string
	// Field returns a pointer to the field that the key sets. The type of the field says how the value is read:
	// a time.Duration as milliseconds, a []string as a list with commas.
	Field func(*C) any
	// Apply sets what the key says, for values that need more than Field can do.
	Apply func(c *C, value string) error
	// Option names the option or the field that does the same, as "Acks" or "Config.Rack". It is needed with Apply. With
	// Field it is known already.
	Option string
	// Refuse says why the key is refused and what to use instead. The key is still accepted with Kafka's default or
	// a value of Accept, because these change nothing.
	Refuse string
	Accept []string
}

// Table has the keys of one package.
type Table[C any] []Property[C]

// Lookup finds a key.
func (t Table[C]) Lookup(key string) (Property[C], bool) {
	for _, p := range t {
		if p.Key == key {
			return p, true
		}
	}
	return Property[C]{}, false
}

// Problem is a key that could not be applied. It has the fields of client.FieldError.
type Problem struct {
	Key    string
	Value  string
	Reason string
}

// Apply writes properties to c, and returns all problems. It skips the keys that other packages know, and those that
// [Ignored] reports. It takes librdkafka's name for a key as Java's.
func (t Table[C]) Apply(c *C, properties map[string]string) []Problem {
	var out []Problem
	var unknown []string
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		value, name := strings.TrimSpace(properties[key]), cmp.Or(aliases[key], key)
		p, ok := t.Lookup(name)
		switch other, both := properties[name]; {
		case !ok && !Known(key) && !Ignorable(key, properties):
			unknown = append(unknown, key)
		case !ok:
		case both && strings.TrimSpace(other) != value:
			out = append(out, Problem{Key: key, Reason: "is another name for " + name +
				", which has another value; remove one of them"})
		case both && name != key:
		default:
			if err := p.set(c, value); err != nil {
				out = append(out, Problem{Key: key, Value: Shown(key, value), Reason: err.Error()})
			}
		}
	}
	out = append(out, UnknownKeys(unknown, properties)...)
	slices.SortStableFunc(out, func(a, b Problem) int { return cmp.Compare(a.Key, b.Key) })
	return out
}

func (p Property[C]) set(c *C, value string) error {
	switch {
	case p.Field != nil:
		return Set(p.Field(c), value)
	case p.Apply != nil:
		return p.Apply(c, value)
	case p.Default == "(null)" && value == "", strings.EqualFold(value, p.Default):
		return nil
	case slices.ContainsFunc(p.Accept, func(fine string) bool { return strings.EqualFold(value, fine) }):
		return nil
	}
	return errors.New(p.Refuse)
}

// Set reads value as the type of the field says. field is a pointer to it.
func Set(field any, value string) error {
	switch f := field.(type) {
	case *time.Duration:
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return errors.New("must be a whole number of milliseconds")
		}
		const most = int64(1<<63-1) / int64(time.Millisecond)
		*f = time.Duration(min(n, most)) * time.Millisecond // Java's Long.MAX_VALUE means "without end"
		return nil
	case *bool:
		switch strings.ToLower(value) {
		case "true":
			*f = true
		case "false":
			*f = false
		default:
			return errors.New("must be true or false")
		}
		return nil
	case *[]string:
		*f = nil
		for item := range strings.SplitSeq(value, ",") {
			item = strings.TrimSpace(item)
			if item != "" {
				*f = append(*f, item)
			}
		}
		return nil
	}
	v := reflect.ValueOf(field).Elem()
	switch v.Kind() {
	case reflect.String: // also of types like Secret
		v.SetString(value)
	case reflect.Int, reflect.Int64:
		n, err := strconv.ParseInt(value, 10, v.Type().Bits())
		if err != nil {
			return errors.New("must be a whole number")
		}
		v.SetInt(n)
	default:
		panic(fmt.Sprintf("property: no rule for a field of type %T", field))
	}
	return nil
}

// Nearest returns the word that is most like name. It is empty if none is near.
func Nearest(name string, words []string) string {
	best, distance := "", len(name)/3+2
	for _, candidate := range words {
		if gap := len(name) - len(candidate); max(gap, -gap) >= distance {
			continue
		}
		if d := editDistance(name, candidate); d < distance {
			best, distance = candidate, d
		}
	}
	return best
}

var toDots = strings.NewReplacer("_", ".", "-", ".")

// editDistance is Levenshtein's. Dots, dashes and underscores count as the same.
func editDistance(a, b string) int {
	a, b = toDots.Replace(strings.ToLower(a)), toDots.Replace(strings.ToLower(b))
	row := make([]int, 0, 64)
	for j := range len(b) + 1 {
		row = append(row, j)
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := diagonal
			if a[i-1] != b[j-1] {
				cost++
			}
			diagonal, row[j] = row[j], min(cost, row[j]+1, row[j-1]+1)
		}
	}
	return row[len(b)]
}
