// Package replication simulates brokers that replicate partitions with package replica's machines, under faults. It has
// only test files. Read the scripts in testdata first.
//
//	go test -tags explore                                               the scripts and 100 seeds
//	OTTLA_EFFORT=5000 go test -tags explore -run 'Replication$'         a minute or two
//	OTTLA_EFFORT=seed=17 go test -tags explore -run 'Replication$' -v   one seed, with its trace
//
// With the overlay of package mutants, -run Mutants finds each mutant from a known seed. With OTTLA_EFFORT=500 it
// searches that many seeds for each.
//
// A seed has two to five brokers, and one to three partitions with one to four replicas. Its controller follows KRaft's
// rules, with or without eligible leader replicas. Clients produce with acks=all to any broker that believes it leads,
// and fetch from any replica. For half a minute the seed injects some of these faults:
//
//   - packets are lost, late, duplicated or reordered
//   - brokers are partitioned from each other, from the controller or both, in one direction or both
//   - processes die, pause or shut down; power fails; disks are slow; clocks are skewed and drift
//   - metadata arrives late; leaders change, and change back; partitions are reassigned
//   - records are deleted; replicas are throttled
//
// Then the faults end, and within a minute every replica must be in sync and identical. A seed always gives the same
// run, byte for byte.
//
// P1 to P10 of package replica/invariants are checked after every change. Also, no leader may serve records whose
// deletion was confirmed.
//
// Each seed has one of three budgets for data loss. In the first, processes may die anywhere, but the page cache
// survives. In the second, power fails at fewer than min.insync.replicas brokers at a time. In the third, power fails
// anywhere and elections may be unclean. Then records are lost, and only the invariants that allow for that are
// checked.
package replication
