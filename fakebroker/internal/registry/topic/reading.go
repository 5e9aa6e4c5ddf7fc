package topic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// errGone ends the reading of a topic that was deleted. Another topic may have its name by now.
var errGone = errors.New("the topic was deleted")

// reading applies the records of one topic, from its start. A topic that is created again gets a new reading, with a
// new client, so no offset and no metadata of the old one is used.
type reading struct {
	id       wire.UUID
	client   *client.Client
	consumer *consumer.Consumer
	ctx      context.Context // ends with errGone, with an error that is final, or with Close
	end      context.CancelCauseFunc
	done     chan struct{} // closed when read has returned
	settled  time.Time     // when changes may be written again after a restore; guarded by Log.turn

	mu      sync.Mutex
	next    int64          // all records before this offset are applied
	applied int            // how many records are applied
	changed wait.Signal    // notified when next changes
	merge   *catalog.Merge // not nil until the schemas of a deleted topic are written back
}

// newClient returns a client that creates no topic by accident. It logs nothing, because being fenced is normal here.
// Failures are returned as errors.
func newClient(like *client.Client) (*client.Client, error) {
	return client.New(func(c *client.Config) {
		*c = like.Config()
		c.Logger = slog.New(slog.DiscardHandler)
		c.AutoCreateTopics = false
	})
}

// startReading creates the topic if it is missing, and makes it the current one. merge is nil for the first topic.
func (l *Log) startReading(ctx context.Context, merge *catalog.Merge) (found, error) {
	cl, err := newClient(l.client)
	if err != nil {
		return found{}, err
	}
	topic, err := ensure(ctx, admin.New(l.client), cl, l.name)
	if err != nil {
		return topic, errors.Join(err, cl.Close())
	}
	r := &reading{id: topic.id, client: cl, merge: merge, done: make(chan struct{})}
	r.ctx, r.end = context.WithCancelCause(l.open)
	r.consumer, err = consumer.New(cl, consumer.Assign(l.name, 0), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.LowLatency(),
		consumer.OnTopicReplaced(consumer.ReplacedStop), consumer.OnEvent(func(e consumer.Event) {
			if e.Kind == consumer.EventReset && e.New.Offset < e.Old.Offset { // brokers before 2.8 have no topic ids
				r.end(errGone)
			}
			if e.Kind == consumer.EventRetrying {
				l.suspect()
			}
		}))
	if err != nil {
		r.end(err)
		return topic, errors.Join(err, cl.Close())
	}
	l.current.Store(r)
	go l.read(r) // reading.close stops it
	return topic, nil
}

// read applies records until the reading ends.
func (l *Log) read(r *reading) {
	defer close(r.done)
	defer l.suspect()
	for record, err := range r.consumer.Records(r.ctx) {
		switch {
		case r.ctx.Err() != nil:
			return
		case err == nil:
			l.apply(r, record)
		case errors.Is(err, consumer.ErrTopicReplaced):
			r.end(errGone)
		case errors.Is(err, errcode.UnknownTopicOrPartition), errors.Is(err, errcode.UnknownTopicId):
			l.suspect()
		case client.Retriable(err), errors.Is(err, consumer.ErrNoLeader):
			l.logger.Warn("the registry cannot reach its topic, and keeps trying", "topic", l.name, "error", err)
		default:
			l.logger.Error("the registry cannot read its topic", "topic", l.name, "error", err)
			r.end(fmt.Errorf("the topic %s cannot be read: %w", l.name, err))
		}
	}
}

func (l *Log) apply(r *reading, record consumer.Record) {
	apply := l.catalog.Apply
	if merge := r.merging(); merge != nil {
		apply = merge.Apply
	}
	if err := apply(catalog.Record{Key: record.Key, Value: record.Value}, record.Timestamp.UnixMilli()); err != nil {
		l.logger.Warn("the registry ignores a record of its topic", "topic", l.name, "offset", record.Offset, "reason", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next = record.Offset + 1
	r.applied++
	r.changed.Notify()
}

// await waits until all records before an offset are applied. ctx must end with the reading.
func (r *reading) await(ctx context.Context, next int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.next < next {
		if err := r.changed.Wait(ctx, &r.mu); err != nil {
			return fmt.Errorf("it was not read up to offset %d: %w", next, err)
		}
	}
	return nil
}

// position returns the offset of the next record, and how many records are applied.
func (r *reading) position() (next int64, applied int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next, r.applied
}

func (r *reading) merging() *catalog.Merge {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.merge
}

func (r *reading) endMerge() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.merge = nil
}

func (r *reading) gone() bool { return errors.Is(context.Cause(r.ctx), errGone) }

// close may be called more than once.
func (r *reading) close() error {
	r.end(nil)
	<-r.done
	return errors.Join(r.consumer.Close(), r.client.Close())
}
