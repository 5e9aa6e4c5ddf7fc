package dispatch_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// A record is its offset, and has no key.
type unit = dispatch.Unit[int64]

func describe(offset *int64) ([]byte, int, machine.Position) {
	return nil, 1, machine.Position{Offset: *offset + 1}
}

// rig is a queue with one partition, and its claim.
type rig struct {
	*dispatch.Queue[int64]
	part    dispatch.Partition[int64]
	state   *retry.State
	now     time.Time
	revoked bool
}

func (r *rig) Startable() bool { return true }
func (r *rig) Reading() bool   { return !r.revoked }

func newRig(cfg dispatch.Config[int64], records int64) *rig {
	cfg.Describe = describe
	state := &retry.State{}
	cfg.Outage = state
	r := &rig{Queue: dispatch.New(cfg), state: state, now: time.Unix(1000, 0)}
	r.part.Claim = r
	r.part.Work = machine.NewWork[int64](machine.Position{}, machine.ByKey)
	for offset := range records {
		key, size, next := describe(&offset)
		r.part.Work.OfferAt(r.now, key, &offset, size, next)
	}
	r.Enqueue(r.now, &r.part)
	return r
}

// take requires that the next call has these offsets.
func (r *rig) take(t *testing.T, want ...int64) *unit {
	t.Helper()
	u := &unit{}
	r.Take(r.now, u)
	var got []int64
	for _, j := range u.Call() {
		got = append(got, j.Offset)
	}
	require.Equal(t, want, got)
	return u
}

// end ends the call of u. Only a result without a wait, an outage and a refusal is a success.
func (r *rig) end(u *unit, s retry.Summary) {
	call := u.Call()
	for i := range call {
		r.Returned(r.now, &call[i])
		call[i].Done = s.Wait == 0 && s.Down == nil && s.Refused == nil
		if call[i].Done {
			r.part.Work.Finish(call[i].Seq)
		}
	}
	r.state.Report(r.now, u.Probe, &s)
	r.Requeue(r.now, u, len(call), &s)
}

// sleep moves on to the alarm, and returns how long that was.
func (r *rig) sleep() time.Duration {
	d := r.Alarm().Sub(r.now)
	r.now = r.Alarm()
	r.Wake(r.now)
	return d
}

func TestBackoffsEndInTheOrderOfTheirTimes(t *testing.T) {
	r := newRig(dispatch.Config[int64]{}, 3)
	for offset, wait := range []time.Duration{3 * time.Second, time.Second, 3 * time.Second} {
		r.end(r.take(t, int64(offset)), retry.Summary{Wait: wait})
	}
	r.take(t)
	require.Equal(t, time.Second, r.sleep())
	r.take(t, 1)
	r.take(t)
	require.Equal(t, 2*time.Second, r.sleep())
	r.take(t, 0)
	r.take(t, 2)
	require.Zero(t, r.Alarm())
}

func TestARebalanceWaitsOnlyForAShortBackoff(t *testing.T) {
	for wait, busy := range map[time.Duration]bool{time.Minute: true, time.Minute + 1: false} {
		r := newRig(dispatch.Config[int64]{}, 1)
		u := r.take(t, 0)
		require.True(t, r.part.Calling())
		r.end(u, retry.Summary{Wait: wait, Asked: true})
		require.Equal(t, busy, r.MayFinish(&r.part, r.now.Add(time.Minute)))
		require.True(t, r.Deferred(&r.part))
	}
}

func TestOneFailedRecordAtATimeProbesAnOutage(t *testing.T) {
	r := newRig(dispatch.Config[int64]{}, 3)
	down := retry.Summary{Down: errors.New("down")}
	first, second := r.take(t, 0), r.take(t, 1)
	r.end(first, down)
	r.end(second, down)
	r.take(t)
	require.Equal(t, 100*time.Millisecond, r.sleep())
	probe := r.take(t, 0)
	r.take(t)
	r.end(probe, retry.Summary{Conclusive: true})
	require.False(t, r.state.InOutage())
	r.take(t, 1)
	r.take(t, 2)
}

func TestABatchStartsWhenItIsFullLateOrRevoked(t *testing.T) {
	cfg := dispatch.Config[int64]{Batch: &dispatch.Batch{Records: 2, Bytes: 100, Wait: time.Second}}
	r := newRig(cfg, 3)
	r.end(r.take(t, 0, 1), retry.Summary{})
	r.take(t)
	require.True(t, r.Gathering(r.now, &r.part))
	require.Equal(t, time.Second, r.sleep())
	r.take(t, 2)

	r = newRig(cfg, 1)
	r.take(t)
	r.revoked = true
	r.take(t, 0)
}

func TestAPausedRetryWaitsForResumeAndNotForClose(t *testing.T) {
	paused := true
	delay := &dispatch.Delay[int64]{Unwrap: func(*dispatch.Job[int64]) {}, Paused: func(*int64) bool { return paused }}
	r := newRig(dispatch.Config[int64]{Delay: delay}, 1)
	r.take(t)
	require.True(t, r.Delayed(r.now, &r.part))
	require.False(t, r.MayFinish(&r.part, r.now.Add(time.Minute)))
	paused = false
	r.ReleaseResumed(func() bool { return true })
	r.take(t)
	r.ReleaseResumed(func() bool { return false })
	r.take(t, 0)
}
