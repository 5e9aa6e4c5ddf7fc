package retrier

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
)

// WatchDeadLetter reports a dead-letter topic that is missing, until it exists or ctx ends.
func (r *Retrier) WatchDeadLetter(ctx context.Context, cl *client.Client, topic string) {
	letter.AwaitTopic(ctx, cl, topic, func(problem letter.Problem) {
		if problem.Certain || problem.Text == "" {
			r.SetMissing(problem.Text)
		}
		if problem.Text != "" {
			r.Log.Warn("kafka consumer: "+problem.Text, "topic", topic)
		}
	})
}
