// Package claims keeps the partitions of a consumer with a group.id: who owns them, where they start, when they are
// drained, and what is committed. It drives machine.Claim, and knows no input record.
//
//   - A Claim is a partition from its assignment until its revocation or loss. Its Tracker knows what is done.
//   - A record is delivered when the application gets it, in progress until it is done, and done when it may be
//     committed.
//   - To drain a claim is to stop delivering its records, and to wait for those in progress.
//   - A Pump gives the claims trackers of its own. Without one, loops read straight from the reader.
//   - Under a Transform, each claim holds the output of its records (Held), and a sender commits it with their offsets.
//
// A Group has these parts:
//
//	membership     joins the group, and replaces the member after an error; standalone stands in for it with Assign
//	listener       gets the member's rebalances
//	starter        finds where new claims begin
//	revocation     drains, commits and ends claims
//	sender         commits for a Transform, and TxnOffsets for the application's transactions
//	keeper         commits for KeepOffsets
//	settling       finds out whether more partitions will come
//	replayWarner   warns if a group without offsets gets old records
//	StallWatch     notices an application that makes no progress
//
// Invariants: a commit never passes a record that is not done. A partition is released only after its drain and its
// final commit. The group's mutex is never held while the application's code runs, and never leaves this package.
// The group calls its pump and the trackers with it, so those must not call back into a method that takes it.
package claims

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// TopicPartition names one partition of one topic.
type TopicPartition = client.TopicPartition

// Offset is a committed position.
type Offset = groupmember.Offset

type (
	position = machine.Position
	where    = machine.Where
)

// nowhere is the unknown position.
var nowhere = position{Offset: -1, Epoch: -1}
