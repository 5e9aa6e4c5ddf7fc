// Package topic reads and writes the log of a registry: a compacted topic with one partition.
//
// Any number of registries may write. They share one transactional id, which Kafka gives to one of them at a time. So a registry
// decides and writes like this:
//
//	take the transactional id     the transactions of others end, and their next one fails
//	write a NOOP, read up to it   now this registry knows everything that was ever written
//	decide                        such as: the next id is 7
//	write in a transaction        it fails if another registry has taken the id since: take it back, and decide again
//
// The id stays with a registry until another one takes it, so one that writes alone does the last two steps only. Who has lost the id
// waits a while before it takes it back, so that the other one gets something done.
//
//	topic.go   Open, Close, reading
//	create.go  the topic itself
//	update.go  writing
package topic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/catalog"
	"github.com/ottla-kafka/ottla/txn"
)

// Log is the topic.
type Log struct {
	name   string
	apply  func(r catalog.Record, time int64) error
	logger *slog.Logger
	reader *consumer.Consumer
	open   context.Context // ends with Close
	stop   context.CancelFunc
	done   chan struct{} // closed when read has returned

	turn    chan struct{} // holds one token: who has it writes, and owns what follows
	writer  *client.Client
	session *txn.Session  // nil when another registry may have the transactional id
	losses  int           // how often it was lost since the last write
	took    time.Duration // how long it took to take the id

	mu      sync.Mutex
	next    int64         // all records before this offset are applied
	applied int           // how many there were
	changed chan struct{} // closed when next or broken changes
	broken  error         // reading has ended
}

// Open makes the topic if it is missing, reads it, and goes on reading until Close. apply gets each record in order, from one
// goroutine.
func Open(ctx context.Context, cl *client.Client, name string, apply func(r catalog.Record, time int64) error, logger *slog.Logger) (*Log, error) {
	made, err := ensure(ctx, cl, name)
	if err != nil {
		return nil, err
	}
	reader, err := consumer.New(cl, consumer.Assign(name, 0), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted), consumer.LowLatency())
	if err != nil {
		return nil, err
	}
	// Losing the transactional id is usual here. Its own client says so to nobody; what goes wrong is returned.
	writer, err := client.New(func(c *client.Config) { *c = cl.Config(); c.Logger = slog.New(slog.DiscardHandler) })
	if err != nil {
		return nil, errors.Join(err, reader.Close())
	}
	reading, stop := context.WithCancel(context.Background())
	l := &Log{writer: writer, name: name, apply: apply, logger: logger, reader: reader, open: reading, stop: stop, done: make(chan struct{}), turn: make(chan struct{}, 1), changed: make(chan struct{})}
	l.turn <- struct{}{}
	go l.read(reading) // Close stops it
	if made {          // nothing to read yet; the first write takes the transactional id
		return l, nil
	}
	if err := l.Sync(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// read applies records until ctx ends or the topic cannot be read any more.
func (l *Log) read(ctx context.Context) {
	defer close(l.done)
	for r, err := range l.reader.Records(ctx) {
		if err != nil {
			if ctx.Err() == nil {
				l.logger.Error("the registry cannot read its topic", "topic", l.name, "error", err)
				l.advance(0, fmt.Errorf("the topic %s cannot be read: %w", l.name, err))
			}
			return
		}
		if err := l.apply(catalog.Record{Key: r.Key, Value: r.Value}, r.Timestamp.UnixMilli()); err != nil {
			l.logger.Warn("the registry ignores a record of its topic", "topic", l.name, "offset", r.Offset, "reason", err)
		}
		l.advance(r.Offset+1, nil)
	}
}

func (l *Log) advance(next int64, broken error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next, l.broken = max(l.next, next), broken
	l.applied++
	close(l.changed)
	l.changed = make(chan struct{})
}

// await waits until all records before an offset are applied.
func (l *Log) await(ctx context.Context, next int64) error {
	for {
		l.mu.Lock()
		reached, changed, broken := l.next >= next, l.changed, l.broken
		l.mu.Unlock()
		if broken != nil || reached {
			return broken
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("the topic %s was not read up to offset %d: %w", l.name, next, context.Cause(ctx))
		}
	}
}

// count is how many records are applied.
func (l *Log) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.applied
}

// Err is why the topic is not read any more, nil if it is.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.broken
}

// closeTimeout is how long Close waits for a write.
const closeTimeout = 10 * time.Second

// Close stops reading and writing. The client stays open.
func (l *Log) Close() error {
	l.stop()
	<-l.done
	var errs []error
	select {
	case <-l.turn: // never given back: nobody writes after Close
		if l.session != nil {
			errs = append(errs, l.session.Close())
		}
	case <-time.After(closeTimeout):
		errs = append(errs, fmt.Errorf("a write to the topic %s did not end within %v", l.name, closeTimeout))
	}
	return errors.Join(append(errs, l.writer.Close(), l.reader.Close())...)
}
