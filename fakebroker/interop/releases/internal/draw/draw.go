// Package draw makes the random choices of a scenario. A process runs one scenario, so the state is global.
//
// Each choice has a name, and depends only on that name and the seed. So a new choice changes no other. Each also has a
// plain value, which is the least eventful one: no fault, a default option, one broker. A scenario is therefore
// described by the choices that are not plain, and it is made smaller by leaving some of them out.
//
// A name has no space, comma or equals sign. All functions are safe for concurrent use after Start.
package draw

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"
)

// uniform returns a number from 0 up to 1 that depends only on the seed and the name.
func uniform(name string) float64 {
	sum := sha256.Sum256(fmt.Append(nil, source.Seed, "/", name))
	return float64(binary.BigEndian.Uint64(sum[:])>>11) / (1 << 53)
}

// wide gives each order of magnitude from low to high the same chance. It keeps two digits, so that reports are short.
func wide(name string, low, high float64) float64 {
	text := strconv.FormatFloat(low*math.Pow(high/low, uniform(name)), 'g', 2, 64)
	rounded, _ := strconv.ParseFloat(text, 64) // FormatFloat wrote it
	return min(max(rounded, low), high)
}

// Chance is true with the probability p. Its plain value is false.
func Chance(name string, p float64) bool {
	return choose(name, false, uniform(name) < p, strconv.ParseBool)
}

// Pick returns one of some words, which have the same chance. The first is the plain one.
func Pick(name string, words ...string) string {
	random := words[int(uniform(name)*float64(len(words)))]
	return choose(name, words[0], random, func(text string) (string, error) { return oneOf(text, words) })
}

// Count returns a number from low to high, which are positive. Each order of magnitude has the same chance.
func Count(name string, plain, low, high int) int { return MaybeCount(name, 1, plain, low, high) }

// MaybeCount is Count with the probability p, and otherwise plain.
func MaybeCount(name string, p float64, plain, low, high int) int {
	random := plain
	if uniform(name+"?") < p {
		random = min(high, int(wide(name, float64(low), float64(high+1))))
	}
	n := choose(name, plain, random, strconv.Atoi)
	if n/2 > max(plain, low) {
		offerSmaller(name, n/2)
	}
	return n
}

// Span is Count for a length of time.
func Span(name string, plain, low, high time.Duration) time.Duration {
	return MaybeSpan(name, 1, plain, low, high)
}

// MaybeSpan is Span with the probability p, and otherwise plain.
func MaybeSpan(name string, p float64, plain, low, high time.Duration) time.Duration {
	random := plain
	if uniform(name+"?") < p {
		random = time.Duration(wide(name, float64(low), float64(high)))
	}
	return choose(name, plain, random, time.ParseDuration)
}

// MaybeShare returns a fraction from low to high with the probability p, and otherwise zero, which is plain.
func MaybeShare(name string, p, low, high float64) float64 {
	random := 0.0
	if uniform(name+"?") < p {
		random = wide(name, low, high)
	}
	return choose(name, 0, random, parseFloat)
}

// Even returns a fraction from 0 to 1, all with the same chance.
func Even(name string, plain float64) float64 {
	return choose(name, plain, math.Round(100*uniform(name))/100, parseFloat)
}

func parseFloat(text string) (float64, error) { return strconv.ParseFloat(text, 64) }

// Moment returns a time from zero to about length. The plain one is after a third. Each rerun moves it, by enough to
// meet another phase of a member's heartbeats.
func Moment(name string, length time.Duration) time.Duration {
	moment := time.Duration(Even(name, 0.33) * float64(length))
	reach := max(2500*time.Millisecond, length/10)
	return (moment + time.Duration(shift(name)*float64(reach))).Abs().Round(time.Millisecond)
}

// Vary returns d in the first run of a scenario, and up to 15 % more or less in a rerun.
func Vary(name string, d time.Duration) time.Duration {
	return time.Duration(float64(d) * (1 + 0.15*shift(name))).Round(time.Microsecond)
}

// shift is zero in the first run, and from -1 to 1 in a rerun.
func shift(name string) float64 {
	if source.Rerun == 0 {
		return 0
	}
	return 2*uniform(fmt.Sprint(name, "/rerun ", source.Rerun)) - 1
}

// Rand returns a generator for details that are too many to name, such as the key of each record. Reruns get the same.
func Rand(name string) *rand.Rand {
	return rand.New(rand.NewPCG(source.Seed, math.Float64bits(uniform(name))))
}
