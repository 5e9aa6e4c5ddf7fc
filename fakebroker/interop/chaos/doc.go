// Package chaos takes the producers and consumers of franz-go, sarama and kafka-go through harness.Chaos. Each
// client is a function to copy.
//
// The part known-bugs of .ci/run runs these tests with old versions of the clients, and expects them to fail.
// fakebroker/docs/chaos.md has the results. The tests need the overlay of 'ottla test', and are skipped without it.
// OTTLA_EFFORT sets the number of seeds.
package chaos
