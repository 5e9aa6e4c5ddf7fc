package otelkafka

import (
	"context"
	"slices"

	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/consumer"
)

type batchHandler = func(context.Context, []consumer.Record) error

// surroundBatch gives each call a span. A batch has many senders, so none of them is its parent.
func (c *consuming) surroundBatch(next batchHandler) batchHandler {
	return func(ctx context.Context, batch []consumer.Record) error {
		linked := batch[:min(len(batch), maxOpen)]
		links := make([]trace.Link, len(linked))
		bare := withoutSpan(ctx, trace.SpanFromContext(ctx))
		for i := range linked {
			r := &linked[i]
			headers := carrier(r.Headers)
			links[i] = trace.LinkFromContext(c.Propagator.Extract(bare, &headers), place(r.Partition, r.Offset)...)
		}
		traced := slices.DeleteFunc(slices.Clone(links), func(l trace.Link) bool { return !l.SpanContext.IsValid() })

		of := c.calls.get(topicOf(batch), c.group(), server{})
		ctx, s := c.begin(ctx, of, append(of.start, trace.WithLinks(traced...)))
		if s.span.IsRecording() {
			s.span.SetAttributes(batchSize(len(batch)))
			for i, r := range linked {
				c.remember(r.TopicPartition(), processed{r.Offset, links[i].SpanContext, s.span.SpanContext()})
			}
		}

		failure := errNoReturn
		defer func() { c.end(ctx, s, of, c.processes, failure) }()
		err := next(ctx, batch)
		failure = err
		if list, ok := err.(consumer.BatchErrors); ok && len(list) == 0 {
			failure = nil
		}
		return err
	}
}

// topicOf returns the topic of all records, or "" if they have several.
func topicOf(batch []consumer.Record) (topic string) {
	for i := range batch {
		if i > 0 && batch[i].Topic != topic {
			return ""
		}
		topic = batch[i].Topic
	}
	return topic
}
