// Package hooks leads from consumer/seam into package consumer. It lies below both: consumer fills the variables when it starts,
// and seam uses them. So what only package txn needs is not part of what users read.
package hooks

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// Intake makes a seam.Intake for a *consumer.Consumer.
var Intake func(c any) (any, error)

// AwaitCommits is seam.AwaitCommits.
var AwaitCommits func(ctx context.Context, intake any) error

// TopicID is seam.TopicIDOf for a *consumer.Record.
var TopicID func(r any) wire.UUID

// WithAttempt is seam.WithAttempt.
var WithAttempt func(ctx context.Context, n int) context.Context

// Letter is seam.DeadLetter for a *consumer.Record.
var Letter func(r any, topic, group string, attempts int, cause error) producer.Record

// Rest is seam.Rest for a *consumer.Consumer.
var Rest func(c any) error

// Portion is what a consumer has handed out, or passed over, since the last Settle or Rewind.
type Portion struct {
	// Group is the group.id, Generation the membership under which it was handed out.
	Group      string
	Generation groupmember.Generation
	// Offsets are the positions to commit: behind the last record handed out, and behind markers of transactions and aborted
	// records after it, so that the lag of the group can reach zero. Partitions without news are not in it.
	Offsets map[client.TopicPartition]groupmember.Offset
}
