package records

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// Search applies a filter to records, and counts what is needed to explain its result. It is for one goroutine.
type Search struct {
	filter            Filter
	searched, matched int
	binary            int       // values that were left out, and have no type or schema
	results           []outcome // the best of each condition, until a record matches
}

// NewSearch returns a search that has seen no record.
func NewSearch(f Filter) *Search { return &Search{filter: f, results: make([]outcome, len(f))} }

// Matches reports whether all conditions hold.
func (s *Search) Matches(r *Record) bool {
	s.searched++
	matches := true
	for i, c := range s.filter {
		decided := !matches && (s.matched > 0 || s.results[i] == met)
		if !decided {
			result := c.test(r)
			s.results[i] = max(s.results[i], result)
			matches = matches && result == met
		}
	}

	isBinary := r.Value.Format == Hex && r.Value.Problem == ""
	if matches {
		s.matched++
	} else if isBinary && s.filter.OnKey().Matches(r) { // another key rules it out, whatever its fields are
		s.binary++
	}
	return matches
}

// Unmet returns a sentence for each condition that no record has met, as it was understood. It returns nothing if a
// record has matched, or none was searched.
func (s *Search) Unmet() (lines []string) {
	if s.matched > 0 || s.searched == 0 {
		return nil
	}
	none := "no record of " + shown.Number(s.searched)
	for i, c := range s.filter {
		switch {
		case s.results[i] == met:
		case s.results[i] == lacksField:
			lines = append(lines, fmt.Sprintf("%s has a field %q in its value", none, c.field))
		default:
			lines = append(lines, none+" has "+c.meaning)
		}
	}
	if lines == nil {
		return []string{none + " meets all conditions, although each is met by some record"}
	}
	return lines
}

// Blind returns a sentence about the records that were left out because their fields cannot be seen, or "".
func (s *Search) Blind() string {
	for _, c := range s.filter {
		if c.field != "" && s.binary > 0 {
			return fmt.Sprintf("the filter cannot see the fields of %s that it has left out", shown.Count(s.binary, "binary value"))
		}
	}
	return ""
}
