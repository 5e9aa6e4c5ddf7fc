// Package machine makes the decisions of one replica of the metadata log: KRaft, as in Apache Kafka 4.4. It has no
// goroutines, locks, disk or clock. Step takes an event and the time, and returns Effects. The driver applies them in
// order: first the disk writes, then the messages.
//
//	now, Event ─► Machine.Step ─► Effects ─► disk:     Election, Truncate, Piece, Append, Flush
//	    ▲         Machine.Deadline: Woke     messages: Watermark, Replies, Calls
//	    └────────────────────────────────────────── Written, Fetched
//
// The messages are those of wire/message: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot, DescribeQuorum,
// AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter. The scripts in sim/quorum/testdata show whole quorums, step by
// step. A checkpoint is a KRaft snapshot, and a piece is one chunk of it.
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
// A candidate that loses waits for the rest of its timeout and becomes Prospective again. An observer is only ever
// Unattached or Follower. It may still grant a vote, because it may be a voter in a newer voter set than it knows. A
// single voter becomes Leader in its first step.
//
// # Differences from Apache Kafka
//
//   - A leader counts its own copy only after it is synced. Apache Kafka may count it before.
//   - Each follower adds up to a tenth to the fetch timeout, at random, so that two do not start elections together.
//   - A follower whose leader has resigned grants pre-votes at once.
//   - After a response without progress, the next request waits for controller.quorum.retry.backoff.ms.
//   - Two leaders in one epoch, or a leader that lacks committed records, cause a warning, and the replica ignores
//     that leader. Apache Kafka stops with an error.
//   - A static voter with an empty log needs all votes, and votes only when it knows all other logs (catch_up.go).
//     In Apache Kafka a majority of empty voters can elect a leader.
package machine
