package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// Ready is a readiness probe. It returns nil if the client's producers, consumers and sessions can work. Otherwise the
// error says why. Typical reasons are that no broker responds, that a consumer cannot read, or that the program is
// still using a transactional session that has ended. Rebalances, failing handlers and dead letters do not make the
// probe fail.
//
// Ready sends one request, and connects if necessary. While no broker responds, it waits until ctx is done or
// [APITimeout] (60 s) has passed. You can therefore also use it to wait for Kafka when a program starts.
func (c *Client) Ready(ctx context.Context) error {
	h := c.Health(ctx)
	switch {
	case !h.OK && len(h.Problems) == 0:
		return fmt.Errorf("kafka is not ready: %w", h.Err)
	case !h.OK:
		return errors.Join(fmt.Errorf("kafka is not ready: %s", strings.Join(h.Problems, "; ")), h.Err)
	case slices.ContainsFunc(h.Waits, func(w Wait) bool { return w.Cause == "session-ended" }):
		return c.Live() // passes if the program has made a new session
	}
	return nil
}

// Live is a liveness probe. It sends no request, and returns an error only if a restart of the program may help:
//
//   - A handler is still running a minute after consumer.HandlerTimeout has expired.
//   - Records have been waiting for consumer.MaxPollInterval (5 minutes), and no handler has returned in that time.
//   - A consumer has stopped at a topic that was deleted and created again; see consumer.OnTopicReplaced.
//   - A function of a stream application has been running for 5 minutes.
//   - For [APITimeout] (60 s), every broker that the client could reach has belonged to a different cluster; see
//     [ErrWrongCluster].
//   - A call has failed because its txn.Session has ended, and the program has neither closed that session nor created
//     a new one.
//   - A producer has stopped because of producer.StopOnFailure, and the program has not closed it.
//
// A Kafka outage alone does not make Live fail. Neither does an outage that handlers report with consumer.Unavailable.
func (c *Client) Live() error {
	reasons := core.Collect(core.LivenessOf(&c.meter))
	if wrong := c.meta.strandedFor(); wrong > 0 && wrong >= c.cfg.APITimeout {
		reasons = append(reasons, fmt.Errorf("for %s: %w", wrong.Round(time.Second), ErrWrongCluster))
	}
	return errors.Join(reasons...)
}
