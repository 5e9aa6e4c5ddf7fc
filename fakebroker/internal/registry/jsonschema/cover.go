package jsonschema

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// Limits of one comparison. Above them, the schemas count as incompatible, with the rule TOO_COMPLEX.
const (
	maxSteps = 200_000
	maxDepth = 400
)

// comparison is the state of comparing two schemas. It caches the results of covers, by key.
type comparison struct {
	numbers         map[*js.Schema]int // a number for each schema, for keys
	classes         map[*js.Schema]int // see classify
	kinds           map[*js.Schema]kinds
	required        map[*js.Schema]map[string]bool
	known           map[string][]schema.Problem
	open            map[string]bool             // calls in progress; a recursive call assumes that they succeed
	assumed         map[string]bool             // the calls for which that assumption was used
	refuted         map[string][]schema.Problem // assumptions that an earlier pass has found to be wrong
	steps, maxSteps int
	depth           int
}

// tooComplex is the result of every check after the steps are used up. compare replaces it by a full message.
var tooComplex = []schema.Problem{{Rule: "TOO_COMPLEX"}}

// spend counts steps, and reports whether the comparison may go on. A step is a few microseconds of work.
func (j *comparison) spend(steps int) bool {
	j.steps += steps
	if j.depth > maxDepth {
		j.steps = j.maxSteps + 1
	}
	return j.steps <= j.maxSteps
}

// compare returns what new forbids and old allows, and the steps that it took.
func compare(old, new *js.Schema, maxSteps int) ([]schema.Problem, int) {
	j := comparison{maxSteps: maxSteps, numbers: map[*js.Schema]int{}, classes: classify(old, new), kinds: map[*js.Schema]kinds{},
		required: map[*js.Schema]map[string]bool{}, refuted: map[string][]schema.Problem{}}
	for {
		j.known = map[string][]schema.Problem{}
		j.open = map[string]bool{}
		j.assumed = map[string]bool{}
		found := j.covers(new, j.anything().and(old), place{})
		if j.steps > maxSteps {
			const advice = "fewer changes at once, or fewer nested anyOf and oneOf"
			return []schema.Problem{{Rule: "TOO_COMPLEX", Path: "/", Text: fmt.Sprintf("comparing {reader} with {writer} takes more than %d steps", maxSteps),
				Reader: advice, Writer: advice}}, j.steps
		}
		again := false
		for key := range j.assumed {
			if len(j.known[key]) > 0 && j.refuted[key] == nil {
				j.refuted[key], again = j.known[key], true
			}
		}
		if !again {
			return found, j.steps
		}
	}
}

// key identifies a call of covers, for the cache.
func (j *comparison) key(s *js.Schema, a area) string {
	b := binary.AppendUvarint([]byte{byte(a.kinds)}, uint64(intern(j.numbers, s)))
	var numbers []int
	for _, list := range [][]*js.Schema{a.all, a.none} {
		numbers = numbers[:0]
		for _, s := range list {
			numbers = append(numbers, intern(j.numbers, s))
		}
		slices.Sort(numbers)
		b = binary.AppendUvarint(b, uint64(len(numbers)))
		for _, n := range numbers {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return string(b)
}

// covers returns the reasons why a reader's schema refuses values of a writer's area. There are none if it allows them
// all.
func (j *comparison) covers(s *js.Schema, a area, at place) []schema.Problem {
	allowsAll := s == nil || (s.Bool != nil && *s.Bool)
	if a.kinds == 0 || allowsAll || has(a, func(o *js.Schema) bool { return j.equal(o, s) }) {
		return nil
	}
	if !j.spend(1 + (len(a.all)+len(a.none))/16) {
		return tooComplex
	}
	key := j.key(s, a)
	if found, ok := j.known[key]; ok {
		return found
	}
	if found := j.refuted[key]; found != nil {
		return found
	}
	if j.open[key] {
		j.assumed[key] = true
		return nil
	}
	j.open[key] = true
	j.depth++
	found := schema.Limit(j.keywords(s, a, at))
	j.depth--
	delete(j.open, key)
	j.known[key] = found
	return found
}

// keywords checks each keyword of s against the area.
func (j *comparison) keywords(s *js.Schema, a area, at place) (found []schema.Problem) {
	if list, small := a.values(); small {
		return values(s, list, at)
	}
	if s.Bool != nil {
		return []schema.Problem{at.problem("SCHEMA_FORBIDDEN", "{reader} forbids %s, which {writer} allows", "allow it", "leave it out")}
	}
	if lost := a.kinds &^ kindsOf(s); lost != 0 {
		found = append(found, at.problem("TYPE_NARROWED", "%s can be "+lost.String()+" in {writer}, and {reader} has no such type",
			"add "+lost.String()+" to the types", "use "+kindsOf(s).String()))
		a.kinds &^= lost
	}
	if s.Const != nil || enumValues(s) != nil {
		found = append(found, at.problem("ENUM_ARRAY_NARROWED",
			"%s can have any value in {writer}, and {reader} has a list of values", "remove the enum", "add the same enum"))
	}
	for _, more := range slices.Concat([]*js.Schema{s.Ref, s.RecursiveRef}, s.AllOf) {
		found = append(found, j.covers(more, a, at)...)
	}
	if s.DynamicRef != nil {
		found = append(found, j.covers(s.DynamicRef.Ref, a, at)...)
	}
	found = append(found, j.choices(s, a, at)...)
	if a.kinds&(integer|fraction) != 0 {
		found = append(found, numbers(s, a, at)...)
	}
	if a.kinds&text != 0 {
		found = append(found, texts(s, a, at)...)
	}
	if a.kinds&array != 0 {
		found = append(found, j.arrays(s, a, at)...)
	}
	if a.kinds&object != 0 {
		found = append(found, j.objects(s, a, at)...)
	}
	return found
}

// place is a position in a value: a path of property names.
type place struct{ path []string }

func (p place) below(name string) place {
	return place{append(slices.Clip(p.path), name)}
}

func (p place) subject() string {
	if len(p.path) == 0 {
		return "the value"
	}
	return "'" + strings.Join(p.path, ".") + "'"
}

// problem returns a problem at this place. The first %s in text is replaced by the place's name.
func (p place) problem(rule, text, reader, writer string) schema.Problem {
	return schema.Problem{Rule: rule, Path: "#/" + strings.Join(p.path, "/"),
		Text: strings.Replace(text, "%s", p.subject(), 1), Reader: reader, Writer: writer}
}
