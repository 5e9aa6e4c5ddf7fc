// Package invariants checks the guarantees of replication. A Checker is given every change of every log, every decision
// of the controller and every response to a client, and reports the invariant that is violated. Simulations call it
// after each event, and so can a test of a whole cluster.
//
//	P1   within a leader epoch, the leader's high watermark only grows
//	P2   records acknowledged with acks=all are in the log of every later leader
//	P3   committed records are on every replica in the controller's ISR
//	P4   the leader is in the ISR
//	P5   every change of a partition is based on the previous one and has the next partition epoch; every leader
//	     has a new leader epoch to itself
//	P6   two replicas are identical below their high watermarks, byte for byte
//	P7   the high watermark does not move with fewer in-sync replicas than min.insync.replicas
//	P8   in a log, offsets and leader epochs only rise; logs that share an offset and its epoch are identical below it
//	P9   synced records survive a crash
//	P10  records that a consumer has read never change or disappear
//
// Apache Kafka acknowledges records before they are synced. So P2, P3, P6 and P10 hold only while fewer than
// min.insync.replicas brokers have lost unsynced data and are not in sync again. They also do not hold after unclean
// elections. Checker.Unsafe turns them off.
package invariants
