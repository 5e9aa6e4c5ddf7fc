package accepted

// Prices has the prices against the last two releases. If a release has any, each heading of its section in upgrading.md
// needs an entry.
var Prices = []Price{}
