package window

import (
	"math"
	"slices"
	"time"
)

const (
	// remembered is the number of requests in a history.
	remembered = 8
	// noise is a spread that says nothing: that of values which differ by a quarter.
	noise = 0.22
	// precision says which part of a time may be a transfer that the other times do not show.
	precision = 32
)

// history has the latest slow requests, and tells a thin link from a slow broker by them. Over requests of different
// sizes, a link keeps its rate and a broker keeps its time, however roughly. The zero value has no requests.
type history struct {
	samples []Sample // the oldest first
	// thin is the verdict. Requests of one size fit both causes, so it stays until they differ again.
	thin bool
}

// explains reports whether s is a small request to a slow broker, and took no longer than the others. Its low rate says
// nothing. Many of them must not displace the large requests, which show what the link carries.
func (h *history) explains(s Sample) bool {
	if h.thin || len(h.samples) == 0 {
		return false
	}
	_, longest := extremes(h.samples, Sample.seconds)
	worst, _ := extremes(h.large(), Sample.rate)
	return !h.isLarge(s) && s.seconds() <= longest && s.rate() < worst/2
}

func (h *history) add(s Sample, timeout time.Duration) {
	if len(h.samples) == remembered {
		h.samples = slices.Delete(h.samples, 0, 1)
	}
	h.samples = append(h.samples, s)
	rates, times := h.spread(Sample.rate), h.spread(Sample.seconds)
	// Few requests may have one rate by chance, so their rates must agree more closely.
	steadier := max(3, 16/float64(max(len(h.samples)-1, 1)))
	// The smallest window cannot shrink to show that it is no quicker.
	cornered := s.Bytes <= least*3/2 && s.Took > timeout/3
	switch {
	case s.Took >= timeout: // whatever the cause, larger requests have no chance
		h.thin = true
	case times > steadier*rates+noise:
		h.thin = true
	case rates > times+noise || cornered:
		h.thin = false
	}
}

// room returns a size for a broker that is slow, or may be. It is clearly larger than the requests so far, so that a
// thin link shows.
func (h *history) room(timeout time.Duration) int {
	latest := h.latest()
	if len(h.samples) == 1 { // on a thin link, this takes two thirds of the timeout, or twice as long as the first
		return max(bytes(latest.rate()*timeout.Seconds()*2/3), 2*latest.Bytes)
	}
	// Requests grow for each broker that responds within the timeout.
	rate := latest.rate() * 3 / 2
	// They grow at once if their size has made no difference: the extra bytes took about the extra time.
	smallest, largest := extremes(h.samples, Sample.size)
	shortest, longest := extremes(h.samples, Sample.seconds)
	extra := (largest - smallest) / (margin*(longest-shortest) + longest/precision)
	return bytes(max(rate, extra) * timeout.Seconds())
}

// latest returns the latest of the large requests.
func (h *history) latest() Sample {
	large := h.large()
	return large[len(large)-1]
}

// bestRate returns the highest rate, or zero.
func (h *history) bestRate() float64 {
	_, best := extremes(h.samples, Sample.rate)
	return best
}

// large returns the requests that have at least half the size of the largest.
func (h *history) large() []Sample {
	return slices.DeleteFunc(slices.Clone(h.samples), func(s Sample) bool { return !h.isLarge(s) })
}

func (h *history) isLarge(s Sample) bool {
	_, largest := extremes(h.samples, Sample.size)
	return s.size() >= largest/2
}

// spread returns the logarithm of the ratio of the highest value to the lowest.
func (h *history) spread(value func(Sample) float64) float64 {
	lowest, highest := extremes(h.samples, value)
	return math.Log(highest / lowest)
}

func extremes(samples []Sample, value func(Sample) float64) (lowest, highest float64) {
	lowest = math.Inf(1)
	for _, s := range samples {
		lowest, highest = min(lowest, value(s)), max(highest, value(s))
	}
	return lowest, highest
}

func (s Sample) size() float64    { return float64(s.Bytes) }
func (s Sample) seconds() float64 { return s.Took.Seconds() }
