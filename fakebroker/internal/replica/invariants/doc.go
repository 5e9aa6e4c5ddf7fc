// Package invariants holds replication to what it promises. It is an observer that sees every change of every log, every decision of
// the controller and every answer to a client, and says which promise is broken. Simulations call it after each event; a test of
// a whole cluster can, too.
//
//	P1   in a leader epoch the leader's high watermark only grows
//	P2   what was acknowledged to a producer with acks=all is in the log of every later leader
//	P3   what a leader calls committed is on all in-sync replicas that the controller has
//	P4   a leader is in sync
//	P5   every change of a partition has the next partition epoch, and is based on the one before; every leader has a new leader epoch
//	     for itself
//	P6   what two replicas have below their high watermarks is the same, byte for byte
//	P7   the high watermark does not move with fewer in-sync replicas than min.insync.replicas
//	P8   in a log, offsets and leader epochs only rise, and records with the same offset and epoch have the same past
//	P9   what was synced is there after a crash
//	P10  what a consumer has read neither changes nor goes away
//
// Apache Kafka answers producers before anything is synced. So P2, P3, P6 and P10 hold only while few brokers lose what was not
// synced: fewer than min.insync.replicas at a time, until each is in sync again. After unclean elections they do not hold,
// either. Unsafe turns them off.
package invariants
