// Releases finds the programs that work worse with this tree than with the last release. It is the part releases of
// .ci/run, and needs the git history.
//
//	go run ./releases                                        1,000 seeds of each area
//	go run ./releases -area producer -first 5001 -seeds 200
//	go run ./releases -area producer -seed 17 -log           one scenario, with the log of each side
//	go run ./releases -change v0.7.0                         the false alarms, if that is the last release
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
// The scenarios are compiled once for each side, with that side's SDK, broker and schema registry. So a change to the
// broker can cause a flag too.
//
// Scenarios may therefore use only the API that both sides have. To draw a newer option, keep it in a variable, and
// set that in a file with the build constraint !released. Call outcome.Lacks if it is drawn and nil.
//
// Where a default has changed on purpose, the new side applies the step of upgrading.md, and so tests it. Only the
// scenarios that the step concerns get it. See internal/service/upgrade.go.
//
// # Flags
//
// A seed is flagged if one measure is worse than the last release's, beyond its margin, in each of six runs. The events
// happen at other moments in each run. A seed is left out if the release itself gets most of it wrong. The program
// removes all choices that a flag does not need, and prints the rest in words. Someone must read that.
//
// A seed is not flagged if a price of internal/accepted explains it. The summary of the area counts those by price.
//
// The program also runs the known failures of fakebroker/internal/sim/known, and prints each with its figure. One is
// flagged if its first run crashes, lacks the measure, or is above the bound. Whatever the bound, it is also flagged if
// the last release does not have it, or if it is worse than with that release. A known failure excuses no other seed.
//
// The exit status is 1 if a seed or a known failure is flagged.
//
// The tests of internal/scenario need no git. They check the bounds of the known failures and of the mended seeds.
//
// # Limits
//
// Regressions that need a rare mix of choices take thousands of seeds. Nothing here covers the command, the journal,
// TLS, logins, CPU time, JSON Schema or Protobuf. groups_last_release_test.go, one directory up, has two versions in one group.
package main
