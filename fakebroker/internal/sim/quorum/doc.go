// Package quorum simulates whole quorums of package raft's machine under faults. It has only test files. Read the
// scripts in testdata first.
//
//	go test -tags explore ./fakebroker/internal/sim/quorum                             the scripts and 40 seeds
//	go test -tags explore ./fakebroker/internal/sim/quorum -run Quorum$ -seeds 3000    more seeds, some minutes
//	go test -tags explore ./fakebroker/internal/sim/quorum -run Quorum$ -seed 17 -v    one seed, with its trace
//
// With the overlay of package mutants, -run Mutants finds each mutant from a known seed, and -bank searches 500 seeds
// for it.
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
