// Package invariants holds a quorum to what it promises. It is an onlooker who sees every step of every replica, on the disks of all
// nodes at once, and says which promise is broken. Simulations ask it after each event; a test of a whole cluster can, too.
//
//	R1   an epoch has one leader, ever
//	R2   epoch and vote on a disk do not go back, and a vote is given once
//	R3   records with the same offset and epoch have the same past
//	R4   what is committed neither changes nor goes away
//	R5   a new leader has all that is committed
//	R6   the high watermark only grows, and a leader moves it to a record of its own epoch that a majority of the newest
//	     voters has on its disks
//	R7   one change of the voters at a time, of one voter, committed before the next, and after a record of the leader's epoch
//	R8   a checkpoint holds nothing that is not committed, and no leader replaces its log by one
//	R9   state machines that have read up to one offset have the same state
//	R10  the question before an election (Pre-Vote) changes nothing on a disk but a lower epoch
package invariants
