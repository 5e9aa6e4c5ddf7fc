package groupmember

// For maintainers.
//
//	machine/            decides everything, does nothing: states, both protocols, what each error means
//	internal/assignor/  how a leader distributes partitions (classic protocol)
//	config.go options.go properties.go validate.go lint.go   the configuration
//	member.go           Join, Start; what a program can ask
//	close.go            Close, Shutdown, Leave, Abandon
//	driver.go           carries out what the machine decides: requests, calls, transitions
//	claim.go            who works on which partition, and when a revocation is confirmed
//	generations.go listener.go   lifetimes and callbacks
//	commit.go committed.go offset.go   offsets; the requests are in client/seam/offsets
//	topics.go           metadata: tracking, names of topic ids, patterns
//	heart.go heart_close.go heart_errors.go   the heartbeats of share groups and streams groups: one goroutine
//	share.go            JoinShare
//	streams.go streams_topology.go streams_task.go streams_beat.go   JoinStreams
//	log.go              what the log hears
//	inbox.go            functions in order to one goroutine
//
// Goroutines of a member: one that carries out, one that calls the listener, one that commits, one while the coordinator or a name
// is looked up, one with a pattern (classic). All end with the member. JoinGroup and SyncGroup, which a broker holds back until the
// group has come together, use a connection of the member's own. Heartbeats and commits share the client's Group connection.
