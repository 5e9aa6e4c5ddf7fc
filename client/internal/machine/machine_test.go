package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

var t0 = time.Unix(1_700_000_000, 0)

func at(d time.Duration) time.Time { return t0.Add(d) }

func TestInflightAnswersInOrder(t *testing.T) {
	var f machine.Inflight[string]
	f.Started(t0, 5)
	for i, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"} { // beyond the first ring
		corr := f.Correlation()
		require.EqualValues(t, 5+i, corr)
		f.Send(machine.Sent[string]{CorrelationID: corr, At: at(0), Deadline: at(time.Duration(10-i) * time.Second), Value: name})
	}
	require.Equal(t, 10, f.Len())
	require.Equal(t, at(time.Second), f.Deadline(), "the earliest of all, not of the oldest")

	_, err := f.Answer(at(1), 6)
	var ce *machine.CorrelationError
	require.ErrorAs(t, err, &ce)
	require.EqualValues(t, 5, ce.Want)
	s, err := f.Answer(at(1), 5)
	require.NoError(t, err)
	require.Equal(t, "a", s.Value)

	late, ok := f.Expired(at(time.Second))
	require.True(t, ok)
	require.Equal(t, "j", late.Value)
	var rest []string
	for s, ok := f.Drain(); ok; s, ok = f.Drain() {
		rest = append(rest, s.Value)
	}
	require.Equal(t, []string{"b", "c", "d", "e", "f", "g", "h", "i", "j"}, rest)
	_, err = f.Answer(at(1), 15)
	require.ErrorContains(t, err, "no request waits")
}

func TestIdlenessCountsFromTheLastUse(t *testing.T) {
	f := machine.Inflight[int]{MaxIdle: time.Minute}
	f.Started(t0, 0)
	require.False(t, f.Idle(at(59*time.Second)))
	require.True(t, f.Idle(at(time.Minute)))
	f.Send(machine.Sent[int]{CorrelationID: f.Correlation(), At: at(time.Minute), Deadline: at(time.Hour)})
	require.False(t, f.Idle(at(time.Hour)), "a request is under way")
	_, err := f.Answer(at(2*time.Minute), 0)
	require.NoError(t, err)
	require.Equal(t, at(3*time.Minute), f.Deadline())
}

func TestFrameLengthKnowsStrangers(t *testing.T) {
	n, err := machine.FrameLength([]byte{0, 0, 1, 0}, 1024)
	require.NoError(t, err)
	require.Equal(t, 256, n)
	for text, b := range map[string][]byte{
		"a TLS alert came":      {0x15, 3, 3, 0},
		"a TLS handshake came":  {0x16, 3, 1, 0},
		"an HTTP response came": []byte("HTTP"),
		"an SSH greeting came":  []byte("SSH-"),
		"announces -1 bytes":    {255, 255, 255, 255},
		"the limit is 1024":     {0, 0, 4, 1},
		"the least possible is": {0, 0, 0, 3},
	} {
		_, err := machine.FrameLength(b, 1024)
		require.ErrorContains(t, err, text)
	}
	_, err = machine.FrameLength([]byte{0x15, 3, 3, 0}, 1<<30)
	require.ErrorContains(t, err, "352518912")
}

func TestFrameMemoryFollowsWhatArrives(t *testing.T) {
	const huge = 1 << 30
	require.Equal(t, 100, machine.NextSize(0, 100, 0))
	require.Equal(t, machine.FirstChunk, machine.NextSize(0, huge, huge))
	for arrived := machine.FirstChunk; arrived < huge; {
		next := machine.NextSize(arrived, huge, 0)
		require.Greater(t, next, arrived)
		require.LessOrEqual(t, next, 4*arrived)
		arrived = next
	}
	require.Equal(t, 1<<20, machine.NextSize(machine.FirstChunk, 1<<20, 1<<20), "what was asked for comes in one piece")
}

func TestRefreshCoalescesAndBacksOff(t *testing.T) {
	r := machine.Refresh{MaxAge: 5 * time.Minute, Backoff: backoff.Exponential{First: 100 * time.Millisecond, Most: time.Second}, Rand: backoff.NewRand(1)}
	require.True(t, r.Due().IsZero(), "nobody asked")
	require.False(t, r.IsDue(t0))
	r.Want()
	r.Want()
	require.True(t, r.IsDue(t0))
	r.Started(t0)
	require.False(t, r.IsDue(at(time.Hour)), "one at a time")
	r.Succeeded(at(0), true, true)
	require.Equal(t, at(5*time.Minute), r.Due())

	r.Want()
	require.False(t, r.IsDue(at(70*time.Millisecond)), "wishes keep their distance")
	require.True(t, r.IsDue(at(120*time.Millisecond)))
	r.WantNew()
	require.True(t, r.IsDue(at(time.Millisecond)), "new topics do not wait")
	r.Started(at(time.Millisecond))
	r.Want() // the response in flight may predate the reason for this Want
	r.Succeeded(at(time.Millisecond), true, true)
	require.True(t, r.Wanted())

	first := machine.Refresh{MaxAge: time.Minute}
	first.WantFirst()
	require.True(t, first.IsDue(t0))
	first.Started(t0)
	first.WantFirst() // a second caller waits for the first response, which is already in flight
	first.Succeeded(t0, true, true)
	require.False(t, first.Wanted())
}

func TestRefreshStartsOverAfterTheTrigger(t *testing.T) {
	r := machine.Refresh{MaxAge: time.Minute, Backoff: backoff.Exponential{First: 100 * time.Millisecond, Most: time.Second}, Rebootstrap: true, Trigger: 10 * time.Second}
	now, rounds := t0, 0
	for r.Want(); !r.StartOver(now); rounds++ {
		now = maxTime(now, r.Due())
		require.True(t, r.IsDue(now))
		r.Started(now)
		r.Failed(now)
		require.LessOrEqual(t, r.Due().Sub(now), time.Second)
	}
	require.Less(t, rounds, 25)
	r.Started(now)
	r.Succeeded(now, true, true)
	require.False(t, r.StartOver(now.Add(time.Hour)))
	r.Restart()
	require.True(t, r.StartOver(now), "REBOOTSTRAP_REQUIRED does not wait for the trigger")
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func TestCandidatesAskTheConnectedFirstAndSeedsLast(t *testing.T) {
	r := backoff.NewRand(3)
	got := machine.Brokers{Known: []int32{1, 2, 3}, Connected: []int32{2}, Seeds: []int32{-1}}.Candidates(true, false, &r)
	require.EqualValues(t, 2, got[0])
	require.ElementsMatch(t, []int32{1, 3}, got[1:3])
	require.Equal(t, []int32{-1}, got[3:])
	require.Len(t, machine.Brokers{Known: []int32{1, 2}, Seeds: []int32{-1}}.Candidates(false, false, &r), 2, "metadata.recovery.strategy=none")
	require.Equal(t, []int32{-1}, machine.Brokers{Known: []int32{1, 2}, Seeds: []int32{-1}}.Candidates(false, true, &r))
	require.Equal(t, []int32{-1}, machine.Brokers{Seeds: []int32{-1}}.Candidates(false, false, &r))
}

func TestDoubtsAskAnotherBrokerOverFewConnections(t *testing.T) {
	r := backoff.NewRand(3)
	b := machine.Brokers{Known: []int32{1, 2, 3}, Connected: []int32{1, 9}, Silent: []int32{2}, Doubted: []int32{1}}
	require.Equal(t, []int32{3, 1, 9, 2}, b.Candidates(false, false, &r))
	b = machine.Brokers{Known: []int32{1, 2, 3, 4, 5, 6}, Connected: []int32{1, 2, 3}, Doubted: []int32{1}}
	for range 20 {
		require.Contains(t, []int32{2, 3}, b.Candidates(false, false, &r)[0])
	}
}

func TestVersionsPickTheLatestCommonOne(t *testing.T) {
	v := machine.NewVersions([]message.ApiVersion{{ApiKey: int16(wire.KeyFetch), MinVersion: 4, MaxVersion: 12}, {ApiKey: 30_000}, {ApiKey: -3}})
	got, err := v.Pick(wire.KeyFetch, 0, 0)
	require.NoError(t, err)
	require.EqualValues(t, 12, got)
	got, err = v.Pick(wire.KeyFetch, 5, 9)
	require.NoError(t, err)
	require.EqualValues(t, 9, got)
	_, err = v.Pick(wire.KeyFetch, 13, 17)
	require.ErrorContains(t, err, "is needed in version 13 to 17, the broker speaks 4 to 12")
	_, err = v.Pick(wire.KeyProduce, 0, 0)
	require.ErrorContains(t, err, "does not know Produce")
	_, err = (*machine.Versions)(nil).Pick(wire.KeyProduce, 0, 0)
	require.Error(t, err)
}
