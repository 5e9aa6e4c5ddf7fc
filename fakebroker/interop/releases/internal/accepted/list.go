package accepted

// Prices has the prices against the last release. Empty it after each release.
var Prices = []Price{{
	Name: "ten records pass before the breaker opens",
	Reason: "With whole batches, or with few attempts, the first ten failures of an outage have no attempts left. " +
		"Each process then writes those dead letters on top of the ten of its first minute.",
	Areas: []string{"producer", "consumer", "typed"}, Measures: []string{goodDeadLetters},
	Needs:     []string{"fault?.kind=database", "fault?.error=plain"},
	MostTimes: 2,
}, {
	Name:   "a share member's worker waits for its dead letter",
	Reason: "Without DeadLetter, the release drops a job at once after Permanent. Now the member must write its dead letter first.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"seconds of the longest delay", "seconds of the median delay"},
	Needs:  []string{"program=share", "poison=*", "slow=*"},
	Remedy: "Concurrency=64",
}}
