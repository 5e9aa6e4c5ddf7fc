package consumer

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// ownLetters returns a function that reports whether Run or a pipe reads a topic of its own letters by accident. The
// records of such a topic are skipped. deadLetter is the dead-letter topic, or "".
func (c *Consumer) ownLetters(retries []retry.Topic, deadLetter string) func(topic string) bool {
	log := c.cl.Logger().With("group", c.cfg.groupName())
	if c.cfg.names(deadLetter) && !c.cfg.UntilEnd {
		log.Warn("kafka consumer: the dead-letter topic is also an input, so a bad record goes round for ever",
			"topic", deadLetter)
	}

	var warned sync.Once
	return func(topic string) bool {
		isRetryTopic := slices.ContainsFunc(retries, func(t retry.Topic) bool { return t.Name == topic })
		if !isRetryTopic && (topic != deadLetter || !byPattern(c, topic)) {
			return false
		}
		warned.Do(func() {
			log.Warn("kafka consumer: the subscription includes a topic that failed records are written to; "+
				"its records are skipped", "topic", topic)
		})
		return true
	}
}

// byPattern reports whether the consumer reads a topic only because a pattern matches it.
func byPattern(c *Consumer, topic string) bool {
	s := c.subscribed.Load()
	return s != nil && s.Pattern != nil && !slices.Contains(s.Topics, topic)
}

// reportOutage reports a misfit, or that another system is down, or with a nil error that it is back.
func (c *Consumer) reportOutage(tp TopicPartition, age time.Duration, err error) {
	if retry.IsMisfit(err) {
		c.driver.Note(machine.NoticeHeldBack, tp, "a record does not fit the program; no attempt is counted", err)
		return
	}
	if err != nil {
		text := fmt.Sprintf("down for %s; no attempt is counted", age.Round(time.Second))
		c.driver.Note(machine.NoticeOutage, tp, text, err)
		return
	}

	c.monitor.progress.KeepAlive()
	if r := c.retries.Load(); r != nil {
		r.monitor.progress.KeepAlive()
	}
	c.driver.Note(machine.NoticeOutageEnded, tp, fmt.Sprintf("it was down for %s", age.Round(time.Millisecond)), nil)
}
