package consumer

import (
	"context"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// batchCommitter commits for PerPartition. It has its own goroutine, so that a worker can write another partition
// meanwhile, and one request serves all batches that have ended. The engine's mutex protects it.
type batchCommitter struct {
	e     *engine
	gates *dispatch.Gates[Record]
	wake  chan struct{} // capacity 1
}

func newBatchCommitter(e *engine) *batchCommitter {
	return &batchCommitter{e: e, gates: dispatch.NewGates[Record](), wake: make(chan struct{}, 1)}
}

// startCommitter commits each batch of e until stop is called.
func startCommitter(e *engine) (stop func()) {
	ctx, cancel := context.WithCancel(e.live)
	var running sync.WaitGroup
	running.Go(func() { e.committer.run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// track makes a new partition wait for its first commit.
func (b *batchCommitter) track(t *runTracker) {
	b.gates.Add(&t.part)
	b.notify()
}

// finished makes a partition wait for the commit of a record that is done.
func (b *batchCommitter) finished(j *job) {
	wasOpen := b.gates.Close(j.From, j.Seq+1)
	if wasOpen { // otherwise run looks again by itself
		b.notify()
	}
}

func (b *batchCommitter) notify() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

func (b *batchCommitter) run(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		var retry <-chan time.Time
		switch closings := b.waiting(); {
		case len(closings) == 0:
		case b.open(closings, b.commit(ctx, closings)):
			failures = 0
			continue
		default:
			failures++
			retry = time.After(topics.StartBackoff(b.e.c.cl, false, failures))
		}

		select {
		case <-retry:
		case <-b.wake: // another partition must not sit out that backoff
		case <-ctx.Done():
		}
	}
}

// waiting returns the partitions that wait for a commit. No lock is held.
func (b *batchCommitter) waiting() dispatch.Closings[Record] {
	b.e.mu.Lock()
	defer b.e.mu.Unlock()
	return b.gates.Waiting(func(c dispatch.Claim) bool { return c.(*runTracker).active() })
}

// commit commits the partitions that wait, and returns the outcome for each. No lock is held.
func (b *batchCommitter) commit(ctx context.Context, closings dispatch.Closings[Record]) func(TopicPartition) error {
	var parts []TopicPartition
	for p := range closings {
		parts = append(parts, p.Claim.(*runTracker).TopicPartition)
	}
	return b.e.c.group.CommitDone(ctx, parts)
}

// open is dispatch.Gates.Open, and starts the records that have waited for it. No lock is held.
func (b *batchCommitter) open(closings dispatch.Closings[Record], errorOf func(TopicPartition) error) (some bool) {
	b.e.mu.Lock()
	defer b.e.mu.Unlock()
	some = b.gates.Open(closings, func(c dispatch.Claim) bool { return errorOf(c.(*runTracker).TopicPartition) == nil })
	now := time.Now()
	b.e.freed.Notify()
	b.e.queue.Readmit(now)
	b.e.spawn(now)
	return some
}
