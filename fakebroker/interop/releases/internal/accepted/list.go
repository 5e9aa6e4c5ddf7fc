package accepted

// Prices has the prices against the last two releases. If a release has any, each heading of its section in upgrading.md
// needs an entry.
var Prices = []Price{{
	Name:      "the outbox of older releases needs JIT off",
	Reason:    "Their insert is costly to plan after a backlog. Only a setting helps a program that is not upgraded.",
	Release:   "v0.6.0",
	Upgrading: "Turn off PostgreSQL's JIT for an older outbox",
}, {
	Name:      "copied workers lack From(Earliest)",
	Reason:    "The examples were wrong, and a copy does not change with them.",
	Release:   "v0.6.0",
	Upgrading: "Check where a copied worker starts",
}, {
	Name:      "SetAside under Transform needs two deploys",
	Reason:    "An older member must not take the list for one whose records have no output.",
	Release:   "v0.6.0",
	Upgrading: "Add `SetAside` to `Session.Transform` in a second deploy",
}, {
	Name:      "rejected output fails its input",
	Reason:    "One record would otherwise end each member of the group, again and again.",
	Release:   "v0.6.0",
	Upgrading: "Output that Kafka rejects becomes a dead letter",
}, {
	Name:      "Transform stops later beside a very slow broker",
	Reason:    "A transaction with a useful number of records cannot miss the slowest leader.",
	Release:   "v0.6.0",
	Upgrading: "Beside a very slow broker, `Session.Transform` takes longer to stop",
}, {
	Name:      "consumers decompress ahead",
	Reason:    "One core limits the rate of a compressed backlog.",
	Release:   "v0.6.0",
	Upgrading: "A compressed backlog takes more cores and memory",
}, {
	Name:      "consumers warn of more delays",
	Reason:    "Those delays had no sign in the log.",
	Release:   "v0.6.0",
	Upgrading: "New warnings about delays",
}, {
	Name:      "OneSender checks deferred constraints early",
	Reason:    "The sender waits for each open COMMIT, and nothing can end one that waits for the lock of a constraint.",
	Release:   "v0.6.0",
	Upgrading: "`OneSender` checks deferred constraints before COMMIT",
}, {
	Name:      "a failed test prints a report",
	Reason:    "What the cluster has refused is often the cause.",
	Release:   "v0.6.0",
	Upgrading: "A failed test prints a report",
}, {
	Name:      "--proto refuses an ambiguous import",
	Reason:    "The wrong file would encode a wrong message in silence.",
	Release:   "v0.6.0",
	Upgrading: "`--proto` refuses an import that may mean two files",
}}
