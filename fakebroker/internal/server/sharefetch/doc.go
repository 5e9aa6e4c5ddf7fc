// Package sharefetch serves ShareFetch and ShareAcknowledge (KIP-932), like Kafka's SharePartitionManager. It keeps the
// share sessions, and the state of each share partition that this broker leads. Package sharepartition decides which
// records a member acquires. The share coordinator stores the state.
//
// An acknowledgement gets its response only after the share coordinator has stored or rejected it.
//
// Each share partition has a mutex, under which nothing waits, and a timer for its acquisition locks. Loading a share
// partition and writing dead letters read logs, so each has a goroutine of its own.
package sharefetch
