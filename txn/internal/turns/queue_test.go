package turns

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const takes = 100 * time.Millisecond // each transaction

type session struct {
	Queue
	now time.Time
}

// join adds a call that has so much left of its second.
func (s *session) join(left time.Duration) *Call {
	c := &Call{Arrived: s.now.Add(left - time.Second), Deadline: s.now.Add(left)}
	s.Join(c)
	return c
}

// serve runs one transaction, and returns its call.
func (s *session) serve() *Call {
	s.Yield(s.now)
	c := s.Holder()
	s.Begun(s.now)
	s.Leave(s.now, c)
	s.now = s.now.Add(takes)
	s.Finished(s.now)
	return c
}

// afterAMiss returns a session whose last call has missed its deadline.
func afterAMiss() *session {
	s := &session{now: time.Unix(1000, 0)}
	s.join(takes / 2)
	s.serve()
	return s
}

func TestAnOverloadPrefersTheFirstCallWithTimeOrElseTheOneWithTheMost(t *testing.T) {
	s := afterAMiss()
	least, most := s.join(takes/4), s.join(takes/2)
	first, second := s.join(5*takes), s.join(9*takes)
	for _, want := range []*Call{first, second, most, least} {
		require.Same(t, want, s.serve())
	}
	require.Nil(t, s.Holder())
}

func TestSkippedCallsProlongAnOverloadOnlyIfTheQueueIsTooLongForThem(t *testing.T) {
	for others, stillSkips := range map[int]bool{2: false, 20: true} {
		s := afterAMiss()
		var skipped []*Call
		for range overloadTurns {
			for range others {
				skipped = append(skipped, s.join(takes/2))
			}
			require.Same(t, s.join(time.Second), s.serve())
			for _, c := range skipped {
				s.Leave(s.now, c)
			}
			skipped = nil
		}
		tight := s.join(takes + time.Millisecond)
		s.join(time.Second)
		require.Equal(t, stillSkips, s.serve() != tight, "with %d calls in the queue", others)
	}
}

func TestAnEarlierDeadlineGoesBeforeABurstWithMuchTime(t *testing.T) {
	s := &session{now: time.Unix(1000, 0)}
	patient := &Call{Arrived: s.now}
	s.Join(patient)
	burst, urgent := s.join(9*takes), s.join(3*takes)
	for _, want := range []*Call{patient, urgent, burst} {
		require.Same(t, want, s.serve())
	}
}

func TestOneSlowTransactionMakesNoQuickCallLookHopeless(t *testing.T) {
	s := afterAMiss()
	s.took = append(s.took, 9*takes)
	for range 20 {
		s.took = append(s.took, takes)
	}
	quick := s.join(3 * takes)
	s.Join(&Call{Arrived: s.now})
	require.Same(t, quick, s.serve())
}

func TestShortDeadlinesThatHaveTimePassNoLongOne(t *testing.T) {
	s := &session{now: time.Unix(1000, 0)}
	s.join(time.Second)
	s.join(time.Second)
	job := s.join(10 * time.Minute)
	for range 2 {
		require.NotSame(t, job, s.serve())
		s.join(time.Second)
	}
	require.Same(t, job, s.serve())
}

func TestUrgentCallsAtMostDoubleTheWaitOfAnother(t *testing.T) {
	s := &session{now: time.Unix(1000, 0)}
	for range 3 {
		s.join(time.Hour)
	}
	job := s.join(time.Hour)
	served := 0
	for ; s.serve() != job; served++ {
		s.join(takes * 3 / 2)
	}
	require.Greater(t, served, 3)
	require.LessOrEqual(t, served, 6)
}
