// Package machine decides how partitions are replicated, as Apache Kafka 4.4 has it. It holds no goroutine, no lock, no disk and
// no clock. There are two machines. A Partition is one broker's replica of a partition: who may write and read, what is
// committed, who is in sync. A Fetcher copies partitions from one other broker. Methods are events, with the time; they return
// effects, which the driver carries out in the order of their fields: first what changes a log, then what others may hear of.
//
//	event                              method                   effects
//	new metadata image                 Partition.Become         epoch, watermark
//	                                   Fetcher.Add, Remove      request
//	batch appended                     Partition.Appended       watermark
//	Fetch of a follower                Partition.Fetched        watermark, proposal of an ISR
//	every replica.lag.time.max.ms / 2  Partition.Tick           proposal of an ISR
//	answer to AlterPartition           Partition.Altered        watermark
//	answer of the leader               Fetcher.Answered         writes to logs, then (Written) the next request
//	log changed by a Write             Partition.Replicated     watermark
//	compaction is about to purge       Partition.Purging        how far it may
//
// sim/replication runs whole clusters of both. Its testdata tells stories: read them first.
//
// # The one event
//
// Effects.Watermark means: the high watermark of this partition is now N. Delayed fetches, producers with acks=all and
// coordinators wait for that, and for an offset, never for a count of bytes. Effects.Recheck has them look again because the
// partition has changed otherwise.
//
// # What a log does for it
//
// A driver has one storage.Log for each partition. The machines ask it (type Log), and these effects change it:
//
//	Effects.EpochBegan           AssignEpochStart
//	Effects.Watermark            SetHighWatermark
//	Write.Cut                    TruncateTo, TruncateFullyAndStartAt
//	Write.Records                AppendFetched: offsets, epochs and times stay as they are
//	Write.LogStart               RaiseLogStart, and SyncLogStarts before the next request
//	MayWrite, then Appended      AppendAsLeader
//
// Roles change only between two writes. So the driver asks MayWrite, and compares Write.LeaderEpoch, while it holds the
// partition's place among the writers, not when the request comes in. Before a broker leads, its fetcher has let go of the
// partition. A broker publishes its first image when it has read its own registration: before, it could lead an epoch again that
// it has led in its last life.
//
// # Why it is safe
//
//  1. A follower truncates before it appends. Its Fetch names the epoch of its last record, and the leader answers where the two
//     logs part. The follower's own high watermark decides nothing.
//  2. A leader counts only fetches of its own leader epoch, and of the newest registration of a broker.
//  3. The high watermark is what every replica has that may be in the ISR: the controller's ISR, and the replica that is about to
//     join it, until the controller has answered.
//  4. A replica joins when it has everything below the high watermark, and everything that the leader had when its epoch began.
//     It must have the leader's log start, too.
//  5. A follower that may have missed a tombstone or a transaction marker starts over.
//
// # Map
//
//   - partition.go       Partition: roles, who may read and write, acks=all, the replica to read from
//   - effects.go         what a Partition wants to be done
//   - leader.go          what a leader knows of its followers; the high watermark; Fetch, the leader's side
//   - isr.go             who joins and leaves the ISR; AlterPartition
//   - idle.go            followers whose fetches leave a partition out
//   - fetcher.go         Fetcher: its events and effects, the states of a partition
//   - fetch_request.go   requests and fetch sessions
//   - fetch_answer.go    records, watermarks, truncation
//   - list_offsets.go    where to go on when the leader does not have the offset
//   - compaction.go      how replicas agree although each compacts its own log
//   - options.go         configs; what is asked of the metadata and of a log
//
// # What differs from Apache Kafka
//
// In two cases the high watermark could pass a replica in sync there. When the metadata repeats a state that is known, a proposed
// ISR stays proposed here. When a leader has missed the epoch of another leader, it forgets how far its followers were.
//
// A follower begins a new fetch session when it did not use an answer, and after a truncation. Apache Kafka's goes on, and learns
// the high watermark only after the next write.
//
// A follower tries again sooner after the first errors. So a new partition is copied at once, and not a second later.
//
// A follower starts over when the leader has deleted everything up to the offset where the logs part. Apache Kafka's keeps its old
// records, and stops for good if the leader's log begins inside a batch.
//
// Apache Kafka has none of the rules in compaction.go. It also confirms DeleteRecords while an eligible leader replica is away.
//
// Not here: tiered storage, moving a replica to another log dir, and AlterPartition requests with several partitions, which the
// driver makes of Alterations.
package machine
