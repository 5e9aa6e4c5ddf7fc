package producer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// missingAfter is how long a call waits for a topic before the log says that it does not exist.
const missingAfter = 3 * time.Second

// warnIfMissing logs a warning if the topic still does not exist after missingAfter, once per topic. The caller must
// cancel ctx and then call stop.
func (p *Producer) warnIfMissing(ctx context.Context, name string) (stop func()) {
	done := make(chan struct{})
	timer := time.AfterFunc(missingAfter, func() { // ends soon after ctx
		defer close(done)
		if t := p.cl.Topology().Topic(name); t == nil || t.Err != errcode.UnknownTopicOrPartition || !p.markMissing(name) {
			return // there is no metadata yet, or the topic has another problem
		}
		text := "kafka: records wait for topic " + name + ", which does not exist"
		if other := seam.SimilarTopic(ctx, p.cl, name); other != "" {
			text += "; did you mean " + other + "?"
		}
		p.cl.Logger().Warn(text, "topic", name)
	})
	return func() {
		if !timer.Stop() {
			<-done
		}
	}
}

// markMissing records that a topic does not exist. It returns false if that was known.
func (p *Producer) markMissing(name string) bool {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	known := p.missing[name]
	p.missing[name] = true
	return !known
}
