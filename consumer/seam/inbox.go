package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
)

// NotePrefix begins a note: the metadata of the offsets of an inbox. A commit leaves it out if the broker refuses it as too
// large.
const NotePrefix = commits.NotePrefix

type (
	// Claim is a partition of an inbox, with its note.
	Claim = claims.Claim
	// Input is what the inbox does with one.
	Input = hooks.Input[consumer.Record]
)

// Inbox is Consumer.RunBatches for a caller that keeps the positions in a database. With single, each batch has one record.
// open must not block. Its input may call end later, to make Inbox return an error.
func Inbox(ctx context.Context, c *consumer.Consumer, open func(_ *Claim, end func(error)) Input, single bool,
	opts []consumer.RunOption) error {
	return hooks.Of.Inbox(ctx, c, open, single, opts)
}
