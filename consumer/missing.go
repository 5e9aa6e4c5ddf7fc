package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// missingAfter is how long a topic may be unknown before the log says so: it may have been created a moment ago.
const missingAfter = 3 * time.Second

// warnIfMissing warns, once, of topics that the consumer is to read and that do not exist. It does not wait.
func (c *Consumer) warnIfMissing(topics []string) {
	if len(topics) == 0 {
		return
	}
	c.watchers.Go(func() { // ends with c.life
		for pause := missingAfter; wait.Sleep(c.life, pause) == nil; pause = 10 * time.Second {
			missing, checked := c.missing(topics)
			for _, name := range missing {
				text := "kafka consumer: topic " + name + " does not exist"
				if other := seam.SimilarTopic(c.life, c.cl, name); other != "" {
					text += "; did you mean " + other + "?"
				}
				c.cl.Logger().Warn(text, "topic", name, "group", c.cfg.Group.ID)
			}
			if checked {
				return
			}
		}
	})
}

// missing returns the topics that do not exist. checked is false if the metadata request failed.
func (c *Consumer) missing(topics []string) (missing []string, checked bool) {
	var unknown []string
	for _, name := range topics {
		if t := c.cl.Topology().Topic(name); t == nil || len(t.Partitions) == 0 {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return nil, true
	}
	ctx, cancel := context.WithTimeout(c.life, c.cl.Config().RequestTimeout)
	defer cancel()
	all, err := c.listTopics(ctx, unknown)
	for _, t := range all {
		if t.Name != nil && errcode.Code(t.ErrorCode) == errcode.UnknownTopicOrPartition {
			missing = append(missing, *t.Name)
		}
	}
	return missing, err == nil
}

// topicCodes returns the metadata error code of each subscribed topic: None, or why it cannot be read.
func (c *Consumer) topicCodes() map[string]errcode.Code {
	codes := map[string]errcode.Code{}
	if s := c.subscribed.Load(); s != nil {
		for _, name := range s.topics {
			if t := c.cl.Topology().Topic(name); t != nil && (t.Err == errcode.UnknownTopicOrPartition || !t.Err.Retriable()) {
				codes[name] = t.Err
			}
		}
	}
	return codes
}

func topicProblem(name string, code errcode.Code) string {
	if code == errcode.UnknownTopicOrPartition {
		return "topic " + name + " does not exist"
	}
	return fmt.Sprintf("topic %s cannot be read: %v", name, code)
}

// warnIfGone warns about topics that were deleted or became unauthorized since the last check. A group would just
// revoke their partitions without an error.
func (c *Consumer) warnIfGone(before, now map[string]errcode.Code) {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		was, known := before[name]
		code := now[name]
		neverExisted := !known && code == errcode.UnknownTopicOrPartition
		if code != errcode.None && code != was && !neverExisted { // warnIfMissing covers topics that never existed
			c.cl.Logger().Warn("kafka consumer: "+topicProblem(name, code), "topic", name, "group", c.cfg.Group.ID)
		}
	}
}
