// Package schema has the interfaces and types that Avro, Protobuf and JSON Schema share.
package schema

import (
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
)

// Import is the text of a referenced schema, with the name that the reference gives it.
type Import = serde.Import

// Schema is a parsed schema. It is immutable, and safe for concurrent use.
type Schema interface {
	// Canonical returns the text that is stored. It is the same for schemas that differ only in white space.
	Canonical() string
	// Normal returns the normalized text. It also ignores the order of parts where the order has no meaning.
	Normal() string
	// Format returns the schema in a named format, such as serialized. An unknown name gives the canonical text.
	Format(name string) string
	// CanRead returns the reasons why this schema cannot read all data written with another one of the same type.
	CanRead(written Schema) []Problem
}

// Problem is one reason why a reader's schema is incompatible with a writer's.
type Problem struct {
	Rule string // a name for scripts: Confluent's, where it has one
	Path string // where in the schema
	// Text is the whole sentence, with {reader} and {writer} for the two schemas.
	Text string
	// Reader and Writer say which change to that schema would make them compatible.
	Reader, Writer string
}

// Explain returns the problem as a message. newReads says whether the new schema is the reader's. old is the name of
// the other one, such as "version 1".
func (p Problem) Explain(newReads bool, old string) string {
	reader := "the new schema"
	writer := old
	change := p.Reader
	if !newReads {
		reader = old
		writer = "the new schema"
		change = p.Writer
	}
	text := p.Rule + " at " + p.Path + ": " + strings.NewReplacer("{reader}", reader, "{writer}", writer).Replace(p.Text)
	if change != "" {
		text += "; accepted: " + change
	}
	return text
}

// MaxProblems is how many problems a comparison keeps. A type that is used in many places repeats its problems in each
// of them, so their number can grow exponentially.
const MaxProblems = 100

// Limit returns the first MaxProblems problems.
func Limit(found []Problem) []Problem { return found[:min(len(found), MaxProblems)] }
