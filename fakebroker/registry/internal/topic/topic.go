// Package topic reads and writes the log of a registry: a compacted topic with one partition.
//
// Any number of registries may write. They share one transactional id, so Kafka lets only one of them write at a time.
// A registry decides and writes in these steps:
//
//	take the transactional id     this fences the others: their transactions abort, and their next one fails
//	write a NOOP, read up to it   now this registry has applied every record ever written
//	decide                        for example, that the next schema id is 7
//	write in a transaction        if another registry has fenced this one since, start again
//
// A registry keeps the id until it is fenced, so a single writer needs only the last two steps. A fenced registry backs
// off before it takes the id again, so that the other one can finish.
//
// One goroutine reads the topic and applies its records. Writes run on the caller's goroutine, one at a time.
package topic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/catalog"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Log reads and writes the registry's topic.
type Log struct {
	name   string
	apply  func(r catalog.Record, time int64) error
	logger *slog.Logger
	reader *consumer.Consumer
	open   context.Context // ends with Close
	stop   context.CancelFunc
	done   chan struct{} // closed when read has returned

	turn    chan struct{} // a lock with one token; it guards the four fields below
	writer  *client.Client
	session *txn.Session  // nil when another registry may have the transactional id
	losses  int           // how often this registry was fenced since its last write
	took    time.Duration // how long it last took to get the transactional id

	mu      sync.Mutex
	next    int64       // all records before this offset are applied
	applied int         // how many records are applied
	changed wait.Signal // notified when next or broken changes
	broken  error       // why reading has ended, if it has
}

// Open creates the topic if it is missing, reads it, and keeps reading until Close. apply gets each record in order,
// from one goroutine.
func Open(ctx context.Context, cl *client.Client, name string, apply func(r catalog.Record, time int64) error, logger *slog.Logger) (*Log, error) {
	made, err := ensure(ctx, cl, name)
	if err != nil {
		return nil, err
	}
	reader, err := consumer.New(cl, consumer.Assign(name, 0), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted), consumer.LowLatency())
	if err != nil {
		return nil, err
	}
	// Being fenced is normal here, so the writer has its own client that logs nothing. Failures are returned as errors.
	writer, err := client.New(func(c *client.Config) { *c = cl.Config(); c.Logger = slog.New(slog.DiscardHandler) })
	if err != nil {
		return nil, errors.Join(err, reader.Close())
	}
	reading, stop := context.WithCancel(context.Background())
	l := &Log{writer: writer, name: name, apply: apply, logger: logger, reader: reader, open: reading, stop: stop, done: make(chan struct{}), turn: make(chan struct{}, 1)}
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
		if ctx.Err() == nil && isOutage(err) {
			l.logger.Warn("the registry cannot reach its topic, and keeps trying", "topic", l.name, "error", err)
			continue
		}
		if err != nil {
			if errors.Is(err, consumer.ErrTopicReplaced) { // the consumer's advice is for programmers
				err = errors.New("it was deleted and created again: restart the registry")
			}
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

// isOutage reports whether the reader goes on by itself when the brokers are back. A deleted topic is no outage.
func isOutage(err error) bool {
	if err == nil || errors.Is(err, errcode.UnknownTopicOrPartition) || errors.Is(err, errcode.UnknownTopicId) {
		return false
	}
	return client.Retriable(err) || errors.Is(err, consumer.ErrNoLeader)
}

func (l *Log) advance(next int64, broken error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next, l.broken = max(l.next, next), broken
	l.applied++
	l.changed.Notify()
}

// await waits until all records before an offset are applied.
func (l *Log) await(ctx context.Context, next int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.broken == nil && l.next < next {
		if err := l.changed.Wait(ctx, &l.mu); err != nil {
			return fmt.Errorf("the topic %s was not read up to offset %d: %w", l.name, next, err)
		}
	}
	return l.broken
}

// count returns how many records are applied.
func (l *Log) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.applied
}

// Err returns why reading the topic has ended, or nil while it continues.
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
	case <-l.turn: // never released, so no write starts after Close
		if l.session != nil {
			errs = append(errs, l.session.Close())
		}
	case <-time.After(closeTimeout):
		errs = append(errs, fmt.Errorf("a write to the topic %s did not end within %v", l.name, closeTimeout))
	}
	return errors.Join(append(errs, l.writer.Close(), l.reader.Close())...)
}
