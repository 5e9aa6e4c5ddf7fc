// Package retry says what the error of a handler means, and when a system that is down is asked again. Run, typed consumers and
// txn.Session.Pipe share it. Time is an argument.
package retry
