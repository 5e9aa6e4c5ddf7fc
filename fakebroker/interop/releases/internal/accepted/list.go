package accepted

// Prices has the prices against the last release. Empty it after each release.
var Prices = []Price{}
