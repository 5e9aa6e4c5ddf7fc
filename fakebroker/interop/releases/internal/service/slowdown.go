package service

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/wire"
)

// slowdown is the time that brokers take for the requests of the service.
type slowdown struct {
	takes          time.Duration // at its worst; 0 if the brokers are quick
	from, rise, to time.Duration // it rises evenly from nothing, and ends at once
	keys           []wire.Key    // nil for all
	serial         bool          // a broker works on one request of a connection at a time
	onlyFirst      bool          // of the brokers
}

// ofFetches returns the time that brokers take for a Fetch, at its worst.
func (s slowdown) ofFetches() time.Duration {
	if s.keys != nil && !slices.Contains(s.keys, wire.KeyFetch) {
		return 0
	}
	return s.takes
}

func (f *fixture) drawSlowdown() slowdown {
	s := slowdown{from: -lead, to: 2 * longest}
	p := 0.35
	if f.produces() { // it has fewer other things to meet
		p = 0.7
	}
	s.takes = draw.MaybeSpan("slow", p, 0, 50*time.Millisecond, 15*time.Second)
	if s.takes == 0 {
		return s
	}

	who := "The brokers take"
	if f.brokers > 1 && draw.Chance("slow.oneBroker", 0.3) {
		s.onlyFirst, who = true, "Broker 1 takes"
	}
	what := "each request"
	switch draw.Pick("slow.requests", "writes", "records", "all") {
	case "writes":
		s.keys, what = []wire.Key{wire.KeyProduce, wire.KeyOffsetCommit}, "each Produce and commit"
	case "records":
		s.keys, what = []wire.Key{wire.KeyProduce, wire.KeyOffsetCommit, wire.KeyFetch}, "each Produce, Fetch and commit"
	}
	how := "many at once"
	if draw.Chance("slow.serial", 0.5) {
		s.serial, how = true, "one after the other"
	}
	draw.Say("%s %v for %s, %s.", who, s.takes, what, how)
	s.takes = draw.Vary("slow", s.takes)

	if draw.Chance("slow.later", 0.6) {
		s.from = draw.Moment("slow.from", f.length/2)
		s.rise = draw.MaybeSpan("slow.rise", 0.6, 0, time.Second, time.Minute)
		draw.Say("That begins at %v.", s.from)
	}
	if s.rise > 0 {
		draw.Say("The time rises evenly for %v.", s.rise)
	}
	if lasts := draw.MaybeSpan("slow.for", 0.3, 0, 5*time.Second, 4*time.Minute); lasts > 0 {
		s.to = max(0, s.from) + s.rise + draw.Vary("slow.for", lasts)
		draw.Say("It ends at %v.", s.to)
	}
	return s
}

func (s *slowdown) timeOf(key wire.Key, broker int32, now time.Duration) time.Duration {
	switch {
	case now < s.from || now >= s.to:
		return 0
	case s.onlyFirst && broker != 1:
		return 0
	case s.keys != nil && !slices.Contains(s.keys, key):
		return 0
	case now < s.from+s.rise:
		return time.Duration(float64(s.takes) * float64(now-s.from) / float64(s.rise))
	}
	return s.takes
}
