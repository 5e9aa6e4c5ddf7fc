// Package quorum runs quorums of package raft's machine against each other, under everything that can go wrong. All of it is test
// files.
//
//	go test -tags explore ./fakebroker/internal/sim/quorum                                  stories and 40 seeds
//	go test -tags explore ./fakebroker/internal/sim/quorum -run Quorum$ -seeds 3000         that many seeds, some minutes
//	go test -tags explore ./fakebroker/internal/sim/quorum -run Quorum$ -seed 17 -v         one again, with what happens in it
//	go test -tags explore ./fakebroker/internal/sim/quorum -overlay FILE -run Mutants -v  each mutant; see package mutants. -bank: 500 seeds
//
// A seed has one to five voters, static or in the log, and up to two observers; somebody writes all the time. For forty seconds
// some of these happen: packets are lost, late, doubled and overtake each other; nodes are cut off, in one direction or both;
// processes end, in the middle of a step, too, and lose what was not synced; they stand still; disks are slow, full or replaced;
// clocks are wrong and go at different speeds; voters come and go and move; leaders leave office; checkpoints replace logs. Then
// all that ends, and within half a minute everybody has everything. The same seed takes the same course, byte for byte.
//
// What holds is in package invariants: R1 to R10, after every step.
//
// # Map
//
//	seed_test.go    the seeds, and that the places worth reaching are reached
//	growth_test.go  the same while a static quorum becomes dynamic, and observers join by themselves
//	loss_test.go    the same while any subset of the disks is lost
//	story_test.go   the stories in testdata: read them first
//	bank_test.go    mistakes on purpose, and which promise each breaks
//	world_test.go   who is there
//	node_test.go    a process with a replica and a state machine
//	disk_test.go    what it finds again after a crash
//	link_test.go    requests and answers, as bytes
//	fault_test.go   what goes wrong; each seed has some of it
package quorum
