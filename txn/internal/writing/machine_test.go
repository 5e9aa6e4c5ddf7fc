package writing

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	errBroker = errors.New("broker")
	epoch     = time.Unix(1000, 0)
)

// script drives a machine with calls of 10 bytes that have one letter as their name.
type script struct {
	Machine
	t     *testing.T
	named map[rune]*Call
}

// started returns a machine whose sessions are ready, and that has begun a transaction for the calls. An upper-case
// call also writes to the topic "special".
func started(t *testing.T, names string) *script {
	s := &script{t: t, named: map[rune]*Call{}}
	s.join(names)
	s.expect("prepare 0, prepare 1")
	s.Prepared(0)
	s.Prepared(1)
	s.expect("begin 1")
	return s
}

func (s *script) join(names string) {
	for _, name := range names {
		c := &Call{Bytes: 10, Targets: []Target{{Topic: "plain"}}, Owner: string(name)}
		if name < 'a' {
			c.Targets = append(c.Targets, Target{Topic: "special"})
		}
		s.named[name] = c
		c.Sizes = []int64{1, int64(name)}
		s.Join(epoch, c)
	}
}

func (s *script) take(limit int64, want string) {
	s.t.Helper()
	got := ""
	for _, c := range s.Take(limit) {
		got += c.Owner.(string)
	}
	require.Equal(s.t, want, got)
}

func (s *script) expect(want string) {
	s.t.Helper()
	eff := s.Effects()
	var got []string
	for _, r := range eff.Results {
		got = append(got, fmt.Sprint(r.Call.Owner, " ", []string{"", "committed", "not written", "unknown", "returned"}[r.Outcome]))
	}
	for _, p := range eff.Prepare {
		got = append(got, fmt.Sprint("prepare ", p.Session))
	}
	if eff.Interrupt {
		got = append(got, "interrupt")
	}
	if eff.Begin {
		got = append(got, fmt.Sprint("begin ", eff.Session))
	}
	require.Equal(s.t, want, strings.Join(got, ", "))
}

// abort fails the transaction, and makes its session ready again.
func (s *script) abort(f Failure, want string) {
	s.t.Helper()
	session := s.Session()
	s.Aborting()
	s.Failed(epoch, f)
	s.expect(want)
	s.Prepared(session)
}

func TestSessionsTakeTurnsWithOneOpenTransaction(t *testing.T) {
	s := started(t, "ab")
	s.take(30, "ab")
	s.join("cd")
	s.expect("")
	s.take(30, "c")
	s.take(30, "")
	s.Committed()
	s.expect("a committed, b committed, c committed, begin 0")
	s.take(1, "d")
	s.Committed()
	s.expect("d committed")
	require.Zero(t, s.Calls())
}

func TestTheOthersAreWrittenAgainWithoutNewerCalls(t *testing.T) {
	s := started(t, "abc")
	s.take(100, "abc")
	s.join("d")
	s.abort(Failure{Cause: Records, Rejected: map[*Call]error{s.named['b']: errBroker}}, "b not written, prepare 1, begin 0")
	s.take(100, "ac")
	s.take(100, "")
}

func TestCallsAreSplitUntilTheCauseIsAlone(t *testing.T) {
	s, unnamed := started(t, "abcd"), Failure{Cause: Records, Err: errBroker}
	s.take(100, "abcd")
	s.abort(unnamed, "prepare 1, begin 0")
	s.take(100, "ab")
	s.abort(unnamed, "prepare 0, begin 1")
	s.take(100, "a")
	s.abort(unnamed, "a not written, prepare 1, begin 0")
	s.take(100, "b")
	s.Committed()
	s.expect("b committed, begin 1")
	s.take(100, "cd")
}

func TestCallsForARefusedTopicStayAmongThemselvesUntilOneCommits(t *testing.T) {
	s := started(t, "aB")
	s.take(100, "aB")
	s.join("cDeF")
	s.abort(Failure{Cause: Records, Refused: map[string]error{"special": errBroker}}, "B not written, prepare 1, begin 0")
	for _, want := range []string{"a", "ce", "DF"} {
		s.take(100, want)
		s.Committed()
		s.Effects()
	}
	s.join("gH")
	s.Effects()
	s.take(100, "gH")
}

func TestCallsForADeletedTopicAreReturned(t *testing.T) {
	s := started(t, "aB")
	s.take(100, "aB")
	s.join("C")
	s.abort(Failure{Cause: Records, Missing: map[Target]bool{{Topic: "special"}: true}}, "B returned, C returned, prepare 1, begin 0")
	s.take(100, "a")
}

func TestNoTwoTransactionsInARowAreAbortedForCallersThatLeave(t *testing.T) {
	s := started(t, "abcd")
	s.take(100, "abcd")
	s.Cancel(epoch, s.named['a'])
	s.expect("")
	s.Leave(epoch, s.named['a'], false)
	s.expect("interrupt")
	s.abort(Failure{Cause: Interrupted}, "a not written, prepare 1, begin 0")

	s.take(100, "bcd")
	s.Leave(epoch, s.named['b'], false)
	s.expect("b unknown")
	s.Leave(epoch, s.named['c'], true) // unless it makes no progress anyway
	s.expect("interrupt")
	s.abort(Failure{Cause: Interrupted}, "c not written, prepare 0, begin 1")

	s.take(100, "d")
	s.Leave(epoch, s.named['d'], false) // or no call needs it
	s.expect("interrupt")
}

func TestOnlyCallersThatLeaveACommitInDoubtGetNoOutcome(t *testing.T) {
	s := started(t, "abc")
	s.take(100, "abc")
	s.Leave(epoch, s.named['a'], false)
	s.Cancel(epoch, s.named['b'])
	s.InDoubt()
	s.expect("a unknown, interrupt")
	s.Committed()
	s.expect("b committed, c committed")
}

func TestCallsWithAnUnknownOutcomeAreNotWrittenAgain(t *testing.T) {
	s := started(t, "a")
	s.take(100, "a")
	s.InDoubt()
	s.Failed(epoch, Failure{Cause: Undecided, Err: errBroker})
	s.expect("a unknown, prepare 1")
}

func TestCallsFailOnlyIfAllSessionsAreRefused(t *testing.T) {
	s := &script{t: t, named: map[rune]*Call{}}
	s.join("a")
	s.expect("prepare 0, prepare 1")
	s.PrepareFailed(epoch, 0, errBroker, true)
	s.PrepareFailed(epoch, 1, errBroker, false)
	s.expect("prepare 0, prepare 1")
	require.Equal(t, []Wait{{Target: Target{Partition: -1}, Since: epoch, Err: errBroker}}, s.Waits(epoch))
	s.PrepareFailed(epoch, 1, errBroker, true)
	s.expect("a not written")
	require.Empty(t, s.Waits(epoch))
}

func TestNothingIsWrittenAgainAfterStop(t *testing.T) {
	s := started(t, "ab")
	s.take(10, "a")
	s.Stop(errBroker)
	s.expect("b not written")
	s.abort(Failure{Cause: Interrupted}, "a not written")
}

func TestRecordsOfARejectedSizeFailWithoutAnAttemptForAWhile(t *testing.T) {
	s := started(t, "ABCd")
	s.take(100, "ABCd")
	s.abort(Failure{Cause: Records, Rejected: map[*Call]error{s.named['B']: errBroker}, Oversize: []Oversize{{"special", 'B', errBroker}}},
		"B not written, C not written, prepare 1, begin 0")
	s.take(100, "Ad")
	s.join("E")
	s.expect("E not written")
	s.Join(epoch.Add(sizeLasts), s.named['E'])
	s.expect("")
}

func TestASpareSessionReplacesABlockedOne(t *testing.T) {
	s := started(t, "aB")
	s.take(100, "aB")
	s.Aborting()
	s.Failed(epoch, Failure{Cause: Records, Blocked: true, Stalled: map[string]error{"special": errBroker}})
	s.expect("B returned, prepare 1, prepare 2, begin 0")
	s.take(100, "a")
	s.Committed()
	s.join("C")
	s.PrepareFailed(epoch, 1, errBroker, false)
	s.expect("a committed, C returned, prepare 1")
	require.ErrorIs(t, s.Stall("special"), errBroker)

	s.Prepared(1)
	s.join("D")
	s.expect("begin 1")
}
