// Package backoff computes the waits between attempts. It is pure, so state machines can use it. Applications do not.
package backoff

import (
	"math"
	"time"
)

// Rand is a seeded source of randomness (splitmix64). It is a value: a copy draws the same numbers again.
type Rand struct{ state uint64 }

// NewRand starts a stream.
func NewRand(seed uint64) Rand { return Rand{state: seed} }

// Uint64 draws 64 bits.
func (r *Rand) Uint64() uint64 {
	r.state += 0x9e3779b97f4a7c15
	z := r.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// Float64 draws from [0, 1).
func (r *Rand) Float64() float64 { return float64(r.Uint64()>>11) / (1 << 53) }

// Intn draws from [0, n). It panics unless n is positive.
func (r *Rand) Intn(n int) int {
	if n <= 0 {
		panic("backoff: Intn of a number below one")
	}
	return int(r.Uint64() % uint64(n))
}

// Exponential is Kafka's exponential back-off (KIP-580). The first wait is First, and each further one is twice as long, up
// to Most. A jitter of 20 % keeps clients from retrying at the same moment.
type Exponential struct{ First, Most time.Duration }

const jitter = 0.2

// After returns the wait after a number of failures, with jitter. It is zero without failures.
func (b Exponential) After(failures int, r *Rand) time.Duration {
	if failures <= 0 || b.First <= 0 {
		return 0
	}
	most := max(b.Most, b.First)
	varied := float64(b.Exact(failures)) * (1 - jitter + 2*jitter*r.Float64())
	if varied >= math.MaxInt64 { // it does not fit a Duration
		return most
	}
	return min(time.Duration(varied), most)
}

// Exact is the wait after so many failures without jitter. It is First for one failure or fewer, and also if Most is
// below First. It is never negative.
func (b Exponential) Exact(failures int) time.Duration {
	if b.First <= 0 {
		return 0
	}
	most := max(b.Most, b.First)
	doublings := max(failures, 1) - 1
	if b.First > most>>doublings { // compared this way round, it cannot overflow
		return most
	}
	return b.First << doublings
}
