package retry

import (
	"fmt"
	"slices"
	"time"
)

// Limit bounds the records that are given up for errors other than Permanent. The zero value is no limit.
type Limit struct {
	// Records is how many may become dead letters in any minute. A further one is tried again, with its backoff.
	Records int
	// Outage selects the deprecated OutageAfter. Retry topics and first releases count too. A used place comes back
	// every giveUpEvery, and all do with a success. While none is left, each failure counts as an outage.
	Outage bool
}

// String names the option and its value, for errors.
func (l Limit) String() string {
	if l.Outage {
		return fmt.Sprintf("OutageAfter is %d records", l.Records)
	}
	return fmt.Sprintf("DeadLettersPerMinute is %d", l.Records)
}

// giveUpEvery is how often a suspected outage gives up a record. The records may all be bad, and then nothing else
// would move their partition.
const giveUpEvery = 30 * time.Second

// limiter has the places of a Limit that are in use.
type limiter struct {
	Limit
	returns []time.Time // when each of them comes back, in order
}

// exhausted reports whether no record may be given up now.
func (l *limiter) exhausted(now time.Time) bool {
	back, _ := slices.BinarySearchFunc(l.returns, now.Add(1), time.Time.Compare)
	l.returns = l.returns[back:]
	return l.Records > 0 && len(l.returns) >= l.Records
}

// take uses up a place.
func (l *limiter) take(now time.Time) {
	switch n := len(l.returns); {
	case l.Records == 0:
	case !l.Outage:
		l.returns = append(l.returns, now.Add(time.Minute))
	case n == 0:
		l.returns = append(l.returns, now.Add(giveUpEvery))
	default:
		l.returns = append(l.returns, l.returns[n-1].Add(giveUpEvery))
	}
}
