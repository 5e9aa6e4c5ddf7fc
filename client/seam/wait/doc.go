// Package wait has the small mechanisms of waiting that the SDK's packages share. Programs do not need it.
//
//	Backoff   the wait before a retry
//	Sleep     a wait that ends with a context
//	Signal    wakes all goroutines that wait for a change
//	Every     limits how often a warning is logged
//	Inbox     a queue of calls for one goroutine
//
// The package starts no goroutine. Pure machines do not import it: they use [backoff.Exponential], which gets its
// randomness as an argument.
package wait
