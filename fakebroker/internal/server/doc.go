// Package server is the broker: it answers requests out of partitions and the metadata image. It also has the controller listener:
// ControllerServer, which takes requests in the same way, and answers out of the controller, the quorum and the image. Package node
// joins both to a cluster.
//
// # The way of a request
//
//	network.Front ── frame ──> base.Handle          serve.go     header, session, version, body, fault rules
//	                             │
//	                             v
//	                           gate                gates.go     with an authorizer: may the client do this?
//	                             │
//	                             v
//	                          handler              table.go     one file per API; table_controller.go at controllers
//	                             │
//	     ┌───────────────┬───────┴───────┬─────────────────┐
//	     v               v               v                 v
//	 image (read)   partition.log    purgatory         Controller.Submit
//	 metadata.go    produce.go       fetch.go waits,   create_topics ...: proposals
//	 describe_*.go  list_offsets.go  produce.go waits      │ records committed, applied
//	                                     │                 v
//	                                     │            ApplyImage      apply.go: configs, partitions, image
//	                                     v                 │
//	                          Request.Respond  <───────────┘
//	                             │
//	network.Conn  <── encodes and writes
//
// # Who runs what
//
//   - A connection's goroutine (network.Conn) runs Handle and the handler, holding one of num.io.threads slots, and
//     encodes and writes the answer. It owns the session and the request.
//
//   - The controller's driver has one goroutine; ApplyImage and the done functions of Submit run on it.
//
//   - The group coordinators have one goroutine (package coordinator), the transaction coordinators another, the share
//     coordinators a third; their answers leave from it. Each transaction that is being ended has one more until its markers are written.
//
//   - A Produce request that opens a transaction in a partition has a goroutine of its own from then on: it waits for the
//     transaction coordinator and appends (transactional.go).
//
//   - The state of a partition in a share group is guarded by its shareLeader's lock, and a timer ends locks. Loading it and
//     writing dead letters have a goroutine each, for they read logs.
//
//   - keepUp (upkeep.go) runs the storage manager's periodic work, on one goroutine for each log dir.
//
//   - A request that a fault rule lets come after its connection has a goroutine of its own (late.go); so has a hook of a
//     rule, which may stop the broker (inject.go, serve.go).
//
//   - Timers of purgatory and fault rules only wake connections.
//
//   - Fetchers have no goroutine: the answers of other brokers bring one, which writes to the logs (package replica).
//
//   - replication.watch looks for replicas that lag.
//
// Handlers share the partition table (a lock for looking up), partitions (package replica has a lock for each; the log has
// its own order of appends), the fetch sessions and the purgatories. Nothing holds a mutex across a disk call or a wait.
//
// # Map
//
//   - base.go                                what brokers and controllers have in common: the way of a request
//   - controller_server.go controller_configs.go   the controller listener; configs that are altered there
//   - tools.go                               a controller listener for clients only
//   - quorum.go                              the quorum's requests: to this node's replica, and from it to the others
//   - broker.go open.go apply.go upkeep.go   the Broker, its start and stop, how it follows the image
//   - registration.go                        how it joins the cluster, and leaves
//   - request.go serve.go session.go answer.go   a request, its connection, its answer
//   - sasl.go login.go expire_logins.go      logins, and how long they count; package security has the mechanisms
//   - delegation_tokens.go                   who may have, renew, end and see delegation tokens
//   - guard.go gates.go                      what each API asks the authorizer, and what is answered to a no:
//   - gate_topics.go gate_records.go gate_groups.go gate_shares.go gate_streams.go gate_transactions.go gate_cluster.go   likewise, by noun
//   - quotas.go connections.go               what clients use, and how long they have to be silent; how fast they may connect
//   - table.go table_*.go                    which APIs there are
//   - partition.go topic_config.go leader.go topics and partitions of this broker
//   - replication.go                         replicas: their roles, who copies them, what is woken when they change
//   - throttle.go                            how fast replicas may catch up
//   - log_dirs.go                            log dirs that fail, and who is in which
//   - unmade.go                              partitions whose logs the disk had no room for
//   - compaction.go                          the log.cleaner configs; segments, compaction and retention on demand
//   - produce.go, fetch.go ...               one file per API
//   - repeated.go authorized.go              what several requests have in common: names named twice, operations
//   - broker_loggers.go                      loggers have configs, too: their levels
//   - alter_resources.go                     what the broker refuses itself of a request that alters configs
//   - fetch_session.go fetch_answer.go       KIP-227, and records that are never copied
//   - fetch_watch.go                         which partitions of a session are read
//   - fetch_wait.go                          a fetch in purgatory
//   - coordinators.go coordinator_log.go     coordinators of either kind: who leads what, their log, waits
//   - groups.go group_failed.go              the group coordinators, and what tests ask of them
//   - shares.go share_remote.go              the share coordinators: how they are asked, here and at other brokers
//   - share_leaders.go share_session.go      what share groups read here: partitions with their state, and who reads them
//   - share_read.go share_inspect.go share_failed.go   what a fetch acquires; what tests see; answers for fault rules
//   - share_settings.go share_dead_letters.go share_letter_topic.go   the configs of share groups; what becomes of records that are given up
//   - transactions.go producer_ids.go        the transaction coordinators, likewise, and where their ids come from
//   - transaction_markers.go                 from decided to complete: the end markers
//   - marker_outbox.go brokers.go            markers for other brokers; how those are asked at all
//   - transaction_failed.go                  answers about transactions that failed as a whole
//   - transactional.go                       transactional batches: who is asked before they are appended
//   - write_txn_markers.go txn_offset_commit.go   how a partition's part of a transaction ends; offsets in one
//   - controller.go failed_change.go propose.go   what is asked of the controller, and the answer when there is none
//   - internal_topics.go streams_topics.go   topics that the broker needs itself; those of streams applications
//   - inject.go request_names.go late.go     fault rules: what strikes, by which names, and what comes after its connection
//   - telemetry.go                           metrics that clients push; package telemetry decides about them
//   - reached.go                             which host a client is told
//   - report.go traffic.go load.go           all metrics, as a page for Prometheus
//   - hanging.go await.go metrics.go         faults, waits and counts, for the public face
package server
