package retry

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

const (
	// shortOutage is the age below which an outage may end before the client's table of waits has logged it.
	shortOutage = 20 * time.Second
	// A minute with manyOutages is worth a warning, and so is one with fewOutages that add up to shortOutage.
	manyOutages = 10
	fewOutages  = 3
)

// Flaps finds a series of short outages, as when a handler reports a rate limit with Down. The zero value is ready.
type Flaps struct {
	recent  []flap // at most manyOutages
	warning wait.Every
}

type flap struct{ began, ended time.Time }

// Ended records an outage that ends now. It describes the series once a minute, and otherwise returns "".
func (f *Flaps) Ended(now, began time.Time) string {
	if now.Sub(began) >= shortOutage {
		return ""
	}
	f.recent = slices.DeleteFunc(f.recent, func(x flap) bool { return now.Sub(x.ended) > time.Minute })
	if len(f.recent) == manyOutages {
		f.recent = slices.Delete(f.recent, 0, 1)
	}
	f.recent = append(f.recent, flap{began, now})

	var paused time.Duration
	for _, x := range f.recent {
		paused += x.ended.Sub(x.began)
	}
	n := len(f.recent)
	many := n == manyOutages || (n >= fewOutages && paused >= shortOutage)
	if !many || !f.warning.Due(now, warnEvery) {
		return ""
	}
	const step = 100 * time.Millisecond
	return fmt.Sprintf("%d outages took %s of the last %s", n, paused.Round(step), now.Sub(f.recent[0].began).Round(step))
}
