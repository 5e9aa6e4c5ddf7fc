package main

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
)

const (
	maxAttempts = 8
	maxWaiting  = 100 // a key's queue is one record of the changelog, and so must stay below 1 MB
)

// sender delivers an event to another system.
type sender func(ctx context.Context, event string) error

// queue is the state of a key. Only its first event is tried.
type queue struct {
	Events   []string
	Failures int
}

// failure is an event that was given up.
type failure struct{ Event, Error string }

func inOrder(send sender) *stream.App {
	app := stream.New("inorder", stream.DeadLetter("inorder-dead"))
	stream.Process(stream.From[string, string](app, "events"), "queues", send.retry).To("inorder-failed")
	return app
}

// retry makes at most one attempt in a call, so that a long queue does not outlast the transaction.
func (send sender) retry(r stream.Record[string, string], s *stream.State[queue], giveUp func(failure)) error {
	q := &s.Value
	if !s.Woke {
		if len(q.Events) == maxWaiting {
			return consumer.Permanent(errors.New("too many events of this key are waiting"))
		}
		q.Events = append(q.Events, r.Value)
		if len(q.Events) > 1 {
			return nil // the timer is set already
		}
	}
	if err := send(r.Context(), q.Events[0]); err != nil {
		if r.Context().Err() != nil {
			return err // the worker stops or aborts, so this attempt does not count
		}
		q.Failures++
		if q.Failures < maxAttempts {
			s.Wake = later(time.Now(), r.Time).Add(time.Second << (q.Failures - 1))
			return nil
		}
		giveUp(failure{q.Events[0], err.Error()})
	}
	*q, s.Wake = queue{Events: q.Events[1:]}, r.Time // the next event at once
	if len(q.Events) == 0 {
		*s = stream.State[queue]{} // deletes state and timer
	}
	return nil
}

// later is for the start of a backoff. A timer fires by the clock or by event time, whichever reaches it first. From an
// old record's time, all attempts would be due at once. From the clock, so would those of a record that is ahead of it.
func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
