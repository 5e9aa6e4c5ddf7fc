package accepted

// Prices has the prices against the last release. Empty it after each release.
var Prices = []Price{{
	Name:   "a share member with DeadLetter writes its bad jobs",
	Reason: "The release drops them. A producer looks up its leader again for as long as the broker refuses the records.",
	Areas:  []string{"consumer", "typed"}, Measures: []string{"lookups of metadata and coordinators"},
	Needs:     []string{"program=share", "poison=*", "fault1.kind=errors"},
	MostTimes: 12,
}}
