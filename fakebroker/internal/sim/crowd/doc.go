// Package crowd tests the public types that allow concurrent calls. All code is in test files.
//
//	go test -tags explore ./fakebroker/internal/sim/crowd -run TestCrowds/producer -for 20s -v
//
// A crowd makes a value, such as a producer. From the first moment, many goroutines call its methods at random, Close
// too. That life ends after some milliseconds, and the next one starts. Crowds run in real time, because a fault may
// need a goroutine to stop between two statements. So a failure does not repeat, and there is no seed.
// Turn each finding into a test in the package at fault, which fails every time or under a seed of ottla test.
//
// # Invariants
//
//	C1  Nothing panics.
//	C2  Close returns, and then every call returns, even if its context never ends.
//	C3  No goroutine is left, and no memory of the client's budget.
//	C4  An accepted callback runs exactly once. A refused one never runs.
//	C5  An acknowledged record is in the log once. A record that is reported as not written is not there.
//
// # Adding a method
//
// TestEveryMethodIsInItsCrowd fails until the method is in the table of its type. Usually its name in the list plain is
// enough: the arguments are then made up from their types.
package crowd
