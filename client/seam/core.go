package seam

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/client/internal/window"
	"github.com/ottla-kafka/ottla/wire"
)

type (
	// Call is one attempt at one request, for Issue.
	Call = core.Call
	// Reply is the outcome of a Call.
	Reply = core.Reply
	// Window says how many bytes should be on their way on a connection at once. Its method Size(usual) returns more
	// than usual if the round trip is the limit, and less if usual would take too long on the link.
	Window = window.Window
	// Vec builds a request body without copying its large parts.
	Vec = core.Vec
	// Purpose separates connections to one broker.
	Purpose = core.Purpose
	// Meter has the counters behind client.Metrics. It is safe for concurrent use.
	Meter = core.Meter
	// TopicMeter has the counters of one topic and group; see Meter.Topic.
	TopicMeter = core.TopicMeter
	// Lag is how far a consumer is behind the end of a partition.
	Lag = core.Lag
	// StreamTask has the metrics of one task of a stream application.
	StreamTask = core.StreamTask
	// Budget limits memory use. Callers acquire bytes from it and release them.
	Budget = core.Budget
	// Goroutines starts the goroutines of a role, and starts none once its Close waits for them.
	Goroutines = core.Goroutines
	// LeaderHint names the leader of a partition and its epoch, as a produce or fetch response does (KIP-951).
	LeaderHint = hooks.LeaderHint
)

// The purposes that all roles of a client share.
const (
	Metadata     = core.Metadata
	Produce      = core.Produce
	Fetch        = core.Fetch
	Group        = core.Group
	Transactions = core.Transactions
)

// Issue sends one request to one broker, once. It does not block: the outcome goes to call.Done. Calls of one broker and
// purpose are written in the order in which they are issued, and pipelined.
func Issue(cl *client.Client, broker int32, p Purpose, call *Call) {
	hooks.Of(cl).Issue(broker, p, call)
}

// IssueAndWait is Issue for a caller that waits, and sets call.Done itself. If ctx ends first, a request that is not
// written yet is withdrawn. A later call may then overtake it.
func IssueAndWait(ctx context.Context, cl *client.Client, broker int32, p Purpose, call *Call) (Reply, error) {
	return hooks.IssueAndWait(ctx, cl, broker, p, call)
}

// WrongClusterFor returns for how long the client has reached only another cluster than its own, or zero.
func WrongClusterFor(cl *client.Client) time.Duration { return hooks.WrongClusterFor(cl) }

// ProcessHasEnded reports whether the client belongs to a process that harness.EveryDay has killed, or that has returned
// there. Its goroutines may still run.
func ProcessHasEnded(cl *client.Client) bool { return hooks.ProcessHasEnded(cl) }

// Connect begins to open the connection of a broker and purpose, for a call that will follow soon. It makes one attempt,
// and does not block.
func Connect(cl *client.Client, broker int32, p Purpose) { hooks.Of(cl).Connect(broker, p) }

// Lane returns a new connection class: a purpose whose calls get their own connections. It is for requests that a
// broker may hold for long, such as JoinGroup. base names the class in events. free closes its connections when their
// last call has ended.
func Lane(cl *client.Client, base Purpose) (class Purpose, free func()) {
	return hooks.Of(cl).Lane(base)
}

// Throttle mutes the connection of a broker and purpose for the throttle time d (KIP-219). The client does that by
// itself if a response begins with throttle_time_ms. A Produce response has the field at its end.
func Throttle(cl *client.Client, broker int32, p Purpose, key wire.Key, d time.Duration) {
	hooks.Of(cl).Throttle(broker, p, key, d)
}

// MeterOf returns the meter of a client. Its address does not change.
func MeterOf(cl *client.Client) *Meter { return hooks.Of(cl).Meter() }

// BudgetOf returns the budget that enforces client.MemoryBudget. Its address does not change.
func BudgetOf(cl *client.Client) *Budget { return hooks.Of(cl).Budget() }

// NewBudget returns a budget of limit bytes. Zero or less means no limit.
func NewBudget(limit int64) *Budget { return core.NewBudget(limit) }

// AddTopics makes the client track the metadata of these topics, and request it soon. It does not block.
func AddTopics(cl *client.Client, names ...string) { hooks.Of(cl).AddTopics(names...) }

// AddKnownTopics is AddTopics for topics that have existed. No request creates them again.
func AddKnownTopics(cl *client.Client, names ...string) { hooks.AddKnownTopics(cl, names) }

// RemoveTopics undoes one AddTopics of each name.
func RemoveTopics(cl *client.Client, names ...string) { hooks.Of(cl).RemoveTopics(names...) }

// NeedTopics makes the client look often for missing topics from AddTopics, because records wait for them. It may create
// those that it has never seen. It lasts a few seconds, so repeat it while they wait.
func NeedTopics(cl *client.Client, names ...string) { hooks.Of(cl).NeedTopics(names...) }

// NeverCreate keeps the client from auto-creating a topic, for as long as it lives. CreateTopics still works.
func NeverCreate(cl *client.Client, name string) { hooks.Of(cl).NeverCreate(name) }

// PartialUpdate reports whether a topology is the response for a few new or missing topics. It then differs from the
// version just before it only in these topics.
func PartialUpdate(top *client.Topology) (topics []string, partial bool) {
	return hooks.PartialUpdate(top)
}

// OnTopology calls f with the present topology, if there is one, and then after each change. The calls come in order, from
// one goroutine. Of changes in quick succession f may see only the newest. f must not block. stop ends the calls; one that
// runs already may end later.
func OnTopology(cl *client.Client, f func(*client.Topology)) (stop func()) {
	return hooks.Of(cl).OnTopology(func(t any) { f(t.(*client.Topology)) })
}

// LearnLeaders applies the new leaders that a Produce or Fetch response names (KIP-951). brokers has their addresses.
// It ignores a leader epoch that is not newer. Each call copies the partitions of the topics that it changes.
func LearnLeaders(cl *client.Client, hints []LeaderHint, brokers []client.Node) {
	if len(hints) == 0 {
		return
	}
	hooks.Of(cl).LearnLeaders(hints, brokers)
}

// ForgetCoordinator makes the client look up a coordinator again, after a response showed that it moved.
func ForgetCoordinator(cl *client.Client, kind client.CoordinatorKind, key string) {
	hooks.Of(cl).ForgetCoordinator(int8(kind), key)
}

// Note hands an event of a role to the observers and, at debug level, to the logger.
func Note(cl *client.Client, e client.NoteEvent) { hooks.Of(cl).Note(hooks.Note(e)) }
