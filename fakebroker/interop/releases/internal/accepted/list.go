package accepted

// Prices has the prices against the last release. Empty it after each release.
var Prices = []Price{{
	Name:   "a share member sets its start before it joins",
	Reason: "A new group would skip its jobs, and brokers accept a start only while the group has no member.",
	Areas:  []string{"consumer"}, Measures: []string{"seconds of the median delay"},
	Needs:     []string{"program=share", "roundTrip=*"},
	MostAdded: 1,
}, {
	Name:   "a share member keeps the jobs of an outage",
	Reason: "It releases, fetches and renews each failing job, where the release drops a few and leaves the rest unread.",
	Areas:  []string{"consumer"}, Measures: []string{"other requests", "megabytes on the link"},
	Needs:     []string{"program=share", "fault1.kind=database", "fault1.error=plain"},
	MostTimes: 5,
}, {
	Name:   "a share member writes jobs back before it stops",
	Reason: "The broker would drop the jobs that are in their last delivery.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"seconds to stop"},
	Needs:     []string{"program=share", "poison=*", "slow=*"},
	MostAdded: 10,
}}
