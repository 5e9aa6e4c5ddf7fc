package share

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/configs"
)

const (
	isolationKey     = "share.isolation.level"
	startKey         = "share.auto.offset.reset"
	deliveryLimitKey = "share.delivery.count.limit"
	windowKey        = "share.partition.max.record.locks"
	deadLettersKey   = "errors.deadletterqueue.topic.name"

	readCommitted = "read_committed"

	// configsTimeout limits a lookup by a member that runs.
	configsTimeout = 5 * time.Second
)

// groupConfigs has what the member knows of its group's configs. A stored value never changes.
type groupConfigs struct {
	isolation, start configs.GroupValue
	deliveryLimit    int
	window           int   // how many records a partition delivers from its first unfinished one on
	hasDeadLetters   bool  // the brokers write dead letters
	unreadable       error // why the brokers have refused the last lookup, or nil
}

// defaultGroupConfigs are those of Apache Kafka. They stand if the member may not read the group's configs.
var defaultGroupConfigs = groupConfigs{deliveryLimit: 5, window: 2000}

func (g *groupConfigs) readsCommitted() bool { return g.isolation.Text == readCommitted }

// halfWindow returns half of the records that a broker delivers from the first unfinished one of a partition on. Other
// members may have had the rest.
func (c *Consumer) halfWindow() int64 { return int64(c.group.Load().window / 2) }

// groupConfig returns a config of the share group, or "" if it cannot be read.
func (c *Consumer) groupConfig(key string) string {
	ctx, cancel := context.WithTimeout(c.ctx, configsTimeout)
	defer cancel()
	values, _ := configs.OfGroup(ctx, c.cfg.Client, c.cfg.Group, key)
	return values[key].Text
}

// refreshGroupConfigs looks the configs up. After an error, the last known values stand.
func (c *Consumer) refreshGroupConfigs(ctx context.Context) error {
	values, err := configs.OfGroup(ctx, c.cfg.Client, c.cfg.Group,
		isolationKey, startKey, deliveryLimitKey, windowKey, deadLettersKey)
	if isTemporary(err) || (err != nil && ctx.Err() != nil) {
		return err
	}

	g := *c.group.Load()
	g.unreadable = err
	if err == nil {
		g.isolation, g.start = values[isolationKey], values[startKey]
		g.hasDeadLetters = values[deadLettersKey].Text != ""
	}
	if n, err := strconv.Atoi(values[deliveryLimitKey].Text); err == nil {
		g.deliveryLimit = n
	}
	if n, err := strconv.Atoi(values[windowKey].Text); err == nil {
		g.window = n
	}
	c.group.Store(&g)
	return err
}

// NeedDeadLetters fails unless the brokers have a dead-letter topic for the group. It waits while they do not respond.
func (c *Consumer) NeedDeadLetters(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	var values map[string]configs.GroupValue
	err := c.untilResponse(ctx, func(ctx context.Context) (err error) {
		values, err = configs.OfGroup(ctx, c.cfg.Client, c.cfg.Group, deadLettersKey)
		return err
	})

	const needs = "consumer: Run: share group %s needs a dead-letter topic, or one bad job stalls it: pass consumer.DeadLetter"
	switch ended := cmp.Or(context.Cause(c.ctx), context.Cause(ctx)); {
	case ended != nil:
		return ended
	case err != nil:
		return fmt.Errorf(needs+"; reading the group's own %s, which needs DescribeConfigs on the group, has failed: %w",
			c.cfg.Group, deadLettersKey, err)
	case values[deadLettersKey].Text == "":
		return fmt.Errorf(needs+", or set the group's %s", c.cfg.Group, deadLettersKey)
	}
	return nil
}

// followGroupConfigs looks the configs up now and then. The start has done so first.
func (c *Consumer) followGroupConfigs() {
	for wait.Sleep(c.ctx, 5*time.Minute) == nil {
		ctx, cancel := context.WithTimeout(c.ctx, configsTimeout)
		_ = c.refreshGroupConfigs(ctx)
		cancel()
	}
}

// setGroupConfig sets a config that the group has no value for. of returns the config's field.
func (c *Consumer) setGroupConfig(ctx context.Context, key, value string, of func(*groupConfigs) *configs.GroupValue) error {
	g := *c.group.Load()
	switch {
	case c.cfg.KeepsGroupConfigs || of(&g).Set:
		return nil
	case g.unreadable != nil: // it might overwrite an operator's choice
		return fmt.Errorf("read %s: %w", key, g.unreadable)
	}
	if err := configs.SetForGroup(ctx, c.cfg.Client, c.cfg.Group, key, value); err != nil {
		return fmt.Errorf("set %s: %w", key, err)
	}
	*of(&g) = configs.GroupValue{Text: value, Set: true}
	c.group.Store(&g)
	return nil
}
