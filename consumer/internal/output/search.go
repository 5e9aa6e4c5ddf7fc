package output

import "slices"

// A Search finds the input records whose output a broker rejects. It chooses inputs for trial transactions, which are always
// aborted. So it may divide a piece that no commit may divide.
//
// Apache Kafka names the records that it rejects, but the first failed batch ends a transaction. So the search repeats
// with the inputs whose result is still unknown. If a broker names no record, it halves them.
//
// Inputs are numbered from zero, in the order of their transaction.
type Search struct {
	// Rejected has the broker's error for each input that was found.
	Rejected map[int]error

	groups [][]int // to be tried, the next one last
	trials int
}

// enoughTrials ends a search that has found something, because no output is committed meanwhile. A later one finds the rest.
const enoughTrials = 32

// NewSearch begins a search among so many inputs.
func NewSearch(inputs int) *Search {
	all := make([]int, inputs)
	for i := range all {
		all[i] = i
	}
	s := &Search{Rejected: map[int]error{}}
	s.push(all)
	return s
}

func (s *Search) push(group []int) {
	if len(group) > 0 {
		s.groups = append(s.groups, group)
	}
}

// Next returns the inputs of the next trial in ascending order, or nil at the end. Tried must follow.
func (s *Search) Next() []int {
	if len(s.groups) == 0 || (len(s.Rejected) > 0 && s.trials >= enoughTrials) {
		return nil
	}
	return s.groups[len(s.groups)-1]
}

// A Trial is the result of one transaction.
type Trial struct {
	Failure error         // the rejection that has ended it, or nil
	Named   map[int]error // the inputs with a record that the broker has named
	Open    map[int]bool  // the inputs with a record that it has not accepted
}

// Tried takes the result for the inputs of Next.
func (s *Search) Tried(t Trial) {
	group := s.Next()
	s.groups = s.groups[:len(s.groups)-1]
	s.trials++
	if t.Failure == nil {
		return
	}

	for input, err := range t.Named {
		s.Rejected[input] = err
	}
	open := slices.DeleteFunc(slices.Clone(group), func(input int) bool { return !t.Open[input] || t.Named[input] != nil })
	switch {
	case len(t.Named) > 0:
		s.push(open)
	case len(open) == 1:
		s.Rejected[open[0]] = t.Failure
	default:
		s.push(open[len(open)/2:])
		s.push(open[:len(open)/2])
	}
}
