// Package machine decides what a replica of the metadata log does: KRaft, as Apache Kafka 4.4 has it. It holds no goroutine, no
// lock, no disk and no clock. An event goes in, with the time; out come Effects, which the driver carries out in their order:
// first what has to be on the disk, then what others may hear of.
//
//	now, Event ─► Machine.Step ─► Effects ─► disk:   Election, Cut, Piece, Append, Flush
//	    ▲         Machine.Deadline: Woke     others: Watermark, Answers, Calls
//	    └────────────────────────────────────────── Written, Fetched
//
// Messages are those of wire/message: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot, DescribeQuorum, AddRaftVoter,
// RemoveRaftVoter, UpdateRaftVoter. sim/quorum/testdata tells stories of whole quorums, with everything that happens in them.
//
// # Roles
//
//	             fetch timeout, or the leader's EndQuorumEpoch
//	 ┌────────────────────────────────────────────────────────┐
//	 │                     ┌── lost: back to the old leader ──┤
//	 │                     ▼                                  ▼
//	Follower ◄──────── a leader ◄──────── Unattached ──► Prospective ──────► Candidate ──────► Leader
//	 ▲                 is heard of         ▲  election       would a majority    a majority       │ no majority fetches,
//	 │                                     │  timeout        vote for me?        votes for me     │ Resign, Stop, no voter
//	 │                                     │                 (Pre-Vote)          (epoch + 1)      ▼ any more
//	 └──────── any role, when it hears of ─┴─ a newer epoch without a leader                   Resigned
//	           the leader of a newer epoch                                                        │ timeout: epoch + 1
//	                                                                                              ▼
//	                                                                                          Unattached
//
// A candidate that loses waits for the rest of its timeout and becomes Prospective again. An observer (no voter) is Unattached or
// Follower only; it may give its vote, because it may be a voter in a newer set than it knows. A voter alone passes through to
// Leader in its first step.
//
// # Map
//
//   - machine.go     Machine: Step, what a start goes on from, who answers which request
//   - state.go       Role, the transitions that there are
//   - event.go, effects.go, disk.go   what goes in, what comes out, and the order of carrying it out
//   - options.go     identity and patience
//   - inspect.go     what may be asked
//   - vote.go        elections: requests, answers, the count
//   - catch_up.go    a static voter that begins with an empty log
//   - begin_quorum_epoch.go, end_quorum_epoch.go   a leader says so, a leader goes
//   - leader.go      what a leader knows of the others; the high watermark; appends
//   - fetch.go       Fetch, the leader's side
//   - follower.go    Fetch, the other side: append, cut, who to ask
//   - write.go       an append that is not on the disk yet, or does not fit there
//   - fetch_snapshot.go   both sides
//   - change.go, add_raft_voter.go, remove_raft_voter.go, update_raft_voter.go   the voters of KIP-853
//   - upgrade.go, auto_join.go   static voters become dynamic ones; an observer asks to become a voter
//   - describe_quorum.go
//   - check.go       what requests have in common
//   - calls.go       requests under way, and what every answer says of the leader
//   - history.go     epochs, voters and checkpoints of the log, without its records
//   - voter.go, checkpoint.go, batch.go   Voters, CheckpointID, record batches
//
// # What differs from Apache Kafka
//
// A leader counts its own copy when it is synced; there it may count before. Followers of one leader wait up to a tenth longer
// than the fetch timeout, each its own while, so that two of them do not stand for election at the same moment. Who heard that
// its leader resigned grants pre-votes at once. A node whose answer brings nothing new is asked again after
// controller.quorum.retry.backoff.ms; there at once. What makes a replica there stop with an error (two leaders in one epoch, a
// leader that lacks committed records) is a warning here, and the replica takes nothing from that leader. A static voter with an
// empty log needs all votes, and gives its own only after it has heard of all logs; there a majority of empty voters elects a leader.
package machine
