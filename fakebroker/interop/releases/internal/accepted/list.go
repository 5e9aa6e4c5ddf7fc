package accepted

// Prices has the prices against the last release. Empty it after each release.
var Prices = []Price{{
	Name:   "a share member with DeadLetter writes its bad jobs",
	Reason: "The release drops them. A producer looks up its leader again for as long as the broker refuses the records.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"lookups of metadata and coordinators"},
	Needs:     []string{"program=share", "poison=*", "fault1.kind=errors"},
	MostTimes: 12,
}, {
	Name:   "a share member's worker waits for its dead letter",
	Reason: "The release drops the job at once. A job may be accepted only when its dead letter is written.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"seconds of the longest delay", "seconds of the median delay"},
	Needs:  []string{"program=share", "poison=*", "slow=*"},
	Remedy: "Concurrency=64",
}, {
	Name:   "a share member's stop waits for its dead letters",
	Reason: "The release drops the job at once.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"seconds to stop"},
	Needs:     []string{"program=share", "poison=*", "slow=*"},
	MostAdded: 10,
}, {
	Name:   "a stop beside a failed record commits its list",
	Reason: "The release has no new offset to commit then, and its next owner repeats the finished records.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"seconds to stop"},
	Needs:     []string{"poison=*", "slow=*"},
	MostAdded: 15,
}}
