// Package machine has the consumer's state machines. They decide, and do no I/O:
//
//   - Fetcher decides where each partition is read next, which requests go to which broker, and what a response means.
//     It divides the Window of each link among the partitions of a fetch.
//   - Claim orders the steps in which a group member releases a partition.
//   - Work decides which record of a partition may be processed next, and which offset may be committed.
//   - Loans tracks the acquired records of a share group and their acknowledgements. Pace sizes its fetches.
//
// The package has no goroutines, locks, channels, contexts, clocks or global randomness. The time and a seed are
// arguments, deadlines are results, and nothing depends on the order of a map. So a simulation can drive it from one
// seed, and its tests never sleep.
//
// Package consumer/internal/fetch owns the Fetcher and calls Step under its own lock. Package consumer owns the others.
package machine
