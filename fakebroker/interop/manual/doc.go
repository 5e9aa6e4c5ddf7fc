// Package manual tests the README and the pages of client/docs and fakebroker/docs. It needs only Go and bash.
// It is in this module because the pages also show the calls of other clients.
//
// # Go blocks
//
// Each block is type-checked. It is a whole file, or declarations, or the statements of a function that returns an
// error. Packages need no import, and the variables of prelude in code_test.go exist. A hidden line before the block
// declares anything else:
//
//	<!-- go: var insert func([]string) error -->
//
// # Shell blocks
//
// In a "console" block, the lines that begin with "$ " are run. All those of a page run in order, in an empty
// directory, against a new 'ottla dev'. An "sh" block is not run, but its commands and flags of ottla must exist.
//
// # Names and links
//
// A Go name in backticks must exist. A key, variable, metric or flag must occur in the product's source. A hidden line
// lists the names that belong to other software, or to an example:
//
//	<!-- foreign: queue.buffering.max.ms ReadMessage -->
//
// A relative link must lead to a file, and to a heading if it names one.
//
// # Readers
//
// The pages are for users. They print measured figures, but not the project's aims, and they name no commit.
package manual
