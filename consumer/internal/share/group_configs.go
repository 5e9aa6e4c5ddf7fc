package share

import (
	"context"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/configs"
)

// groupConfigs has the configs of the share group that decide what follows a failure.
type groupConfigs struct {
	deliveryLimit  int  // share.delivery.count.limit
	window         int  // share.partition.max.record.locks
	hasDeadLetters bool // errors.deadletterqueue.topic.name is set
}

// defaultGroupConfigs are those of Apache Kafka. They stand if the member may not read the group's configs.
var defaultGroupConfigs = groupConfigs{deliveryLimit: 5, window: 2000}

// halfWindow returns half of the records that a broker delivers from the first unfinished one of a partition on. Other
// members may have had the rest.
func (c *Consumer) halfWindow() int64 { return int64(c.group.Load().window / 2) }

// groupConfig returns a config of the share group, or "" if it cannot be read.
func (c *Consumer) groupConfig(key string) string { return c.readGroupConfigs(key)[key] }

// readGroupConfigs returns configs of the share group, or none if they cannot be read.
func (c *Consumer) readGroupConfigs(keys ...string) map[string]string {
	ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
	defer cancel()
	values, _ := configs.OfGroup(ctx, c.cfg.Client, c.cfg.Group, keys...)
	return values
}

// followGroupConfigs looks the configs up now and then.
func (c *Consumer) followGroupConfigs() {
	const deliveryLimit, window = "share.delivery.count.limit", "share.partition.max.record.locks"
	const deadLetters = "errors.deadletterqueue.topic.name"
	for pause := time.Duration(0); wait.Sleep(c.ctx, pause) == nil; pause = 5 * time.Minute {
		values := c.readGroupConfigs(deliveryLimit, window, deadLetters)
		if len(values) == 0 {
			continue
		}
		g := *c.group.Load()
		if n, err := strconv.Atoi(values[deliveryLimit]); err == nil {
			g.deliveryLimit = n
		}
		if n, err := strconv.Atoi(values[window]); err == nil {
			g.window = n
		}
		g.hasDeadLetters = values[deadLetters] != ""
		c.group.Store(&g)
	}
}
