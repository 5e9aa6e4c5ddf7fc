// Package queues runs the machines of a share group against each other: the loans of members, the leaders of one partition, and the
// share coordinator. One seed decides everything. All of it is test files.
//
//	go test -tags explore ./fakebroker/internal/sim/queues -seeds 10000
//	go test -tags explore ./fakebroker/internal/sim/queues -run 'TestQueues$' -seed 17
//
// Messages arrive in any order, late or never. Members crash, stall and answer late. Leaders move, and the old ones go on until
// they are fenced. The coordinator restarts from its log. An administrator moves the start.
//
// # What holds
//
//   - S1: a leader gives a record to one member at a time, and takes answers only from that member.
//   - S2: each delivery counts one more, up to the limit. A new leader goes on with at least the count that was stored.
//   - S3: a record that is stored as acknowledged or archived is never delivered again.
//   - S4: the start offset goes back only when an administrator says so.
//   - S5: the coordinator refuses writers with an old leader epoch or state epoch.
//   - S6: the start offset passes only records that were accepted or given up, the latter with their dead letter. When faults end, it
//     reaches the end.
//
// # Map
//
//	world_test.go    the seeds, the faults, the coordinator, and mistakes that the checks must find
//	leader_test.go   a leader with its driver
//	member_test.go   a member
package queues
