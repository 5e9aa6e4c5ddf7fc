// Package schema is what the three kinds of schemas have in common.
package schema

import "strings"

// Import is the text of a schema that another one refers to, by the name that it has there.
type Import struct{ Name, Text string }

// Schema is a schema that can be read. It does not change, and any goroutine may use it.
type Schema interface {
	// Canonical is the text that is stored: equal for texts that differ in blanks alone.
	Canonical() string
	// Normal is equal also for texts whose parts have another order, where the order means nothing.
	Normal() string
	// Format is the schema in another form, such as serialized. An unknown form is the canonical one.
	Format(name string) string
	// CanRead says why a reader with this schema cannot read everything that was written with another one of the same kind.
	CanRead(written Schema) []Problem
}

// Problem is one reason why a reader cannot read what was written.
type Problem struct {
	Rule string // a name for scripts: Confluent's, where it has one
	Path string // where in the schema
	Name string // the field, type or symbol
	// Text is the whole sentence, with {reader} and {writer} for the two schemas.
	Text string
	// What would be accepted: a change of the reader's schema, or of the writer's.
	Reader, Writer string
}

// Explain is the problem in words. newReads: the new schema is the reader's, and old is what the other one is called.
func (p Problem) Explain(newReads bool, old string) string {
	reader, writer, change := "the new schema", old, p.Reader
	if !newReads {
		reader, writer, change = old, "the new schema", p.Writer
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
