package consumer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// Health is the state of a consumer. For readiness and liveness probes, call [client.Client.Ready] and
// [client.Client.Live], which take this state into account.
type Health struct {
	// OK means that the consumer can read. It stays true while the consumer is slow or is waiting for a rebalance. It
	// also stays true if the handler fails, or if some of the partitions, but not all, cannot be fetched.
	OK bool
	// Joined means that the consumer is in its group. In a share group, it means that the member has been assigned
	// partitions. It is true for a consumer that joins no group.
	Joined bool
	// Reading means that a loop, Poll, Run or Serve is running.
	Reading bool
	// Stuck is how long records have been waiting while the application made no progress. Progress means that a handler
	// returns, a loop requests a record, or a delivery is acknowledged or renewed. Delays that the application has
	// requested, for example with RetryAfter, do not count. Neither does time that the consumer spends waiting for the
	// cluster. The value is accurate to 5 s.
	//
	// A member of a share group cannot know whether records are waiting. For such a member, Stuck is the duration of a
	// call that has exceeded MaxPollInterval, or zero if there is none.
	//
	// Stuck also grows while the broker addresses lead to a different cluster than the one that the client first
	// connected to (client.ErrWrongCluster). This counts as stuck because a restart may fix it.
	Stuck time.Duration
	// Outage is how long handlers or decoders have reported that another system is down; see Unavailable. It also
	// counts as an outage if all handler calls have returned Busy for 10 s. Stuck may grow during an outage, but a
	// restart would not help, so a liveness probe should pass while Outage is positive.
	Outage time.Duration
	// Halted lists the partitions that the consumer has stopped reading until the next Seek.
	Halted []TopicPartition
	// Problems say why records are not being processed, one sentence each. The following problems make OK false, and
	// also appear in the client's Health:
	//   - The group has rejected the member, or Run or Serve has failed.
	//   - The member has been unable to join for a minute, or has left the group because of a stall.
	//   - An input topic or the dead-letter topic does not exist, or the client is not authorized to use it.
	//   - No topic matches the Pattern.
	//   - A partition is halted, or its Serve handler has returned.
	//   - Fetching has failed on every partition for default.api.timeout.ms, or none of the partitions' start offsets
	//     can be found.
	//   - Stuck has reached MaxPollInterval. If the consumer is not a group member, the time between two read calls
	//     does not count.
	//
	// Other problems, such as one partition that cannot be fetched or 50 failed records in a row, leave OK true. They
	// are meant for alerts. To see everything that is stalled, including waits that are not listed here, read the Waits
	// field of [client.Health].
	Problems []string
}

// Health returns the state of the consumer, including its retry topics. It sends no request and does not block.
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
	if call := c.limitedCalls.longest(); call != nil && time.Since(call.began) >= limit+overdueAfter {
		return fmt.Errorf("%s hangs: the call for %s offset %d has run for %s, and ignores its HandlerTimeout of %s",
			name, call.record.TopicPartition, call.record.offset, time.Since(call.began).Round(time.Second), limit)
	}

	for _, p := range c.driver.Partitions() {
		if errors.Is(p.Halted, ErrTopicReplaced) { // a loop may go on after that error, and would never read the topic
			return fmt.Errorf("%s has stopped reading %s: %w", name, p.TopicPartition, publicError(p.Halted))
		}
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
