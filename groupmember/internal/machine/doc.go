// Package machine is the state machine of a group member. It decides when to look for the coordinator, join, revoke
// partitions, treat the session as expired, and leave. It supports the classic protocol, eager and cooperative
// (KIP-429), and the consumer protocol (KIP-848). Pulse schedules the heartbeats of share groups and streams groups.
//
// Member.Step takes the time and an event, and returns Effects to carry out in order. Member.Deadline says when to step
// Woke. The package has no goroutines, locks, channels, contexts, clocks or global randomness. After each event the
// next action is derived from the state alone. So an event that comes early, late or twice cannot make the member skip
// a step.
//
// "The owner" in these comments is the code that processes the member's partitions. Package groupmember drives the
// machine for it.
package machine
