package accepted

var consumers = []string{"consumer", "typed", "producer"} // the area producer has the pipes

// Prices has an entry for each heading that upgrading.md has for their releases.
var Prices = []Price{{
	Name:      "members send extra heartbeats",
	Reason:    "A member learns of a rebalance only by a heartbeat, and records wait until then.",
	Release:   "v0.3.0",
	Upgrading: "Consumers send more heartbeats",
	Areas:     consumers,
	Measures:  []string{"heartbeats"},
	MostTimes: 10, MostAdded: 100, // consumer seed 15 has 445 in place of 39
}, {
	Name:      "members send extra heartbeats through a fault of a minute or more",
	Reason:    "Each member may send one a second all that time, while the release sends almost none.",
	Release:   "v0.3.0",
	Upgrading: "Consumers send more heartbeats",
	Areas:     consumers,
	Measures:  []string{"heartbeats"},
	Needs:     []string{"fault?.for=*m*"},
	MostTimes: 10, MostAdded: 1000, // with four members and four minutes of silence, 1,211 in place of 40
}, {
	Name:      "Do waits for another Do",
	Reason:    "With another ctx, a nested call cannot be told from that of another goroutine.",
	Release:   "v0.3.0",
	Upgrading: "Pass the callback's context to a nested `Do`",
}, {
	Name:      "a late request makes the client ask who leads",
	Reason:    "A silent broker closes no connection, and the cluster replaces it long before a request times out.",
	Release:   "v0.3.0",
	Upgrading: "Clients send more Metadata requests in an outage",
	Areas:     consumers,
	Measures:  []string{"lookups of metadata and coordinators"},
	MostTimes: 3, MostAdded: 300, // with four minutes of silence, 224 in place of 44
}, {
	Name:      "the client asks a seed if all its brokers are late",
	Reason:    "The seed's address may lead to another broker. Each such lookup has a connection of its own.",
	Release:   "v0.3.0",
	Upgrading: "Clients send more Metadata requests in an outage",
	Areas:     consumers,
	Measures:  []string{"connections"},
	Needs:     []string{"slow=*"},
	MostTimes: 3, MostAdded: 100, // typed seed 20372 has 81 in place of 7
}, {
	Name:      "consumers pass on the retries of other topics",
	Reason:    "Otherwise a handler gets records that it was not written for.",
	Release:   "v0.3.0",
	Upgrading: "Do not share retry topics between different subscriptions",
}, {
	Name:      "a rebalance waits for evenly used keys again",
	Reason:    "Keys drift apart in a backlog, and the next owner would repeat all that is ahead of the slowest one.",
	Release:   "v0.3.0",
	Upgrading: "A rebalance pauses longer, and repeats less",
	Areas:     []string{"consumer", "typed"},
	Measures:  []string{"seconds of the longest delay"},
	Remedy:    "DrainTimeout=5s,new.DrainTimeout=5s",
}, {
	Name:      "the workers of a share group sit out backoffs while no record succeeds",
	Reason:    "Without a limit on dead letters, an outage would otherwise use up the deliveries of all records.",
	Release:   "v0.3.0",
	Upgrading: "Bad records slow a share group down",
}, {
	Name:      "a classic group that grows rebalances more often",
	Reason:    "Members learn of a rebalance sooner, so fewer new members share one.",
	Release:   "v0.3.0",
	Upgrading: "Groups rebalance sooner",
}, {
	Name:      "the recipe for panics returns a plain error",
	Reason:    "With Permanent, a bad deploy moves the whole topic to the dead-letter topic. Copies of the old recipe work as before.",
	Release:   "v0.3.0",
	Upgrading: "Replace your copy of the middleware for panics",
}, {
	Name: "in a backlog, a partition keeps its order on its way to a new key",
	Reason: "A slow clock and a slow producer leave the same log, so only one of them can be right. The order of the " +
		"partition is what a live run gives. The wrong results with a slow producer are a known failure, not a price.",
	Release:   "v0.3.0",
	Upgrading: "Set `Grace` if a stream has a slow producer",
}, {
	Name: "a stream waits less for the sorting of derived tables",
	Reason: "That wait also ended transactions early. The first result and the median now come sooner, but the last one " +
		"waits for each commit, as in seed 20009.",
	Release:   "v0.3.0",
	Upgrading: "A long `CommitEvery` delays the last results of a stream",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds from the end of the input to the last result"},
	Needs:     []string{"commit-every=*"},
	Remedy:    "commit-every=100ms",
}, {
	Name: "partitions move sooner to a new member",
	Reason: "In consumer seed 725 that pause takes 1.5 s in place of 4.3 s. But it comes before a short backlog is done, " +
		"so more records meet it.",
	Release:   "v0.3.0",
	Upgrading: "Groups rebalance sooner",
	Areas:     []string{"consumer", "typed"},
	Measures:  []string{"seconds of the median delay"},
	Needs:     []string{"pods=*", "history=*", "roundTrip=*"},
	MostAdded: 2.5,
}, {
	Name: "a stream's tasks move sooner to a new instance",
	Reason: "Each move pauses sorted results. In seed 424 two of them come before a short backlog is done, where the " +
		"release has them after its last result.",
	Release:   "v0.3.0",
	Upgrading: "Groups rebalance sooner",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds of the median delay", "seconds until the first result"},
	Needs:     []string{"stagger=*"},
	MostAdded: 4,
	Remedy:    "stagger=0s",
}, {
	Name: "a stream restarts its workers sooner for added partitions",
	Reason: "Otherwise their first records miss their turn. In seed 362 the restart meets " +
		"group.initial.rebalance.delay.ms, which the broker then extends.",
	Release:   "v0.3.0",
	Upgrading: "Groups rebalance sooner",
	Areas:     []string{"streams"},
	Measures:  []string{"seconds of the median delay", "seconds until the first result"},
	Needs:     []string{"classic=true", "incident?=add-partitions"},
	MostAdded: 4,
}, {
	Name: "the registry's subjects make other types foreign",
	Reason: "A reader of a rare type must not wait. A wrong program looks the same if the registry has one of its " +
		"types for the topic, or under a subject that names no topic.",
	Release:   "v0.3.0",
	Upgrading: "Check the topics and type names of typed consumers",
}, {
	Name:      "a Serde lists the registry's subjects while another type waits",
	Reason:    "The program's type may be registered at any time, and that ends the wait.",
	Release:   "v0.3.0",
	Upgrading: "Typed consumers send more requests",
	Areas:     []string{"typed"},
	Measures:  []string{"requests to the registry"},
	Needs:     []string{"types.*"},
	MostAdded: 600, // two members that wait have 291 in place of 2, and a scenario has up to four
}, {
	Name: "a consumer keeps fetching while a record waits for its schema",
	Reason: "The other records go on, and a loop fetches the misfit again for each try. Seeds 20109, 20147 and 20349 " +
		"show the cost.",
	Release:   "v0.3.0",
	Upgrading: "Typed consumers send more requests",
	Areas:     []string{"typed"},
	Measures:  []string{"other requests", "megabytes on the link"},
	Remedy:    "reader.version=2,types.otherTopics=same,garbage=0",
}, {
	Name:      "a table does not wait for a misfit",
	Reason:    "A newer record may replace it, and a table that waits never loads. The wait table reports the missing row.",
	Release:   "v0.3.0",
	Upgrading: "Check `Table.Err`",
}, {
	Name:      "a misfit has a cause of its own",
	Reason:    "It is no outage. The released rules take each cause that they do not know for a fault of the cluster.",
	Release:   "v0.3.0",
	Upgrading: "Copy the alert rules again",
}, {
	Name:      "the command reads with the registry of its brokers' source",
	Reason:    "The registry of another cluster decodes the same ids as other types.",
	Release:   "v0.3.0",
	Upgrading: "Name the command's registry with `-r`",
}, {
	Name:      "a copy with new partitions merges the old ones",
	Reason:    "Otherwise a key that was in two partitions can end with its old value.",
	Release:   "v0.3.0",
	Upgrading: "`ottla copy --repartition` is slower",
}, {
	Name:      "wrong rows of a stream stay wrong",
	Reason:    "An upgrade computes no state again.",
	Release:   "v0.3.0",
	Upgrading: "Reset a stream application that has wrong rows",
}, {
	Name:      "the recipe for a shutdown has one deadline",
	Reason:    "Copies of the old recipe work as before.",
	Release:   "v0.3.0",
	Upgrading: "Replace your copy of the graceful shutdown",
}, {
	Name:      "the client reports its real version",
	Reason:    "Every release reported 0.1.0.",
	Release:   "v0.3.0",
	Upgrading: "Correct dashboards that match the client's version",
}, {
	Name:      "a producer leaves an unresponsive broker sooner",
	Reason:    "The cluster replaces it long before a request times out.",
	Release:   "v0.3.0",
	Upgrading: "Turn idempotence on",
}, {
	Name:      "consumers restore the offsets of transactions",
	Reason:    "A late commit could undo one, and repeat its records.",
	Release:   "v0.3.0",
	Upgrading: "Consumers protect the offsets of transactions",
}, {
	Name:      "a client refuses another cluster",
	Reason:    "It would write to topics that only have the same names.",
	Release:   "v0.3.0",
	Upgrading: "A producer stops at a different cluster",
}}
