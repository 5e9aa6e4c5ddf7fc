package consumer

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// Health is the state of a consumer. For probes, call the client's Ready and Live, which use it.
type Health struct {
	// OK means that the consumer can read. It stays true if the consumer is slow or waits for a rebalance, if its
	// handler fails, and if only some of its partitions cannot be fetched.
	OK bool
	// Joined means that the consumer is in its group. In a share group it means that it has partitions. It is true for
	// a consumer that joins no group.
	Joined bool
	// Reading means that a loop, Poll, Run or Serve is running.
	Reading bool
	// Stuck is how long records have waited while the application made no move: no handler returned, no loop went on,
	// and no delivery was acknowledged or renewed. Waits that you chose do not count, nor do the consumer's own waits
	// for the cluster. It is exact to within 5 s. Members of a share group do not know what is waiting: there it is
	// the time of a call that has exceeded MaxPollInterval, and otherwise zero.
	// It also grows while the client reaches only another cluster (client.ErrWrongCluster), which a restart may cure.
	Stuck time.Duration
	// Outage is how long handlers or decoders have reported that another system is down; see Unavailable. So does
	// Busy, once all calls have returned it for 10 s. Stuck may grow meanwhile, but a restart does not help. So a
	// liveness probe should pass while Outage is positive.
	Outage time.Duration
	// Halted are the partitions that are not read until Seek.
	Halted []TopicPartition
	// Problems say why records are not being processed, one sentence each. These make OK false, and the Health of the
	// client has them too:
	//   - The group has rejected the member, or Run or Serve has failed.
	//   - The member has been unable to join for a minute, or has left the group because of a stall.
	//   - A topic or the dead-letter topic does not exist or may not be used, or no topic matches the Pattern.
	//   - A partition is halted, or its handler of Serve has returned.
	//   - No partition has been fetched for default.api.timeout.ms, or none finds its start offset.
	//   - Stuck has reached MaxPollInterval. Without a membership, the time between two calls that read does not count.
	//
	// The others are alarms, such as one partition that cannot be fetched, or 50 failed records in a row. The client's
	// Health lists all work that waits; see [client.Wait].
	Problems []string
}

// Health returns the state of the consumer. It covers the retry topics, sends no request and does not block.
func (c *Consumer) Health() Health {
	h, _ := c.health()
	if wrong := seam.WrongClusterFor(c.cl); wrong > 0 {
		h.Stuck, h.Outage = max(h.Stuck, wrong), 0
	}
	return h
}

// health also returns the Problems that make OK false.
func (c *Consumer) health() (h Health, unready []string) {
	if c.closing.Load() {
		h.Problems = []string{ErrClosed.Error()}
		return h, h.Problems
	}

	for _, o := range slices.Concat(c.monitor.obstacles(time.Now(), &h), c.monitor.topicObstacles()) {
		if o.Severity >= progress.Alarm {
			h.Problems = append(h.Problems, o.Err.Error())
		}
		if o.Severity == progress.Unready {
			unready = append(unready, o.Err.Error())
		}
	}

	for _, p := range c.driver.Partitions() {
		if p.Halted != nil {
			h.Halted = append(h.Halted, p.TopicPartition)
		}
	}

	if r := c.retries.Load(); r != nil {
		if of, more := r.health(); !r.closing.Load() {
			h.Reading = h.Reading || of.Reading
			h.Stuck = max(h.Stuck, of.Stuck)
			h.Problems = appendOfRetries(h.Problems, of.Problems)
			unready = appendOfRetries(unready, more)
		}
	}
	h.OK = len(unready) == 0
	return h, unready
}

// hangs returns why a restart may help the consumer, or nil.
func (c *Consumer) hangs() error {
	name := "the consumer"
	if group := c.cfg.groupName(); group != "" {
		name += " of group " + group
	}
	limit := c.cfg.handlerTimeout
	if call, ok := c.limitedCalls.oldest(); ok && time.Since(call.began) >= limit+overdueAfter {
		return fmt.Errorf("%s hangs: the call for %s offset %d has run for %s, and ignores its HandlerTimeout of %s",
			name, call.TopicPartition, call.offset, time.Since(call.began).Round(time.Second), limit)
	}

	h, _ := c.health()
	limit = c.cfg.Group.MaxPollInterval
	mustRead := c.shares() || c.monitor.mustRead(&h, time.Now().Add(-limit))
	callsAreOver := c.cfg.handlerTimeout == 0 || h.Stuck >= c.cfg.handlerTimeout+overdueAfter // StallWarn allows longer ones
	overdue := limit > 0 && h.Stuck >= limit && callsAreOver
	if mustRead && overdue && h.Outage == 0 {
		return fmt.Errorf("%s hangs: records have waited for a handler for %s, and MaxPollInterval is %s",
			name, h.Stuck.Round(time.Second), limit)
	}
	return nil
}

func appendOfRetries(list, problems []string) []string {
	for _, problem := range problems {
		list = append(list, "retry topics: "+problem)
	}
	return list
}
