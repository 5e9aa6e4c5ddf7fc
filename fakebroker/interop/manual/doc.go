// Package manual tests the README and the pages of client/docs and fakebroker/docs. It needs only Go, bash and curl.
// It is in this module because the pages also show the calls of other clients.
//
// # Guides and references
//
// The index, client/docs/README.md, lists each page once. A page under its heading "Look up" is a reference, which has
// tables. Every other page is a guide, which has the common case. A line of prose has at most 120 characters.
//
// To shorten a page, drop a case, and keep the nouns. The exact contract belongs into go doc, and a case that needs two
// faults at once into its test. A bug fix adds no sentence to a guide.
//
// # Go blocks
//
// Each block is type-checked. It is a whole file, or declarations, or the statements of a function that returns an
// error. Packages need no import, and the variables of prelude in code_test.go exist. A hidden line before the block
// declares anything else:
//
//	<!-- go: var insert func([]string) error -->
//
// The blocks of recipes.md are also run: recipes_test.go must have a copy of each. Those of streams-recipes.md are in
// stream_recipes_test.go.
//
// # The worker
//
// Several pages and programs show a worker to copy. workers_test.go lists them, checks that they have the same options,
// and runs those options through the bad days.
//
// # Shell blocks
//
// In a "console" block, the lines that begin with "$ " are run. All those of a page run in order, in an empty
// directory, against a new 'ottla dev'. An "sh" block is not run, but its commands and flags of ottla must exist.
//
// # The tutorial
//
// A block after a hidden line such as <!-- file: main.go --> is saved under that name. The commands of the "console"
// blocks then run, and must print the lines that follow them. There, "..." stands for any text.
//
// # Lists
//
// In a table whose first column is headed "the text has", each quotation must be part of a string of the SDK, with "…"
// for a name or a number. errors.md must name each exported error, and the index each package.
// A test of client/promkafka writes metrics.md.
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
// They describe the present: only the page on upgrading and the changelog may use words of history, such as "no longer".
package manual
