// Package queues simulates a share group: its members, the leaders of one partition, and the share coordinator. One
// seed determines the whole run. All code is in test files.
//
//	OTTLA_EFFORT=10000 go test -tags explore ./fakebroker/internal/sim/queues
//	OTTLA_EFFORT=seed=17 go test -tags explore ./fakebroker/internal/sim/queues -run 'TestQueues$'
//
// Messages arrive in any order, late or never. Members crash, stall and acknowledge late. Leaders move, and the old
// ones continue until they are fenced. The coordinator restarts from its log. An administrator alters the start offset.
// Planted bugs prove that the checks can fail.
//
// # Invariants
//
//	S1  A leader gives a record to one member at a time, and accepts acknowledgements only from that member.
//	S2  Each delivery raises the count, up to the limit. A new leader continues with at least the stored count.
//	S3  A record that is stored as acknowledged or archived is never delivered again.
//	S4  Only an administrator moves the start offset back.
//	S5  The coordinator rejects writers with an old leader epoch or state epoch.
//	S6  The start offset passes only records that were accepted, or archived with their dead letter. When faults
//	    end, it reaches the end of the log.
package queues
