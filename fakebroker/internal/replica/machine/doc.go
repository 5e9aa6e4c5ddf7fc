// Package machine decides how partitions are replicated, as in Apache Kafka 4.4. It has no goroutines, locks, disk or
// clock.
//
// There are two state machines. A Partition is one broker's replica of a partition: it decides who may read and write,
// what is committed, and which replicas are in sync. A Fetcher fetches partitions from one leader. Each method is an
// event and takes the current time. It returns effects, which the driver applies in the order of their fields: first
// changes of a log, then notifications.
//
//	event                              method                   effects
//	new metadata image                 Partition.Become         epoch, high watermark
//	                                   Fetcher.Add, Remove      request
//	batch appended                     Partition.Appended       high watermark
//	Fetch from a follower              Partition.Fetched        high watermark, ISR proposal
//	every replica.lag.time.max.ms / 2  Partition.Tick           ISR proposal
//	AlterPartition response            Partition.Altered        high watermark
//	response from the leader           Fetcher.Responded        log writes; after Written, the next request
//	log changed by a Write             Partition.Replicated     high watermark
//	compaction is about to purge       Partition.Purging        how far it may purge
//
// sim/replication runs whole clusters of both machines. Read the scripts in its testdata first.
//
// # Waiting for the high watermark
//
// Effects.Watermark announces a partition's new high watermark. Delayed fetches, produces with acks=all and
// coordinators wait for it to reach an offset, never a number of bytes. Effects.Recheck wakes them for any other change
// of the partition.
//
// # The driver's duties
//
// The driver has one storage.Log for each partition. The machines read it through the interface Log, and these effects
// change it:
//
//	Effects.EpochBegan           AssignEpochStart
//	Effects.Watermark            SetHighWatermark
//	Write.Truncation             TruncateTo, TruncateFullyAndStartAt
//	Write.Records                AppendFetched: offsets, epochs and timestamps are kept
//	Write.LogStart               RaiseLogStart, and SyncLogStarts before the next request
//	MayWrite, then Appended      AppendAsLeader
//
// The role must not change during a write. So the driver calls MayWrite, and compares Write.LeaderEpoch, when the write
// starts and not when the request arrives. It removes a partition from its fetcher before the broker becomes its
// leader. A broker publishes its first metadata image only after it has read its own registration. Otherwise it could
// lead an epoch again that it led before its restart.
//
// # Why it is safe
//
//  1. A follower truncates before it appends. Its Fetch has the epoch of its last record, and the leader responds with
//     the point where the logs diverge. The follower's own high watermark plays no part.
//  2. A leader counts only fetches of its own leader epoch, and of a broker's newest registration.
//  3. The high watermark is the lowest log end of all replicas that may be in the ISR: the controller's ISR, and a
//     replica whose addition is pending.
//  4. A replica joins the ISR when it has everything below the high watermark, and everything that the leader had at
//     the start of its epoch. It must also have the leader's log start offset.
//  5. A follower that may have missed a tombstone or a transaction marker starts over (compaction.go).
//
// # Differences from Apache Kafka
//
// In two cases Apache Kafka's high watermark can pass an in-sync replica. Here a proposed ISR stays pending when the
// metadata repeats a known state. And a leader that has missed another leader's epoch forgets its followers' offsets.
//
// A follower that has caught up joins the ISR only after it has adopted the leader's log start offset, which takes one
// more fetch. A follower that left the ISR and was unfenced holds back the high watermark only after it has fetched
// again. Apache Kafka waits for neither fetch.
//
// A follower starts a new fetch session after it has discarded a response, and after a truncation. Apache Kafka's
// follower keeps the session, and learns the high watermark only after the next write.
//
// A follower retries sooner after the first errors. So a new partition is replicated at once, not a second later.
//
// A follower starts over when the leader has deleted everything up to the diverging offset. Apache Kafka's follower
// keeps its old records, and stops for good if the leader's log begins inside a batch.
//
// Apache Kafka has none of the rules in compaction.go. It also completes DeleteRecords while an eligible leader replica
// is down.
//
// This package has no tiered storage. Moves between log dirs are in package storage, and the driver batches several
// partitions into one AlterPartition request.
package machine
