package liveness

import "github.com/ottla-kafka/ottla/client/internal/core"

// MayWaitForOther reports whether a call of a transaction may be late because of another broker than its own.
func MayWaitForOther(call *core.Call, broker int32) bool {
	coordinator := call.State.LookedUp
	if coordinator < 0 {
		coordinator = call.State.Cached
	}
	return coordinator != broker
}

// Stranded reports whether the coordinator of a call's transaction was on another broker, which has left the metadata
// since. A coordinator that only moves does not count: its old broker says so at once, and the call is merely slow.
func Stranded(call *core.Call, broker int32, listed func(int32) bool) bool {
	gone := func(coordinator int32) bool { return coordinator >= 0 && coordinator != broker && !listed(coordinator) }
	return gone(call.State.Cached) || gone(call.State.LookedUp)
}
