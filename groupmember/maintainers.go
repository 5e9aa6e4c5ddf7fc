package groupmember

// For maintainers. Package machine decides and does no I/O; this package carries out its effects. Package
// internal/assignor has the assignors of the classic protocol.
//
// A Member has three goroutines: one carries out effects, one calls the listener, one commits. Others run while the
// coordinator or a topic name is looked up, to remove former members, and to match a pattern (classic). All end with
// the member. JoinGroup and SyncGroup can block for a whole rebalance, so they use a dedicated connection. Heartbeats
// and commits share the client's Group connection.
//
// Members of share groups and streams groups are simpler: each has one goroutine, its heartbeater.
