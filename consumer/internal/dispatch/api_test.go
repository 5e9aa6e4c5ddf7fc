package dispatch_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// This file simulates members with endless backlogs, whose handlers call one API.

var errBusy = retry.Busy{Err: errors.New("429")}

// api has a rate or a number of slots.
type api struct {
	rate       float64 // calls a second
	burst      float64 // of its token bucket; with zero, it counts the calls of each second
	slots      int
	latency    time.Duration
	retryAfter time.Duration
	refuses    func(offset int64) bool    // whatever the load; may be nil
	ignores    func(offset int64) bool    // the handler makes no call; may be nil
	otherWork  time.Duration              // of such a record
	weight     func(offset int64) float64 // the tokens that a call needs; nil means one

	tokens  float64
	filled  time.Time
	running int
}

func (a *api) accepts(now time.Time, offset int64) bool {
	switch {
	case a.slots > 0:
		return a.running < a.slots
	case a.burst > 0:
		a.tokens = min(a.tokens+now.Sub(a.filled).Seconds()*a.rate, a.burst)
	case now.Unix() != a.filled.Unix():
		a.tokens = a.rate
	}
	a.filled = now
	needed := 1.0
	if a.weight != nil {
		needed = a.weight(offset)
	}
	if a.tokens < needed {
		return false
	}
	a.tokens -= needed
	return true
}

// allows returns the calls a second that the API and so many workers allow.
func (a *api) allows(workers int) float64 {
	if a.slots > 0 {
		return float64(min(a.slots, workers)) / a.latency.Seconds()
	}
	return min(a.rate, float64(workers)/a.latency.Seconds())
}

type member struct {
	*rig
	free      int
	offered   int64
	refusedAt map[int64]time.Time

	accepted, refusals int
	longest            time.Duration // for which a record was refused
}

type call struct {
	by       *member
	unit     *unit
	end      time.Time
	accepted bool
	result   retry.Summary
}

type simulation struct {
	api     api
	now     time.Time
	members []*member
	calls   []call // sorted by their ends
	rand    *rand.Rand
}

func simulate(a api, seed uint64) *simulation {
	return &simulation{api: a, now: time.Unix(1000, 0), rand: rand.New(rand.NewPCG(seed, 0))}
}

func (s *simulation) join(workers int) *member {
	m := &member{rig: newRig(dispatch.Config[int64]{Workers: workers}, 0), free: workers, refusedAt: map[int64]time.Time{}}
	s.members = append(s.members, m)
	return m
}

// run resets the counts of the members, and lets so much time pass.
func (s *simulation) run(d time.Duration) {
	for _, m := range s.members {
		m.accepted, m.refusals = 0, 0
	}
	for end := s.now.Add(d); s.now.Before(end); {
		next := end
		for _, m := range s.members {
			m.now = s.now
			if at := m.Alarm(); !at.IsZero() && !at.After(s.now) {
				m.Wake(s.now)
			}
			for m.free > 0 && s.begin(m) {
			}
			if at := m.Alarm(); !at.IsZero() && at.Before(next) {
				next = at
			}
		}

		s.now = next
		if len(s.calls) > 0 && !s.calls[0].end.After(next) {
			s.finish(s.calls[0])
			s.calls = s.calls[1:]
		}
	}
	for _, m := range s.members {
		for _, since := range m.refusedAt {
			m.longest = max(m.longest, s.now.Sub(since))
		}
	}
}

func (s *simulation) begin(m *member) bool {
	if !m.part.Work.Ready() {
		key, size, next := describe(&m.offered)
		m.part.Work.OfferAt(s.now, key, &m.offered, size, next)
		m.offered++
		m.Enqueue(s.now, &m.part)
	}
	c := call{by: m, unit: &unit{}, result: retry.Summary{Conclusive: true}}
	if !m.Take(s.now, c.unit) {
		return false
	}
	m.free--

	a, offset := &s.api, c.unit.Jobs[0].Offset
	var took time.Duration
	switch {
	case a.ignores != nil && a.ignores(offset):
		took = a.otherWork
	case (a.refuses == nil || !a.refuses(offset)) && a.accepts(s.now, offset):
		c.accepted, took = true, a.latency
		a.running++
	default:
		c.result.Refused, c.result.Delay = errBusy, a.retryAfter
		took = 2 * time.Millisecond
	}
	c.end = s.now.Add(time.Duration(float64(took) * (0.8 + 0.4*s.rand.Float64())))
	s.calls = slices.Insert(s.calls, sort.Search(len(s.calls), func(i int) bool { return s.calls[i].end.After(c.end) }), c)
	return true
}

func (s *simulation) finish(c call) {
	m, offset := c.by, c.unit.Jobs[0].Offset
	s.now, m.now = c.end, c.end
	m.free++
	m.end(c.unit, c.result)

	since, refused := m.refusedAt[offset]
	if !refused {
		since = s.now
	}
	m.longest = max(m.longest, s.now.Sub(since))
	if c.accepted {
		s.api.running--
		m.accepted++
		delete(m.refusedAt, offset)
	} else if c.result.Refused != nil {
		m.refusals++
		m.refusedAt[offset] = since
	}
}
