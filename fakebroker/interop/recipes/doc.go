// Package recipes tests franz-go, sarama and kafka-go against the broker in virtual time. Each file is a test to copy:
// it kills the leader while the client writes, and reads all records back. The package needs only Go.
//
// fakebroker/docs/other-clients.md explains the recipes.
package recipes
