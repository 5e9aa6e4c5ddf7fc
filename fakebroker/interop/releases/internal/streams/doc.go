// Package streams draws an application of txn/stream, runs it in virtual time, and measures its results.
//
// A scenario has three parts:
//
//   - A graph of up to three steps and an ending (graph.go, steps_*.go). All streams and tables have the same types,
//     so any step can follow any other. A step that joins or merges brings an input of its own.
//   - The events of each input, and the producers that write them (input.go).
//   - How the application is run: its options, its cluster, and the incidents that an operator causes (run.go).
//
// Each step also computes its results in a plain loop over the events in their true order. That is the model. It need
// not be exact, because its errors count against both versions. Two checks need no model of the order: a derived table
// must fit its parents (derived.go), and only the bad record may be missing after a skip (skip.go).
//
// The package must compile with the last two releases. The comment of the program releases says how to use newer API.
package streams
