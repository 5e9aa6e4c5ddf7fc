// Package machine has the client's state machines. They decide which request a response belongs to, when a connection
// times out or must re-authenticate, when metadata is refreshed and from which broker, and when telemetry is pushed.
//
// The code is pure. It has no goroutine, lock, channel, context, clock or global random source, and no result depends
// on map order. The time and a random seed are passed in, and deadlines are returned. So a simulation can repeat a run
// from its seed, and tests need not sleep.
//
// Each machine has one driver in package client, which calls it under a lock or from one goroutine.
package machine
