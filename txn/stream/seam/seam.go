// Package seam is the internal API through which package fakebroker/streamtest drives a stream.App. Programs use those
// two packages instead.
package seam

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
)

// Topics returns the topics that an application reads and writes, without the internal ones. The error lists the mistakes
// in its description.
func Topics(a *stream.App) (topics []string, err error) {
	plan, err := hooks.Of(a).Plan()
	topics = plan.Sources
	for _, g := range plan.Globals {
		topics = append(topics, g.Topic)
	}
	return append(topics, plan.Outputs...), err
}

// AwaitGlobal waits until the global tables of a topic, if any, have all that was committed before the call.
func AwaitGlobal(ctx context.Context, a *stream.App, topic string) (err error) {
	for _, copies := range hooks.Of(a).Globals {
		if loaded := copies.Current(); copies.Topic == topic && loaded != nil {
			err = errors.Join(err, loaded.CaughtUp(ctx))
		}
	}
	return err
}

// Run is App.Run with at least some workers.
func Run(ctx context.Context, a *stream.App, cl *client.Client, workers int) error {
	return hooks.Of(a).Run(ctx, cl, workers)
}

// Settled reports whether this process has all tasks, and they have processed and committed all that was written before
// a time, through all stages.
func Settled(a *stream.App, since time.Time) bool {
	return hooks.Of(a).Statuses.Settled(since.UnixMilli())
}

// Encode encodes a key or value in the format that its type has in a topic. The result is nil for null.
func Encode(a *stream.App, topic string, v any) ([]byte, error) {
	return hooks.Of(a).Formats.EncodeAny(topic, v)
}

// Decoder returns the decoder that T has in a topic. It is not for null.
func Decoder[T any](a *stream.App, topic string) consumer.Decoder[T] {
	c := format.For[T](hooks.Of(a).Formats, topic)
	return c.Decoder
}
