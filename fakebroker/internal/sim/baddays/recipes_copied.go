//go:build explore

package baddays

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Released programs have copies of these recipes from the manual of v0.4.0, so they must keep working.

// runGracefully does what consumer.GracePeriod does.
func runGracefully(ctx context.Context, cl *client.Client, c *consumer.Consumer, handle consumer.Handler) error {
	ctx, stop := context.WithCancel(ctx)
	closed := make(chan error, 1)
	context.AfterFunc(ctx, func() {
		deadline, cancel := context.WithTimeout(context.Background(), 25*time.Second)
		defer cancel()
		closed <- errors.Join(c.Shutdown(deadline), cl.Shutdown(deadline))
	})
	err := c.Run(context.WithoutCancel(ctx), handle)
	stop() // also shuts down after an error
	if errors.Is(err, consumer.ErrClosed) {
		err = nil
	}
	return errors.Join(err, <-closed)
}

// isLive is the liveness probe without Client.Live.
func isLive(c *consumer.Consumer) bool {
	h := c.Health()
	return h.Stuck <= 200*time.Second || h.Outage > 0
}
