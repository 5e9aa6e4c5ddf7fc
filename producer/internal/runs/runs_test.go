package runs_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/internal/runs"
)

type callback = func(*[]int, error)

func listOf(callbacks ...callback) (l runs.List[*[]int]) {
	for _, done := range callbacks {
		if !l.Extend(done, 7) {
			l.Add(done, 7)
		}
	}
	return l
}

type number int

func (n number) note(log *[]int, _ error) { *log = append(*log, int(n)) }

// noting is not inlined, so all its closures share their code.
//
//go:noinline
func noting(n number) callback { return func(log *[]int, err error) { n.note(log, err) } }

func TestCallbacksWithTheSameCodeKeepTheirOwnVariables(t *testing.T) {
	var callbacks []callback
	for n := range number(2) {
		callbacks = append(callbacks, n.note)
	}
	twice := noting(4)
	l := listOf(append(callbacks, noting(2), noting(3), twice, twice, nil, twice)...)
	var log []int
	for i := range l.Runs() {
		r := l.Run(i)
		for at := r.First; at < r.End && r.Done != nil; at++ {
			r.Done(&log, nil)
		}
	}
	require.Equal(t, []int{0, 1, 2, 3, 4, 4, 4}, log)
}

func TestRecordsWithoutACallbackShareARun(t *testing.T) {
	l := listOf(nil, nil, nil)
	require.Equal(t, 1, l.Runs())
	require.Equal(t, 3, l.Len())
}
