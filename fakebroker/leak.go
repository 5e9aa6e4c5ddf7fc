package fakebroker

import "github.com/ottla-kafka/ottla/fakebroker/internal/leak"

// CheckLeaks fails the test if goroutines are left when the test ends. Use it to find producers, consumers and clients that
// the test did not close. Call it at the start of the test, before Start:
//
//	fakebroker.CheckLeaks(t)
//	k := fakebroker.Start(t)
//
// CheckLeaks looks at the whole process, so the test must not run in parallel with others. It waits for goroutines that are
// about to end. Inside testing/synctest you do not need it: there a leak fails the test anyway.
func CheckLeaks(tb TB) {
	tb.Helper()
	before := leak.Running()
	tb.Cleanup(func() {
		tb.Helper()
		if report := leak.Await(before); report != "" {
			tb.Fatalf("%s", report)
		}
	})
}
