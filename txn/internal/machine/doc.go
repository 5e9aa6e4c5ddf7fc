// Package machine is the state machine of a transactional producer. It decides which request goes to which coordinator,
// what a response means for the transaction and the session, and what is known about a commit without a response. It
// has no goroutines, locks, channels, clocks or global randomness. Machine.Step is the only way in.
//
// Package txn drives it.
//
// # Requests follow from the state
//
// Nothing is queued. After each event the machine derives the next request from its state. A response changes the
// state, and a failure only the time of the next attempt. So retries need no code of their own. At most one request is
// in flight to each coordinator.
//
// # Lost responses
//
// A request whose connection ended may still be in the broker's queue, and be applied after its transaction has ended.
// With transaction.version 2 (KIP-890) each transaction has its own epoch, so the broker rejects it. Otherwise the
// machine bumps the epoch itself before the next transaction (KIP-360, brokers from 2.5 on). Then a late EndTxn or
// AddPartitionsToTxn cannot touch that transaction. Kafka's own producer does not do this.
//
// An epoch bump that may be applied late is followed by another, which makes it stale. Only the first InitProducerId of
// a session cannot be protected so. If it is applied late it fences the session, which is safe.
package machine
