// Package wait has the small mechanisms of waiting that the broker's packages share.
//
//	Backoff        the wait before a retry
//	Earlier        the first of two deadlines
//	Sleep, Pause   a wait that ends with a context, or with a channel
//	Signal         wakes all goroutines that wait for a change
//	Every          limits how often a warning is logged
//	Inbox          a queue of calls for one goroutine
//
// The SDK has its own in client/seam/wait, because the broker shares no code with the client but wire.
//
// The package starts no goroutine. Pure machines may use Backoff, Earlier and Every, which read no clock.
package wait
