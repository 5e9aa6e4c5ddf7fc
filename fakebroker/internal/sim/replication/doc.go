// Package replication runs brokers that copy partitions from each other, by package replica's machines, under everything that can
// go wrong. All of it is test files.
//
//	go test -tags explore ./fakebroker/internal/sim/replication                                    stories and 100 seeds
//	go test -tags explore ./fakebroker/internal/sim/replication -run Replication$ -seeds 5000      that many seeds, a minute or two
//	go test -tags explore ./fakebroker/internal/sim/replication -run Replication$ -seed 17 -v      one again, with what happens in it
//	go test -tags explore ./fakebroker/internal/sim/replication -overlay FILE -run Mutants -v  each mutant; see package mutants. -bank: 500 seeds
//
// A seed has two to five brokers, one to three partitions with one to four replicas, and a controller that decides by KRaft's
// rules, with eligible leader replicas or without. Clients write with acks=all to whoever takes itself for the leader, and read
// anywhere. For half a minute some of these happen: packets are lost, late, doubled and overtake each other; brokers are cut off
// from others, from the controller or both, in one direction or both; processes end, stand still and stop in order; power fails;
// disks are slow; clocks are wrong and go at different speeds; metadata arrives late; leaders change, and change back; partitions
// move; records are deleted; replicas are throttled. Then all that ends, and within a minute every replica is in sync and has the
// same bytes. The same seed takes the same course, byte for byte.
//
// What holds is in package invariants: P1 to P10, after every change. No leader serves records whose deletion was confirmed. Each seed has a budget for what may be lost. Processes may end
// anywhere: the page cache stays. Or power fails, at fewer than min.insync.replicas brokers at a time. Or it fails anywhere, and
// elections may be unclean: then records get lost, and only the promises hold that need no majority.
//
// # Map
//
//	seed_test.go         the seeds, and that the places worth reaching are reached
//	story_test.go        the stories in testdata: read them first
//	bank_test.go         mistakes on purpose, and which promise each breaks
//	world_test.go        who is there, who writes and reads
//	controller_test.go   registrations, elections, AlterPartition, reassignment
//	node_test.go         a broker: the driver of the machines
//	serve_test.go        what it answers to others; fetch sessions, the leader's side
//	delete_test.go       DeleteRecords: it ends, and what it has confirmed does not come back
//	log_test.go          a log in memory, and what a crash leaves of it
//	link_test.go         packets, requests and answers, as bytes
//	fault_test.go        what goes wrong; each seed has some of it
package replication
