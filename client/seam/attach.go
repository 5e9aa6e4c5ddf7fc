package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
)

// Order is the stage in which Client.Close closes a role. The roles of one stage close concurrently.
type Order = hooks.Order

// The orders, first to last. A consumer closes the member that it made, so members come after consumers.
const (
	Consumer = hooks.OrderConsumer // reads records: its handlers may still send
	Member   = hooks.OrderMember   // of a group, without a consumer
	Session  = hooks.OrderSession  // has a transaction to end
	Producer = hooks.OrderProducer // has records to flush
)

// Attach makes Client.Close and Client.Shutdown call shutdown before they close connections. detach ends that. It may be
// called at any time, from shutdown too, and more than once. See the package's doc for the rules. If the client is closed already,
// shutdown is called soon from another goroutine.
func Attach(cl *client.Client, o Order, shutdown func(context.Context) error) (detach func()) {
	return hooks.Of(cl).Attach(o, shutdown)
}
