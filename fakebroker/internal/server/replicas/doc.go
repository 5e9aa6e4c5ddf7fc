// Package replicas owns the partitions of a broker, like Kafka's ReplicaManager. It creates and deletes their logs as
// the metadata says, starts replication, handles failed log dirs, and holds the operations that wait for a partition.
// Package replica decides who may read and write, and what is committed. This package does not know the coordinators.
//
// # Invariants
//
// A Topic's list of partitions never changes once it is visible: a copy replaces the Topic. So a handler takes a lock
// only to look up a topic.
//
// Manager.Changed is the one event that wakes delayed fetches, delayed produces and coordinators. Call it after each
// change of a log that did not go through replica.Partition.
//
// # Goroutines
//
//   - The metadata driver's goroutine calls Apply. Only it touches the fetchers and creates partitions.
//   - Each log dir has one goroutine for retention, flushes and checkpoints.
//   - One goroutine removes lagging followers from the in-sync replicas. A single node has none.
//   - Fetchers have no goroutine of their own. They append in the callback of each Fetch response.
package replicas
