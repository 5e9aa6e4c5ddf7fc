// Package logpeer is a small fake cluster for the consumer's tests. It has partitions in memory, strict fetch sessions,
// leader epochs, transactions, and faults on request. It serves only Metadata, Fetch, ListOffsets and
// OffsetForLeaderEpoch.
package logpeer
