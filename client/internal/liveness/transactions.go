package liveness

import (
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// MayWaitForOther reports whether a call of a transaction may be late because of another broker than its own.
func MayWaitForOther(call *core.Call, broker int32) bool {
	coordinator := call.State.LookedUp
	if coordinator < 0 {
		coordinator = call.State.Cached
	}
	return coordinator != broker
}

// LatencyAfter returns the latency of a link after a response, which is the time that it took.
//
// The exception is a late call of a transaction whose coordinator is elsewhere. A broker that cannot connect to that
// coordinator gives up after about ten seconds. If that counted as usual, the retry would not be late until long after
// the failover. So the latency only doubles, and reaches that of a broker that is really slow within a few responses.
func LatencyAfter(call *core.Call, broker int32, took, former time.Duration) time.Duration {
	wasLate := call.TransactionalID != "" && call.State.LookedUp >= 0
	if wasLate && MayWaitForOther(call, broker) {
		return min(took, max(2*former, LateAfter/4))
	}
	return took
}

// Stranded reports whether the coordinator of a call's transaction was on another broker, which has left the metadata
// since. A coordinator that only moves does not count: its old broker says so at once, and the call is merely slow.
func Stranded(call *core.Call, broker int32, listed func(int32) bool) bool {
	gone := func(coordinator int32) bool { return coordinator >= 0 && coordinator != broker && !listed(coordinator) }
	return gone(call.State.Cached) || gone(call.State.LookedUp)
}
