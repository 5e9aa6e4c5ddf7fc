// Package retry classifies the errors of handlers, and schedules the probes during an outage of another system. Run,
// typed consumers and txn.Session.Pipe share it. It never reads the clock.
package retry
