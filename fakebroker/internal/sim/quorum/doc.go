// Package quorum simulates whole quorums of package raft's machine under faults. It has only test files. Read the
// scripts in testdata first.
//
//	go test -tags explore                                          the scripts and 40 seeds
//	OTTLA_EFFORT=3000 go test -tags explore -run 'Quorum$'         more seeds, some minutes
//	OTTLA_EFFORT=seed=17 go test -tags explore -run 'Quorum$' -v   one seed, with its trace
//
// With the overlay of package mutants, -run Mutants finds each mutant from a known seed. With OTTLA_EFFORT=500 it
// searches that many seeds for each.
//
// A seed has one to five voters, static or dynamic, up to two observers, and a constant write load. For forty seconds
// it injects some of these faults:
//
//   - packets are lost, late, duplicated or reordered; nodes are partitioned, in one direction or both
//   - processes pause, or die, even in the middle of a step, and lose unsynced data
//   - disks are slow, full or replaced; clocks are skewed and drift
//   - voters are added, removed or moved; leaders resign; snapshots replace logs
//
// Then the faults end, and every replica must catch up within half a minute. A seed always gives the same run, byte for
// byte. Further tests do the same while a static quorum becomes dynamic and observers join, and while any subset of the
// disks is lost.
//
// R1 to R10 of package raft/invariants are checked after every step.
package quorum
