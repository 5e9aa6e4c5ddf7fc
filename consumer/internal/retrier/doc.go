// Package retrier is the driver of package retry. It adds what all forms of handler need around the decisions: a lock,
// the clock, the log, the problems for Health, and a wait for the end of an outage. Its Reporter is the only code that
// counts retries and dead letters.
package retrier
