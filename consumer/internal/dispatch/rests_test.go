package dispatch_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const ms = time.Millisecond

var apis = map[string]api{
	"quick calls":     {rate: 100, burst: 10, latency: ms},
	"a rate":          {rate: 100, burst: 10, latency: 20 * ms},
	"slow calls":      {rate: 100, burst: 100, latency: time.Second},
	"a low rate":      {rate: 12, burst: 10, latency: 20 * ms},
	"a fixed window":  {rate: 100, latency: 20 * ms},
	"ignored records": {rate: 100, burst: 10, latency: 20 * ms, ignores: func(offset int64) bool { return offset%3 > 0 }},
	"slots":           {slots: 8, latency: 100 * ms},
}

// eachAPI runs a test for each API, with and without Retry-After, and with few and many workers. The quick sample gives
// each API one of these four settings, in turn.
func eachAPI(t *testing.T, f func(t *testing.T, s *simulation, workers int)) {
	settings := []struct {
		retryAfter time.Duration
		workers    int
	}{{0, 16}, {time.Second, 128}, {time.Second, 16}, {0, 128}}
	for i, name := range slices.Sorted(maps.Keys(apis)) {
		turn := i % len(settings)
		for _, set := range wiretest.Effort(t, settings[turn:turn+1], settings) {
			a := apis[name]
			a.retryAfter = set.retryAfter
			t.Run(fmt.Sprint(name, "/", a.retryAfter, "/", set.workers), func(t *testing.T) {
				f(t, simulate(a, 1), set.workers)
			})
		}
	}
}

// keepsUp runs for a time, and checks the rate and its price.
func (s *simulation) keepsUp(t *testing.T, workers int, d time.Duration) {
	t.Helper()
	s.run(d)
	accepted, refusals := 0, 0
	for _, m := range s.members {
		accepted += m.accepted
		refusals += m.refusals
	}
	assert.GreaterOrEqual(t, float64(accepted), 0.9*s.api.allows(workers*len(s.members))*d.Seconds())
	assert.LessOrEqual(t, refusals, 2*accepted)
}

func TestTheRateFollowsALimitThatRisesAndFalls(t *testing.T) {
	wiretest.LongTest(t)
	eachAPI(t, func(t *testing.T, s *simulation, workers int) {
		m, low := s.join(workers), s.api
		s.keepsUp(t, workers, time.Minute)
		for _, factor := range []int{8, 1} {
			s.api.rate, s.api.burst = low.rate*float64(factor), low.burst*float64(factor)
			s.api.slots = low.slots * factor
			s.run(10 * time.Second)
			s.keepsUp(t, workers, 20*time.Second)
		}
		assert.Less(t, m.longest, 20*time.Second)
	})
}

func TestMembersThatComeLaterGetAPartOfTheLimit(t *testing.T) {
	wiretest.LongTest(t)
	eachAPI(t, func(t *testing.T, s *simulation, workers int) {
		for range 3 {
			s.join(workers)
			s.run(20 * time.Second)
		}
		s.keepsUp(t, workers, 2*time.Minute)
		for _, m := range s.members {
			assert.Greater(t, float64(m.accepted), 0.05*s.api.allows(3*workers)*120)
		}
	})
}

func TestNoMemberKeepsAllSlots(t *testing.T) {
	for _, a := range []api{{slots: 2, latency: 200 * ms}, {slots: 5, latency: 200 * ms}, {slots: 10, latency: 2 * time.Second}} {
		for seed := range wiretest.Effort[uint64](t, 1, 4) {
			s := simulate(a, seed)
			for range 3 {
				s.join(128)
			}
			for range 3 {
				s.keepsUp(t, 128, 3*time.Minute)
				for _, m := range s.members {
					assert.Greater(t, float64(m.accepted), 0.03*a.allows(128)*180, "%d slots, seed %d", a.slots, seed)
				}
			}
		}
	}
}

func TestTheLongDelayOfOneTenantStopsTheOthersForAMinuteAtMost(t *testing.T) {
	s := simulate(api{slots: 99, latency: 100 * ms, retryAfter: time.Hour, refuses: func(offset int64) bool { return offset < 16 }}, 1)
	m := s.join(16)
	s.run(time.Minute)
	assert.Equal(t, 16, m.refusals)
	s.run(10 * time.Second)
	s.keepsUp(t, 16, time.Minute)
}

func TestRecordsThatAreAlwaysRefusedLeaveAllWorkersToTheOthers(t *testing.T) {
	for _, workers := range []int{1, 2, 16} {
		s := simulate(api{slots: 99, latency: 100 * ms, refuses: func(offset int64) bool { return offset < 3 }}, 1)
		m := s.join(workers)
		s.run(20 * time.Second)
		s.keepsUp(t, workers, time.Minute)
		assert.Zero(t, m.Resting())
		assert.NoError(t, m.Limit(s.now).Err)
	}
}

// The call after a success is always refused here, so a record must not be left with only those.
func TestAVeryLowRateStarvesNoRecord(t *testing.T) {
	s := simulate(api{rate: 0.5, burst: 5, latency: 20 * ms, retryAfter: time.Second}, 1)
	m := s.join(16)
	s.run(2 * time.Minute)
	m.longest = 0
	s.run(time.Hour)
	assert.InDelta(t, 1800, m.accepted, 5)
	assert.Less(t, m.longest, 10*time.Second)
}

func TestTheLongDelayOfOneRecordRestsNoWorkerForLong(t *testing.T) {
	s := simulate(api{slots: 99, latency: time.Second, retryAfter: time.Hour, refuses: func(offset int64) bool { return offset == 20 }}, 1)
	m := s.join(16)
	s.keepsUp(t, 16, 30*time.Second)
	assert.Equal(t, 4, m.refusals)
	assert.Zero(t, m.Resting())
	assert.NoError(t, m.Limit(s.now).Err)
}

func TestASystemThatRefusesAllCallsGetsFewOfThem(t *testing.T) {
	s := simulate(api{slots: 200, latency: time.Second, refuses: func(int64) bool { return true }}, 1)
	m := s.join(128)
	s.run(5 * time.Minute)
	s.run(5 * time.Minute)
	assert.InDelta(t, 400, m.refusals, 2)
	assert.True(t, m.Limit(s.now).IsOutage(s.now))

	s.api.refuses = nil
	s.run(20 * time.Second)
	assert.False(t, m.Limit(s.now).IsOutage(s.now))
	s.keepsUp(t, 128, 10*time.Second)
}

func TestIgnoredRecordsAreNoSignOfRoom(t *testing.T) {
	s := simulate(api{rate: 2, burst: 5, latency: 20 * ms, ignores: func(offset int64) bool { return offset%10 > 0 }}, 1)
	m := s.join(16)
	s.keepsUp(t, 16, 5*time.Minute)
	assert.Less(t, m.longest, 20*time.Second)

	s.api.rate = 0
	s.run(5 * time.Minute)
	assert.Less(t, m.refusals, 450)
	assert.True(t, m.Limit(s.now).IsOutage(s.now))
}

func TestARefusedRecordWaitsForASignOfRoom(t *testing.T) {
	refused, accepted := retry.Summary{Refused: errBusy, Delay: time.Minute}, retry.Summary{Conclusive: true}
	r := newRig(dispatch.Config[int64]{Workers: 3}, 3)
	first, earlier := r.take(t, 0), r.take(t, 1)
	r.end(first, refused)
	later := r.take(t, 2)
	r.end(earlier, accepted)
	r.take(t)

	r.end(later, accepted)
	r.end(r.take(t, 0), refused)
	r.take(t)
	require.False(t, r.MayFinish(&r.part, r.now.Add(time.Hour)), "a drain waits for no rest")
	require.Equal(t, 1, r.Resting(), "a record that was passed rests only one worker")
	require.Equal(t, time.Minute, r.sleep())
	r.take(t, 0)
}

func TestALongDelayEndsWhenLaterCallsAreAccepted(t *testing.T) {
	for _, workers := range []int{16, 128} {
		s := simulate(api{slots: 200, latency: 200 * ms, retryAfter: time.Hour, refuses: func(int64) bool { return true }}, 1)
		m := s.join(workers)
		s.run(2 * time.Minute)
		assert.Less(t, m.refusals, workers+3)

		s.api.refuses = nil
		s.run(80 * time.Second)
		s.keepsUp(t, workers, 20*time.Second)
	}
}

func TestRecordsThatNeedLessOfTheLimitStarveNoOthers(t *testing.T) {
	weight := func(offset int64) float64 { return float64(1 + 19*max(offset%10-8, 0)) }
	for name, a := range map[string]api{
		"other work": {rate: 10, burst: 10, latency: 50 * ms, ignores: func(offset int64) bool { return offset%2 == 0 }, otherWork: 5 * ms},
		"weights":    {rate: 100, burst: 100, latency: 50 * ms, retryAfter: time.Second, weight: weight},
	} {
		s := simulate(a, 1)
		m := s.join(16)
		s.run(time.Minute)
		m.longest = 0
		s.run(5 * time.Minute)
		assert.Less(t, m.longest, 20*time.Second, name)
		assert.Less(t, m.refusals, 2*m.accepted, name)
	}
}

// The limit counts as shared here, so most successes prove nothing about the one record.
func TestARecordThatIsAlwaysRefusedTakesLittleOfASharedLimit(t *testing.T) {
	s := simulate(api{rate: 100, burst: 10, latency: 50 * ms, refuses: func(offset int64) bool { return offset == 8001 },
		ignores: func(offset int64) bool { return offset%2 == 0 }, otherWork: 5 * ms}, 1)
	s.join(16)
	s.run(time.Minute)
	s.keepsUp(t, 16, time.Minute)
}
