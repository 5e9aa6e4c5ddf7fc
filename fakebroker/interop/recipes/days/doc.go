// Package days runs services with franz-go through harness.EveryDay.
//
// The tests need the overlay of 'ottla test', and are skipped without it. fakebroker/docs/other-clients.md explains that.
package days
