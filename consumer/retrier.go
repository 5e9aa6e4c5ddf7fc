package consumer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retrier"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// attachRetrier connects the retrier of a Run or a pipe to the consumer that it reads from, until detach is called.
// Meanwhile Health has its problems. deadLetter is the dead-letter topic, or "".
func attachRetrier(c *Consumer, r *retrier.Retrier, deadLetter string) (detach func()) {
	r.Log = c.cl.Logger().With("group", c.cfg.groupName())
	r.ReportOutage = func(tp TopicPartition, age time.Duration, err error) { reportOutage(c, tp, age, err) }
	var warned sync.Once
	r.LeavesOut = func(topic string) bool {
		isRetryTopic := slices.ContainsFunc(r.Policy.Topics, func(t retry.Topic) bool { return t.Name == topic })
		if !isRetryTopic && (topic != deadLetter || !byPattern(c, topic)) {
			return false
		}
		warned.Do(func() {
			r.Log.Warn("kafka consumer: the subscription includes a topic that failed records are written to; "+
				"its records are skipped", "topic", topic)
		})
		return true
	}
	if slices.Contains(c.cfg.names(), deadLetter) && !c.cfg.UntilEnd {
		r.Log.Warn("kafka consumer: the dead-letter topic is also an input, so a bad record goes round for ever",
			"topic", deadLetter)
	}
	remove := c.retriers.Add(r)
	ctx, cancel := context.WithCancel(c.life)
	var check sync.WaitGroup
	if deadLetter != "" {
		check.Go(func() { r.WatchDeadLetter(ctx, c.cl, deadLetter) }) // ends with ctx
	}
	return func() {
		cancel()
		check.Wait()
		remove()
		if !c.retriers.Any() {
			c.progress.EndOutage()
		}
	}
}

// reportOutage reports that another system is down, or with a nil error that it is back.
func reportOutage(c *Consumer, tp TopicPartition, age time.Duration, err error) {
	if err != nil {
		c.progress.BeginOutage(time.Now().Add(-age), err)
		c.noteOutage(tp, age, err)
	} else {
		c.progress.EndOutage()
		c.noteOutageEnded(tp, age)
	}
}

// byPattern reports whether the consumer reads a topic only because a pattern matches it.
func byPattern(c *Consumer, topic string) bool {
	s := c.subscribed.Load()
	return s != nil && s.Pattern != nil && !slices.Contains(s.Topics, topic)
}
