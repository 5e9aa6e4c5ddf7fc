// Package replica replicates partitions between brokers. It is the driver of package machine: it applies that package's
// decisions to the logs, and sends its requests to other brokers. Read package machine first. Package invariants lists
// what replication guarantees.
//
//	client ─► Partition.Append ─► storage.Log ◄─ Fetcher ◄─ Fetch ─ leader
//	                │                               │
//	                └──────► machine.Partition ◄────┘
//	                             │
//	                             └─► Options.Changed: the high watermark has moved, or delayed requests must recheck
//
// # Order
//
// A role change waits for all writes to the log, and blocks new ones until it is done. So a batch never gets the epoch
// of a former leader. Mutexes are never held during I/O. The package starts no goroutines: everything runs on the
// caller's goroutine or on a timer's.
//
// To make a broker the leader, call Fetcher.Leave, then Partition.Become. To make it a follower, call Partition.Become,
// then Fetcher.Follow.
//
// Delayed fetches, delayed produces and coordinators belong to the caller, package server, which Options.Changed
// notifies.
package replica
