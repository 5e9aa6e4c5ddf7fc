package seam

import (
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
)

// NotePrefix begins a note: the metadata of the offsets of a consumer with StoresOffsets.
const NotePrefix = commits.NotePrefix

// Note returns the note of a claim, or "". At first it is that of the committed offset, unless a Seek has chosen the start.
// UntilEnd waits for the handler's first request of a record, so the handler has time to Seek because of the note.
func Note(claim *consumer.Claim) string { return hooks.Of.Claim(claim).Note() }

// SetNote replaces the note for the next commits. They leave it out if the broker refuses it as too large.
func SetNote(claim *consumer.Claim, note string) { hooks.Of.Claim(claim).SetNote(note) }
