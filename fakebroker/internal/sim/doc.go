// Package sim simulates consumer groups: the SDK's member machines run against the group coordinator's. A run uses one
// goroutine, an event heap for time, and named random streams from one seed. The same seed gives the same run, byte for
// byte. All code is in test files, so that only tests import the SDK's machines.
//
//	go test -tags explore                                              a sample, and seeds that found bugs
//	OTTLA_EFFORT=1000 go test -tags explore -run TestChurn             that many seeds for each fleet
//	OTTLA_EFFORT=seed=17 go test -tags explore -run Churn/consumer -v  one run, traced
//
// A run has two brokers that share one log of __consumer_offsets. Each seed enables some faults: delayed, broken and
// one-way connections, late requests, crashes and coordinator moves. Topics grow, are deleted and return. Messages are
// encoded as real bytes.
//
// Packages transactions and queues simulate transactions and share groups. Package clockwork has the parts that
// simulations share. Package sweep gives a whole broker mistaken requests and configs.
//
// # Invariants
//
//	G1  One current member owns a partition: until it confirms the revocation, or within a classic generation.
//	G2  A committed offset never decreases and never passes an unprocessed record.
//	G4  Generations and epochs only grow, and no member is ahead of its group.
//	G5  When faults end, the group is stable within twice the session timeout plus the rebalance timeout.
//	G6  A coordinator's state equals the replay of its log.
//
// Every record is processed at least once. It is processed twice only if its owner lost the partition, crashed, or gave
// it up before it had finished.
package sim
