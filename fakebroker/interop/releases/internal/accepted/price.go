// Package accepted lists the known differences from the releases, by cause. Each is a regression or an accepted price.
//
// The comparison runs the scenario of each open regression, and says whether it still shows. When it is mended, set
// Mended. From then on, the tests of package scenario hold its measure at AtMost, without a release or git.
//
// A price is a change that users must know of, and has a row in upgrading.md. Accept one only if no lost, wrong or
// failed record is part of it. The comparison prints one line for a seed that a price explains, and does not flag it.
package accepted

import "slices"

// Regression is a way in which a program works worse than with a release.
type Regression struct {
	Cause   string
	Mended  bool
	Release string // which gets it right
	Area    string
	Seed    uint64
	Only    string // the choices, as the comparison prints them
	Measure string
	AtMost  float64 // for a correct SDK; leave room for luck

	// Needs is set for a frequent regression: a choice without which it cannot show, as in "step?.takes=*". While
	// the regression is open, the comparison prints one line for a seed that is worse only with that choice.
	Needs string
}

// IsOpen reports whether the regression can show in an area, beside a release.
func (r Regression) IsOpen(release, area string) bool {
	return !r.Mended && r.Release == release && r.Area == area
}

// Price is a change that was made on purpose.
type Price struct {
	Name      string
	Reason    string
	Release   string // the last one without it
	Upgrading string // how its row in upgrading.md begins

	Areas     []string
	Measures  []string // that it makes worse; none if no scenario measures it
	Needs     []string // choices without which it cannot show, as in "slow=*"
	MostAdded float64  // to a measure, beyond the value of the release; zero for no limit
	Remedy    string   // choices that follow the row's advice, and must cure the measure; empty if there is no cure
}

// Covers reports whether the price can explain that a measure is worse than with a release: its own, or an earlier one.
func (p Price) Covers(release, area, measure string) bool {
	return p.Release >= release && slices.Contains(p.Areas, area) && slices.Contains(p.Measures, measure)
}
