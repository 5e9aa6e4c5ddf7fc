// Package accepted lists the prices: the delays and loads that a change since the last release adds on purpose.
// upgrading.md must explain each. The comparison counts a seed that a price explains, and does not flag it.
//
// A price may excuse only a time, a load or dead letters, and needs a bound or a remedy. Dead letters need a bound. A lost,
// wrong or failed record is a failure: mend it, or see fakebroker/internal/sim/known.
package accepted

import "slices"

const goodDeadLetters = "good records that are dead letters"

// Price is a change that was made on purpose.
type Price struct {
	Name   string
	Reason string

	Areas    []string
	Measures []string // that it makes worse
	Needs    []string // choices without which it cannot show, as in "slow=*"
	Remedy   string   // choices that follow that page's advice, and must cure the measure; empty if there is no cure

	// The bound of a measure is MostTimes the value of the release, plus MostAdded. MostTimes is for a count that grows
	// with the length of the run, and zero means 1. If both are zero, there is no bound.
	MostTimes, MostAdded float64
}

// Covers reports whether the price can explain that a measure is worse.
func (p Price) Covers(area, measure string) bool {
	return slices.Contains(p.Areas, area) && slices.Contains(p.Measures, measure)
}

// Allows reports whether the value now is within the price's bound, if the release has the value before.
func (p Price) Allows(before, now float64) bool {
	return !p.hasBound() || now <= max(p.MostTimes, 1)*before+p.MostAdded
}

func (p Price) hasBound() bool { return p.MostTimes > 0 || p.MostAdded > 0 }
