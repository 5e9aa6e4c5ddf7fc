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
// If the topic is deleted, the registry creates it again and writes its state back: see restore.
//
// One goroutine reads the topic and applies its records. Another one watches for its deletion. Writes run on the
// caller's goroutine, one at a time.
package topic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/txn"
)

// Log reads and writes the registry's topic.
type Log struct {
	name    string
	client  *client.Client // the caller's
	catalog *catalog.Catalog
	logger  *slog.Logger
	open    context.Context // ends with Close
	stop    context.CancelFunc
	done    chan struct{} // closed when watch has returned
	doubts  chan struct{} // has a token if the topic may have been deleted

	current    atomic.Pointer[reading] // replaced only by the holder of turn
	unrestored atomic.Pointer[error]   // why the last attempt to restore the topic failed; nil after a success

	turn    chan struct{} // a lock with one token; it guards the fields below
	session *txn.Session  // nil when another registry may have the transactional id
	losses  int           // how often this registry was fenced since its last write
	took    time.Duration // how long it last took to get the transactional id
	repairs []string      // of the topic that is being restored
}

// Open creates the topic if it is missing, applies its records to c, and goes on doing so until Close.
func Open(ctx context.Context, cl *client.Client, name string, c *catalog.Catalog, logger *slog.Logger) (*Log, error) {
	l := &Log{name: name, client: cl, catalog: c, logger: logger,
		done: make(chan struct{}), doubts: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
	l.open, l.stop = context.WithCancel(context.Background())
	topic, err := l.startReading(ctx, nil)
	if err != nil {
		l.stop()
		return nil, err
	}
	if len(topic.repairs) > 0 {
		logger.Warn("the registry's topic had wrong settings", "topic", name, "found", strings.Join(topic.repairs, "; "))
	}
	l.turn <- struct{}{}
	go l.watch()    // Close stops it
	if topic.made { // nothing to read yet; the first write takes the transactional id
		return l, nil
	}
	if err := l.Sync(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// ErrClosed means that Close was called.
var ErrClosed = errors.New("the registry is closed, or starts again")

// Err returns why the registry must refuse all requests, or nil.
func (l *Log) Err() error {
	if l.open.Err() != nil {
		return ErrClosed
	}
	if err := l.unrestored.Load(); err != nil {
		return *err
	}
	if r := l.current.Load(); !r.gone() {
		return context.Cause(r.ctx)
	}
	return nil
}

// closeTimeout is how long Close waits for a write.
const closeTimeout = 10 * time.Second

// Close stops reading and writing. The client stays open.
func (l *Log) Close() error {
	errs := []error{l.restoreBeforeClose()}
	l.stop()
	<-l.done
	select {
	case <-l.turn: // never released, so no write starts after Close
		if l.session != nil {
			errs = append(errs, l.session.Close())
		}
	case <-time.After(closeTimeout):
		errs = append(errs, fmt.Errorf("a write to the topic %s did not end within %v", l.name, closeTimeout))
	}
	return errors.Join(append(errs, l.current.Load().close())...)
}
