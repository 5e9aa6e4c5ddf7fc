// Releases finds the programs that work worse with this tree than with the last two releases. It is the stage
// releases of .ci/run, and needs the git history.
//
//	go run ./releases                                        1,000 seeds of each area
//	go run ./releases -area producer -first 5001 -seeds 200
//	go run ./releases -area producer -seed 17 -log           one scenario, with the log of each side
//	go run ./releases -releases v0.3.0 -change v0.3.0        the false alarms
//
// # Scenarios
//
// A seed gives a scenario: an ordinary program with its options, its input, its cluster and its faults. The scenario
// runs in virtual time and asserts nothing. It prints measures, such as the lost records or the longest delay.
//
//	producer  Send, Submit, transactions and Pipe                       internal/service
//	consumer  the ways to read, share groups and tables                 internal/service
//	typed     consumers that decode Avro with a schema registry         internal/service
//	streams   applications of txn/stream                                internal/streams
//
// The scenarios are compiled once for each side, with that side's SDK and wire. All sides get the broker and the
// schema registry of the older release, so a flag is about the SDK. Scenarios may therefore use only that release's
// API. A file with the build constraint !before_VERSION adds newer options.
//
// # Flags
//
// A seed is flagged if one measure is worse than the release's, beyond its margin, in each of six runs. The events
// happen at other moments in each run. A seed is left out if the release itself gets most of it wrong.
//
// The program then removes all choices that the flag does not need, and prints the rest in words. Someone must read
// that. A seed that the list in package accepted explains gets only one line. The exit status is 1 if a seed is flagged,
// or an open regression of that list still shows.
//
// Regressions that need a rare mix of choices take thousands of seeds. Nothing here covers the command, the broker,
// the journal, TLS, logins, CPU time, JSON Schema, Protobuf, or two versions in one group.
package main
