// Package replica replicates partitions between brokers. It carries out what package machine decides, with the logs of package
// storage and requests to other brokers.
//
//	client ─► Partition.Append ─► storage.Log ◄─ Fetcher ◄─ Fetch ─ leader
//	                │                               │
//	                └──────► machine.Partition ◄────┘
//	                             │
//	                             └─► Options.Changed: the high watermark has moved, or something else that others wait for
//
// # Map
//
//   - machine/       what is decided. Begin there
//   - invariants/    what replication promises (P1 to P10), and an observer that checks it
//   - partition.go   Partition: a machine with its log; who may write while the role changes
//   - follow.go      what a follower does to its log, and when it warns
//   - watch.go       fetch sessions that read a partition only after a change
//   - fetcher.go     Fetcher: a machine that copies partitions from one broker, with its timer
//   - alter_partition.go   Alterations: proposed ISRs on their way to the controller
//
// # Order
//
// A change of role waits until everybody has finished writing to the log, and nobody begins before the change is over. So a batch
// never gets the epoch of a leader that is none any more. Locks are held for work in memory only.
//
// To make a broker lead, call Fetcher.Leave, then Partition.Become. To make it follow, call Partition.Become, then Fetcher.Follow.
//
// Delayed fetches, producers that wait, and coordinators are the caller's (Options.Changed). Package server does all of it.
package replica
