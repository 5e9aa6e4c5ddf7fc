package topic

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// retryBackoff spaces the lookups of the topic, and the attempts to restore it.
var retryBackoff = backoff.Exponential{First: 50 * time.Millisecond, Most: 5 * time.Second}

// lastLookTimeout is how long Close waits to learn whether the topic exists. The cluster may have stopped.
const lastLookTimeout = 200 * time.Millisecond

// settleTime is how long changes wait after a restore. Meanwhile other registries write back the versions that this one
// had not read. A change could otherwise contradict them.
const settleTime = 5 * time.Second

// suspect makes watch check whether the topic still exists.
func (l *Log) suspect() { signal(l.doubts) }

// watch checks the topic after each doubt. It never waits for a write, because a write to a deleted topic waits for it.
func (l *Log) watch() {
	defer close(l.done)
	lost := make(chan struct{}, 1)
	var restorer sync.WaitGroup
	defer restorer.Wait()
	restorer.Go(func() { l.restoreAfter(lost) })
	for l.awaitSignal(l.doubts) {
		l.look()
		if l.needsRestore() {
			signal(lost)
		}
		if wait.Sleep(l.open, retryBackoff.First) != nil {
			return
		}
	}
}

// restoreAfter restores a deleted topic without waiting for a request. Until then the schemas are only in memory.
func (l *Log) restoreAfter(lost <-chan struct{}) {
	for l.awaitSignal(lost) {
		for failures := 1; l.needsRestore() && l.Update(l.open, nothing) != nil; failures++ {
			l.suspect()
			if wait.Sleep(l.open, retryBackoff.Exact(failures+1)) != nil {
				return
			}
		}
	}
}

// signal sends on a channel of capacity 1 without blocking.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSignal returns false if the log is closed first.
func (l *Log) awaitSignal(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-l.open.Done():
		return false
	}
}

func nothing() ([]catalog.Record, error) { return nil, nil }

// look ends the current reading if its topic was deleted. One broker may lag, so only the controller's response to
// CreateTopics proves that the topic is missing. If the two disagree, the topic may be a new one, so look asks again.
func (l *Log) look() {
	r := l.current.Load()
	adm := admin.New(r.client)
	for attempt := 1; r.ctx.Err() == nil; attempt++ {
		topics, err := adm.DescribeTopics(r.ctx, l.name)
		if err == nil && topics[0].ID != r.id {
			r.end(errGone)
		}
		if !errors.Is(err, errcode.UnknownTopicOrPartition) {
			return
		}

		made, err := create(r.ctx, adm, l.name)
		refused := err != nil && !client.Retriable(err)
		if made || refused {
			r.end(errGone)
		}
		_ = wait.Sleep(r.ctx, retryBackoff.Exact(attempt)) // its error also ends the loop
	}
}

func (l *Log) needsRestore() bool {
	r := l.current.Load()
	return r.gone() || (r.ctx.Err() == nil && r.merging() != nil)
}

// restore writes the state back if the topic was deleted. While that fails, Err says why. The caller holds turn.
func (l *Log) restore(ctx context.Context) error {
	for l.needsRestore() {
		err := l.writeBack(ctx)
		if errors.Is(err, errGone) && wait.Sleep(ctx, retryBackoff.First) == nil { // deleted once more
			continue
		}
		if err == nil {
			l.unrestored.Store(nil)
			break
		}
		err = fmt.Errorf("the topic %s was deleted, and the schemas cannot be written back: %w", l.name, err)
		earlier := l.unrestored.Swap(&err)
		if earlier == nil && l.open.Err() == nil {
			l.logger.Error("the registry refuses all requests", "topic", l.name, "error", err)
		}
		return err
	}
	return l.Err()
}

// writeBack reads the new topic to its end, and then adds in one transaction what the topic lacks.
func (l *Log) writeBack(ctx context.Context) error {
	if old := l.current.Load(); old.gone() {
		l.abandon()
		l.losses = 0
		old.close() // its errors are about the deleted topic
		topic, err := l.startReading(ctx, l.catalog.Merge())
		if err != nil {
			return err
		}
		l.repairs = topic.repairs
	}
	r := l.current.Load()
	merge, written := r.merging(), 0
	err := l.update(ctx, func() ([]catalog.Record, error) {
		missing := merge.Missing()
		written = len(missing)
		return append(missing, catalog.Noop()), nil
	})
	if err != nil {
		return err
	}
	if err := merge.Conflict(); err != nil {
		err = fmt.Errorf("%w: restart this registry to serve the new topic", err)
		r.end(err)
		return err
	}
	r.endMerge()
	r.settled = time.Now().Add(settleTime)
	attrs := []any{"topic", l.name, "records", written}
	if len(l.repairs) > 0 {
		attrs = append(attrs, "found", strings.Join(l.repairs, "; "))
	}
	l.logger.Warn("the registry's topic was deleted, and the registry has written its schemas back", attrs...)
	return nil
}

// restoreBeforeClose saves the schemas if the topic was deleted a moment ago. The next registry would otherwise assign
// their ids again.
func (l *Log) restoreBeforeClose() error {
	r := l.current.Load()
	if l.open.Err() != nil {
		return nil
	}
	if r.ctx.Err() == nil && !l.needsRestore() {
		ctx, cancel := context.WithTimeout(l.open, lastLookTimeout)
		topics, err := admin.New(r.client).DescribeTopics(ctx, l.name)
		cancel()
		replaced := err == nil && topics[0].ID != r.id
		if !replaced && !errors.Is(err, errcode.UnknownTopicOrPartition) && !l.needsRestore() {
			return nil
		}
	}
	defer time.AfterFunc(closeTimeout, l.stop).Stop()
	l.look()
	if !l.needsRestore() {
		return nil
	}
	return l.Update(l.open, nothing)
}
