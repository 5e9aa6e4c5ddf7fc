// Package retry decides what follows the error of a handler. Run, RunBatches, share groups, typed consumers, tables,
// pipes, the journal and streams all ask it, and only carry its decisions out.
//
// It is a pure machine: time is an argument, and it has no lock. Package retrier is its driver.
package retry
