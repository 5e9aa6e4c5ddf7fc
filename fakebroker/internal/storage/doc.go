// Package storage keeps partitions on a disk, or in memory, in the files of
// Apache Kafka 4.4: a folder that either of the two has written the other can
// open. It knows offsets, epochs, producers and transactions, but no requests,
// no replicas and no topics beyond their names and ids.
//
// # A log dir
//
//	data/
//	  meta.properties  .lock  .kafka_cleanshutdown        dir_files.go
//	  recovery-point-offset-checkpoint                    checkpoint.go
//	  replication-offset-checkpoint  (high watermarks)
//	  log-start-offset-checkpoint  cleaner-offset-checkpoint
//	  orders-0/
//	    partition.metadata                                dir_files.go
//	    leader-epoch-checkpoint                           checkpoint.go
//	    purged-offset-checkpoint  (not Apache Kafka's)    log_purge.go
//	    00000000000000000000.log                          record batches (wire/record)
//	    00000000000000000000.index                        offset_index.go
//	    00000000000000000000.timeindex                    time_index.go
//	    00000000000000000000.txnindex                     txn_index.go
//	    00000000000000004711.log ...                      the next segment
//	    00000000000000004711.snapshot                     producer_snapshot.go
//	  orders-1.0a1b...-delete/                            a deleted log, about to go
//	  orders-2.0a1b...-future/                            a log on its way here from another log dir
//	  orders-1.0a1b...-stray/                             a log whose topic or replica was gone at a start; stays
//
// # Map
//
//   - manager.go, manager_load.go, manager_tick.go   Manager: log dirs, all logs, timed work
//   - manager_dir.go manager_describe.go    log dirs: identity, failure, which one takes a log; what is in them
//   - manager_move.go log_move.go move_pace.go   a log moves to another log dir
//   - manager_order.go  all logs in order; those that the next tick looks at
//   - manager_retired.go   deleted logs that checkpoint files still list
//   - manager_close.go, log_close.go   a clean stop, with few syncs
//   - manager_stray.go  folders of topics that are gone
//   - log.go            Log: what readers see, slots of writer and flusher
//   - log_open.go, log_recover.go   opening, after a clean stop and after none
//   - log_validate.go, log_validate_records.go   what a leader accepts from a client (pure)
//   - log_append.go, log_roll.go    the one place where a log grows
//   - log_read.go, log_search.go    reads by offset, searches by time
//   - log_flush.go, log_retention.go, log_truncate.go
//   - log_start.go      when a new log start is durable
//   - log_epochs.go     when leader epochs reach their file
//   - log_sleep.go      logs that nobody has used since a clean stop are not open
//   - log_settle.go     why a start costs the same whatever the size of a log
//   - space.go          what a full disk refuses, puts off and leaves out
//   - memory.go         the limit of logs in memory
//   - manager_clean.go  which logs are compacted when
//   - log_clean.go      compaction of a log; what it may use
//   - log_purge.go      how far tombstones and markers are gone, and who may keep them
//   - clean_plan.go     which part of a log is dirty, which segments become one
//   - clean_batch.go, clean_keys.go, clean_transactions.go   what a pass keeps (pure)
//   - clean_pass.go, clean_segment.go, log_swap.go   the driver of a pass; new segments take the place of old ones
//   - preallocate.go    files that are long from the start
//   - segment.go, cursor.go, batch_reader.go
//   - segment_index.go, index_column.go, index_cache.go   the indexes: newest entries in memory, the others in their files
//   - index_damage.go   files beside a log that do not fit it
//   - producer_entry.go, producer_state.go, producer_verification.go   idempotence and transactions (pure)
//   - epoch_cache.go    leader epochs (pure)
//   - the formats, each drawn in its file
//   - dump/             the files in words, for ottla dump-log
//
// # The way of a batch
//
//	AppendAsLeader    validator: checksum, records, times, codec      no lock
//	                  writer's slot: offsets, producer check, a new
//	                  leader epoch goes to its file, roll,
//	                  ONE write to the .log                           slot, no mutex
//	                  publish: log end, indexes, producers, LSO       mutex, memory only
//	Read              take what is published, index, a few headers;
//	                  the bytes go out as slices or as a file region  never copied
//	Flush, Tick       fsync, index files, recovery point              flusher's slot
//	Compact           read keys, write new segments                   cleaner's slot
//	                  rename files                                    flusher's slot too
//
// Indexes reach their files on flush, roll and close, and between them when they
// are large: what was not flushed is scanned again after a crash anyway. What
// was flushed is not: a start reads a few kilobytes of each log.
// What the files beside a log say is held against the log where it is used.
//
// The memory that a log on a disk needs does not grow with it. What is looked up
// in its indexes is read from their files, with a cache of 256 KiB for all logs.
//
// # Promises
//
// An append is visible when it returns and survives the process; it survives a
// power cut once a Flush behind it has returned (flush.messages, flush.ms, or
// the segment was finished). Recovery keeps the longest valid prefix and gives
// the same result when done twice. After an error of the disk nothing in that
// log dir is written any more until it is opened again: what a failed fsync
// leaves is unknown. A full disk is no such error: it refuses batches, which
// may be tried again, and loses nothing.
//
// # Compaction
//
// Every log.cleaner.backoff.ms a Manager looks for logs that are due: more than
// min.cleanable.dirty.ratio of the bytes is new, or a record is older than
// max.compaction.lag.ms. Goroutines, log.cleaner.threads at most, compact the
// dirtiest first. Log.Compact does it at once.
//
// With cleanup.policy=compact a log keeps the last record of each key, and no
// aborted ones. Offsets, sequences and batches stay as they are, with gaps:
// the offset behind a batch comes from its header, never from a count. Work
// begins at the first dirty offset (cleaner-offset-checkpoint) and ends at the
// active segment, the last stable offset or min.compaction.lag.ms. A pass
// reads the keys of the dirty part into a map of fixed size, then writes every
// segment from the first on again. Everything is flushed first, so nothing goes
// because of a record that a power cut could still take. Truncation and
// deletion of the log stop a pass; appends, reads and retention do not wait.
//
// # Histories
//
// history_test.go draws from a seed what happens to a log, crashes and damaged
// files included, and holds it against a model. After each end, also a kill
// between any two calls of the disk, it looks at the folder in the way of Apache
// Kafka, too: the next start may be one of that. Followers copy each compacted
// log, from every offset. Whoever changes this package
// plays many of them; ten thousand take some twenty seconds of one core:
//
//	go test ./fakebroker/internal/storage -run TestHistories -histories 10000
//	go test ./fakebroker/internal/storage -run TestCompactionSurvives -compact-seeds 1000
//
// # Figures
//
//	go test -run MemoryDoesNotGrow -v -stored-mb=2000        the heap with much stored
//	go test -run - -bench 'Lookup|Restart' -stored-mb=2000   a large partition on a disk
//	go test -run - -bench 'CreateThousand|StartWithMany'     many partitions
//
// # Not here
//
// Message formats before magic 2 are not read from a log. Who asks the
// transaction coordinator (KIP-890) is the server; the log only keeps the
// guards.
package storage
