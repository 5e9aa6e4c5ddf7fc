// Package accepted lists the prices: the changes since a release that were made on purpose, and that users must know
// of. Each has a heading in upgrading.md. The comparison counts a seed that a price explains, and does not flag it.
//
// A price may excuse only a time or a load, and needs a bound or a remedy. A lost, wrong or failed record is a failure:
// mend it, or see fakebroker/internal/sim/known.
package accepted

import "slices"

// Price is a change that was made on purpose.
type Price struct {
	Name      string
	Reason    string
	Release   string // the last one without it
	Upgrading string // its heading in upgrading.md

	Areas    []string
	Measures []string // that it makes worse; none if it excuses nothing
	Needs    []string // choices without which it cannot show, as in "slow=*"
	Remedy   string   // choices that follow that page's advice, and must cure the measure; empty if there is no cure

	// The bound of a measure is MostTimes the value of the release, plus MostAdded. MostTimes is for a count that grows
	// with the length of the run, and zero means 1. If both are zero, there is no bound.
	MostTimes, MostAdded float64
}

// Covers reports whether the price can explain that a measure is worse than with a release: its own, or an earlier one.
func (p Price) Covers(release, area, measure string) bool {
	return p.Release >= release && slices.Contains(p.Areas, area) && slices.Contains(p.Measures, measure)
}

// Allows reports whether the value now is within the price's bound, if the release has the value before.
func (p Price) Allows(before, now float64) bool {
	return !p.hasBound() || now <= max(p.MostTimes, 1)*before+p.MostAdded
}

func (p Price) hasBound() bool { return p.MostTimes > 0 || p.MostAdded > 0 }
