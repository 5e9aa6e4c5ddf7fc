// Package defaults tests the README's table "Right by default". It reads the table, and runs each cell: that client
// meets that case on Ottla's broker, over TCP and in real time.
//
// Each client is given only the broker's address, a topic and a group, and is used as its own documentation shows. An
// option cures each bad cell of another client. client/docs/migration.md compares more defaults.
//
// confluent-kafka-go needs a C compiler, so it is a program in a module of its own, which the test builds.
package defaults
